//! The command lines that the stand-in takes. Juju defines them below `cmd/juju`.
//!
//! A flag is required here if only that form of the command is simulated.

use std::time::Duration;

use clap::{Args, Parser, ValueEnum};

/// A `name=value` argument.
pub(super) type Pair = (String, String);

#[derive(Parser)]
#[command(name = "juju", no_binary_name = true)]
pub(super) enum Command {
    AddModel {
        name: String,
        #[arg(long = "no-switch", required = true)]
        _no_switch: bool,
        /// Has no effect: update-status runs when the test asks for it.
        #[arg(long = "config", value_parser = ["update-status-hook-interval=1m"])]
        _config: Option<String>,
    },
    DestroyModel {
        name: String,
        #[arg(long = "no-prompt", required = true)]
        _no_prompt: bool,
        #[arg(long = "destroy-storage", required = true)]
        _destroy_storage: bool,
        #[arg(long = "force", required = true)]
        _force: bool,
    },
    AddSshKey {
        key: String,
    },
    Deploy {
        charm: String,
        app: Option<String>,
        #[arg(short, long, default_value_t = 1)]
        num_units: u32,
        #[arg(long, value_parser = pair)]
        config: Vec<Pair>,
        #[arg(long, value_delimiter = ',')]
        to: Vec<String>,
    },
    AddMachine {
        /// `ssh:USER@HOST`.
        manual: String,
    },
    Refresh {
        app: String,
        #[arg(long)]
        path: String,
        #[arg(long, value_parser = pair)]
        resource: Vec<Pair>,
    },
    AddUnit {
        app: String,
        #[arg(short, long, default_value_t = 1)]
        num_units: u32,
        #[arg(long, value_delimiter = ',')]
        to: Vec<String>,
    },
    RemoveUnit {
        unit: String,
        #[arg(long)]
        force: bool,
        #[arg(long)]
        no_prompt: bool,
    },
    Config {
        app: String,
        #[arg(required = true, value_parser = pair)]
        options: Vec<Pair>,
    },
    Integrate {
        one: String,
        other: String,
    },
    Status {
        #[arg(long)]
        format: Format,
    },
    ShowUnit {
        unit: String,
        #[arg(long)]
        format: Format,
    },
    DebugLog {
        #[arg(long = "replay", required = true)]
        _replay: bool,
        #[arg(long = "no-tail", required = true)]
        _no_tail: bool,
        #[arg(long = "level", value_parser = ["ERROR"])]
        _level: String,
    },
    Run(Run),
    Exec {
        #[arg(long)]
        unit: String,
        #[arg(required = true)]
        words: Vec<String>,
    },
    Ssh {
        /// In a terminal Juju would otherwise allocate one, which mixes errors and carriage returns into the output.
        #[arg(long = "pty", require_equals = true, value_parser = ["false"])]
        _pty: String,
        /// The unit and the command. Juju takes no flag of its own after the unit.
        #[arg(required = true, trailing_var_arg = true)]
        words: Vec<String>,
    },
    Scp {
        source: String,
        target: String,
    },
}

#[derive(Args)]
pub(super) struct Run {
    pub unit: String,
    pub action: String,
    #[arg(value_parser = pair)]
    pub parameters: Vec<Pair>,
    #[arg(long, default_value = "60s", value_parser = duration)]
    pub wait: Duration,
    #[arg(long)]
    pub string_args: bool,
    #[arg(long)]
    pub format: Option<Format>,
}

#[derive(Clone, Copy, ValueEnum)]
pub(super) enum Format {
    Json,
}

fn pair(word: &str) -> Result<Pair, &'static str> {
    let (name, value) = word.split_once('=').ok_or("expected name=value")?;
    Ok((name.into(), value.into()))
}

fn duration(word: &str) -> Result<Duration, &'static str> {
    for (suffix, seconds) in [('s', 1), ('m', 60), ('h', 3600)] {
        if let Some(Ok(count)) = word.strip_suffix(suffix).map(str::parse::<u32>) {
            return Ok(Duration::from_secs(seconds) * count);
        }
    }
    Err("expected a duration such as 30m")
}
