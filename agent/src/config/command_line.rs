//! Parses the command line, translating Go's flag syntax for clap.

use clap::builder::StringValueParser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, Command};

use api::ETCD_VERSION;

use super::error::ConfigError;
use super::flags::{self, Flag, GROUPS, Group, Kind, Status};
use super::settings::{Settings, Source};
use super::{feature_gates, value, words};

/// The flag that names the configuration file.
pub(super) const CONFIG_FILE: &str = "config-file";

const HELP: &str = "help";
const VERSION: &str = "version";
const REST: &str = "rest";

/// Flags for which etcd accepts an empty value, as from an unset shell variable, and uses the default.
const MAY_BE_EMPTY: [&str; 9] = [
    "auth-token",
    "auto-compaction-mode",
    "auto-compaction-retention",
    "backend-bbolt-freelist-type",
    "experimental-backend-bbolt-freelist-type",
    "log-format",
    "log-level",
    "metrics",
    "tls-min-version",
];

/// The result of parsing the command line.
pub(super) enum Line {
    Help,
    Version,
    Settings(Settings),
}

/// Reads the arguments.
pub(super) fn parse(args: &[String]) -> Result<Line, ConfigError> {
    let (normalised, obsolete) = normalise(args)?;
    let mut command = command();
    let matches = match command.try_get_matches_from_mut(normalised) {
        Ok(matches) => matches,
        Err(error) => return Err(translate(&error)),
    };
    if matches.get_flag(HELP) {
        return Ok(Line::Help);
    }
    if matches.get_one::<bool>(VERSION) == Some(&true) {
        return Ok(Line::Version);
    }
    let mut settings = Settings::default();
    for name in flags::all().map(|flag| flag.name).chain([CONFIG_FILE]) {
        if let Some(texts) = matches.get_many::<String>(name) {
            let text = texts.map(String::as_str).collect::<Vec<_>>().join(",");
            if text.is_empty() && MAY_BE_EMPTY.contains(&name) {
                continue;
            }
            if is_flag(&text) {
                settings.warnings.push(format!("flag --{name} took {text} as its value"));
            }
            settings.insert(name, text, Source::Line(name));
        }
    }
    let rest: Vec<String> = matches.get_many(REST).into_iter().flatten().cloned().collect();
    match rest.split_first() {
        Some((word, [])) if words::is_start(word) => {}
        Some((word, others)) => return Err(stray(word, others, &settings)),
        None => {}
    }
    settings.warnings.extend(obsolete.into_iter().map(obsolete_warning));
    Ok(Line::Settings(settings))
}

fn obsolete_warning(name: &str) -> String {
    let hint = match name {
        "config" => "; did you mean --config-file?",
        "v" => "; did you mean --version?",
        _ => "",
    };
    format!("flag --{name} has no effect: etcd ignores this obsolete flag too{hint}")
}

/// Whether an argument in value position looks like a known flag.
fn is_flag(text: &str) -> bool {
    let name = text.strip_prefix("--").and_then(|text| text.split('=').next());
    name.is_some_and(|name| flags::find(name).is_some())
}

/// The error for the first positional argument. Often it is the value of a flag that was itself taken as a
/// value.
fn stray(word: &str, others: &[String], settings: &Settings) -> ConfigError {
    match settings.warnings.first() {
        Some(warning) => {
            ConfigError::Positional { word: word.to_owned(), hint: format!("; {warning}") }
        }
        None => words::unknown(word, others),
    }
}

/// The help text with all flags.
pub fn help() -> String {
    command().render_long_help().to_string()
}

/// The output of `--version` for a build of `commit`. The first line is etcd's, because tools parse it.
pub fn version(commit: &str) -> String {
    let own = env!("CARGO_PKG_VERSION");
    format!("etcd Version: {ETCD_VERSION}\nquorate Version: {own}\nGit SHA: {commit}\n")
}

/// Gives single-dash flags their second dash and joins values to their flags, as Go reads them:
/// the argument after a flag that needs a value is its value whatever it looks like, and the
/// first word that is neither ends the flags. Obsolete flags are left out and returned separately.
fn normalise(args: &[String]) -> Result<(Vec<String>, Vec<&'static str>), ConfigError> {
    let mut normalised = vec!["quorate".to_owned()];
    let mut obsolete = Vec::new();
    let mut rest = args.iter();
    while let Some(arg) = rest.next() {
        let name = arg.strip_prefix("--").or_else(|| arg.strip_prefix('-')).unwrap_or_default();
        if name.is_empty() {
            let words = rest.as_slice().iter().cloned();
            let first = (arg != "--").then(|| arg.clone());
            normalised.push("--".into());
            normalised.extend(first.into_iter().chain(words));
            break;
        }
        let key = name.split_once('=').map_or(name, |(key, _)| key);
        if let Some(flag) = flags::OBSOLETE.into_iter().find(|flag| *flag == key) {
            obsolete.push(flag);
            continue;
        }
        if !needs_value(name) {
            normalised.push(format!("--{name}"));
            continue;
        }
        let value = rest.next().ok_or_else(|| ConfigError::MissingValue(name.to_owned()))?;
        normalised.push(format!("--{name}={value}"));
    }
    Ok((normalised, obsolete))
}

/// Whether the flag's value is the next argument.
fn needs_value(name: &str) -> bool {
    let takes_one = |flag: &Flag| flag.kind != Kind::Bool;
    name == CONFIG_FILE || flags::find(name).is_some_and(takes_one)
}

