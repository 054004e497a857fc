//! `ETCD_*` variables.

use super::error::ConfigError;
use super::settings::{Settings, Source};
use super::similar::closest;
use super::{bitnami, flags, value};

/// Variables that etcd knows but that are not in the flag tables. Nothing here depends on the architecture.
const WITHOUT_FLAG: [&str; 2] = ["ETCD_CONFIG_FILE", "ETCD_UNSUPPORTED_ARCH"];

/// A variable's value without trailing line ends, which environment files saved on Windows add.
pub(super) fn text(value: &str) -> &str {
    value.trim_end_matches(['\r', '\n'])
}

/// Merges `ETCD_*` variables into the command-line settings. An empty variable counts as unset. An unknown
/// one is only a warning, because containers inherit many unrelated variables.
///
/// # Errors
/// When a setting has both a flag and a variable.
pub(super) fn merge(
    mut settings: Settings,
    environment: &[(String, String)],
) -> Result<Settings, ConfigError> {
    let ours = environment.iter().filter(|(name, _)| name.starts_with("ETCD_"));
    let ours = ours.map(|(name, value)| (name, text(value)));
    for (name, value) in ours.filter(|(_, value)| !value.is_empty()) {
        match flags::all().find(|flag| flag.variable() == *name) {
            Some(flag) if settings.is_given(flag.name) => {
                let (flag, variable) = (flag.name.to_owned(), name.clone());
                return Err(ConfigError::Conflict { flag, variable });
            }
            Some(flag) => {
                if value::is_quoted(value) {
                    let warning = format!(
                        "environment variable {name}: the quotes are part of the value; remove them"
                    );
                    settings.warnings.push(warning);
                }
                settings.insert(flag.name, value.to_owned(), Source::Variable(name.clone()));
            }
            None if WITHOUT_FLAG.contains(&name.as_str()) || bitnami::is_known(name) => {}
            None => {
                let warning = format!("unrecognized environment variable {name}{}", hint(name));
                settings.warnings.push(warning);
            }
        }
    }
    Ok(settings)
}

/// Returns a warning for each variable that would set a flag if there were no configuration file.
pub(super) fn ignored(environment: &[(String, String)], file: &str) -> Vec<String> {
    let is_setting = |name: &String| {
        name.starts_with("ETCD_")
            && !WITHOUT_FLAG.contains(&name.as_str())
            && flags::all().any(|flag| flag.variable() == *name)
    };
    let set =
        environment.iter().filter(|(name, value)| is_setting(name) && !text(value).is_empty());
    set.map(|(name, _)| {
        format!("environment variable {name} is ignored: all settings come from {file}")
    })
    .collect()
}

fn hint(name: &str) -> String {
    let word = name.strip_prefix("ETCD_").unwrap_or(name);
    let meant = closest(word, flags::all().map(|flag| flag.name)).and_then(flags::find);
    meant.map(|flag| format!("; did you mean {}?", flag.variable())).unwrap_or_default()
}
