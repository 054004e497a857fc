//! The `config` command: shows, sets and resets options.

use clap::Args;
use model::{Error, Model, Result, Setting};

use super::{APP, pairs};

/// Arguments of `config`.
#[derive(Args)]
pub struct Config {
    /// An optional application, then nothing (show all), an option name, or `name=value`.
    values: Vec<String>,
    /// Options to reset to their defaults: `--reset port,tls`.
    #[arg(long, value_delimiter = ',')]
    reset: Vec<String>,
}

impl Config {
    /// Executes the command and returns its output.
    pub fn run(&self, model: &Model) -> Result<String> {
        let app = self.values.first().filter(|word| !word.contains('='));
        let values = &self.values[usize::from(app.is_some())..];
        let app = app.map_or(APP, String::as_str);
        match values {
            [] if self.reset.is_empty() => Ok(table(&model.config(app)?)),
            [name] if !name.contains('=') => value(&model.config(app)?, name),
            _ => {
                model.set_config(app, &pairs(values)?)?;
                let mut options = self.reset.iter();
                options.try_for_each(|option| model.reset_config(app, option))?;
                Ok(String::new())
            }
        }
    }
}

fn value(settings: &[Setting], name: &str) -> Result<String> {
    let found = settings.iter().find(|setting| setting.name == name);
    found.map(|setting| format!("{}\n", setting.value)).ok_or_else(|| {
        Error::new(format!("unknown option \"{name}\": type `config` for all of them"))
    })
}

fn table(settings: &[Setting]) -> String {
    let width = settings.iter().map(|setting| setting.name.len()).max().unwrap_or(0).max(6);
    let line = |name: &str, source: &str, value: &str| {
        format!("{}\n", format!("{name:width$}  {source:7}  {value}").trim_end())
    };
    let lines = settings.iter().map(|one| line(&one.name, one.source, &one.value));
    std::iter::once(line("Option", "Source", "Value")).chain(lines).collect()
}