/// The clap definition of a member's command line.
pub(crate) fn command() -> Command {
    let mut command = Command::new("quorate")
        .about("An etcd-compatible key-value store.")
        .long_about(ABOUT)
        .override_usage(
            "quorate [flags]\n       quorate check [flags]\n       quorate admin [command]\n       \
             quorate boot [flags]\n       \
             quorate recover [flags]\n       quorate archive [flags]\n       \
             quorate snapshot [command]\n       \
             quorate discovery [flags]\n       quorate gateway start [flags]\n       \
             quorate grpc-proxy start [flags]",
        )
        .after_long_help(AFTER_HELP)
        .disable_help_flag(true)
        .disable_help_subcommand(true)
        .args_override_self(true)
        .term_width(100);
    for (group, flags) in GROUPS {
        let heading = group.title();
        command = command.args(flags.iter().map(|flag| argument(flag).help_heading(heading)));
        if group == Group::General {
            command = command.args(general());
        }
    }
    command.arg(Arg::new(REST).num_args(0..).hide(true))
}

/// A flag as clap reads it.
pub(crate) fn argument(flag: &'static Flag) -> Arg {
    let arg = Arg::new(flag.name)
        .long(flag.name)
        .value_name(flag.kind.name())
        .value_parser(StringValueParser::new())
        .require_equals(true)
        .help(sentence(flag));
    match flag.kind {
        Kind::Bool => arg.num_args(0..=1).default_missing_value("true"),
        // etcd merges repeated feature gates. Of every other flag, the last value counts.
        _ if flag.name == feature_gates::FLAG => arg.num_args(1).action(ArgAction::Append),
        _ => arg.num_args(1),
    }
}

/// `--config-file`, `--version` and `--help`, which are not member settings.
fn general() -> [Arg; 3] {
    let heading = Group::General.title();
    let file = Arg::new(CONFIG_FILE)
        .long(CONFIG_FILE)
        .value_name("path")
        .require_equals(true)
        .help("YAML or JSON configuration file. If set, other flags and environment variables are ignored.");
    let version = Arg::new(VERSION)
        .long(VERSION)
        .require_equals(true)
        .num_args(0..=1)
        .default_missing_value("true")
        .value_parser(value::boolean)
        .help("Print the version and exit. The first line is the compatible etcd version.");
    let help = Arg::new(HELP)
        .long(HELP)
        .short('h')
        .alias("h")
        .action(ArgAction::SetTrue)
        .help("Print this help and exit.");
    [file, version, help].map(|arg| arg.help_heading(heading))
}

/// The flag's help with what a reader must know beside it.
pub(super) fn sentence(flag: &Flag) -> String {
    let note = match flag.status {
        Status::Works | Status::AliasOf(_) => String::new(),
        Status::Ignored(reason) => format!(" No effect: {reason}."),
    };
    let choices = match flag.kind {
        Kind::Choice(words) => format!(" One of: {}.", words.join(" ").trim()),
        _ => String::new(),
    };
    let default = match flag.default {
        "" => String::new(),
        text => format!(" [default: {text}]"),
    };
    format!("{}{choices}{note}{default}", flag.help)
}

/// Converts a clap error to a one-line error.
fn translate(error: &clap::Error) -> ConfigError {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.clone(),
        Some(ContextValue::Strings(texts)) => texts.first().cloned().unwrap_or_default(),
        _ => String::new(),
    };
    let flag = text(ContextKind::InvalidArg);
    match error.kind() {
        ErrorKind::UnknownArgument => {
            let similar = text(ContextKind::SuggestedArg);
            let hint = if similar.is_empty() {
                String::new()
            } else {
                format!("; did you mean {similar}?")
            };
            ConfigError::UnknownFlag { flag, hint }
        }
        kind => ConfigError::Usage(format!(
            "{flag}: {}; quorate --help lists the flags",
            kind.as_str().unwrap_or("invalid argument")
        )),
    }
}

/// The help text before the flags.
pub(crate) const ABOUT: &str = "\
An etcd-compatible key-value store: one member of a cluster.

Without flags, quorate runs a single-member cluster on 127.0.0.1:2379 (peers on 2380) with its data
in default.etcd. etcd's flags, environment variables and configuration files work unchanged:

  quorate --name a --data-dir /var/lib/quorate
  ETCD_NAME=a ETCD_DATA_DIR=/var/lib/quorate quorate
  quorate --config-file /etc/quorate.yaml

Subcommands, each with its own --help:

  quorate check       Validate the configuration without starting a member
  quorate boot        Run in self-healing mode: bootstrap, join and rejoin automatically
  quorate admin       Inspect and operate a running member through its admin socket
  quorate recover     Recover a stopped member from quorum loss
  quorate archive     Archive the data of a stopped member
  quorate snapshot    Restore or inspect a snapshot file
  quorate discovery   Run a discovery service for bootstrapping other clusters
  quorate gateway     Forward TCP connections to members
  quorate grpc-proxy  Forward gRPC requests to members

Use quoratectl or etcdctl for keys, users and backups, from any machine. Use quorate admin on a
member's own host: it needs no credentials, and its status works without quorum.

Each flag --some-flag can also be set as the environment variable ETCD_SOME_FLAG or the
configuration key some-flag. Setting both a flag and its variable is an error. With a configuration
file, flags and variables are ignored.";

/// The help text after the flags.
pub(crate) const AFTER_HELP: &str = "Durations need a unit (100ms, 5s, 1h30m). In a configuration file, a bare number is nanoseconds.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definition_is_valid() {
        command().debug_assert();
    }

    #[test]
    fn a_value_may_look_like_a_flag() {
        let args = ["-name", "-x", "--pre-vote", "--data-dir=d"].map(str::to_owned);
        let expected = ["quorate", "--name=-x", "--pre-vote", "--data-dir=d"];
        assert_eq!(normalise(&args), Ok((expected.map(str::to_owned).to_vec(), Vec::new())));
    }
}
