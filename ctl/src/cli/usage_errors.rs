//! Formats command-line errors as one line, in etcdctl's wording.

use std::error::Error as _;
use std::ffi::OsString;

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use crate::program;

/// The flags that identify the commands of etcd's tools that are missing here, and the error for each.
const UNSUPPORTED: [(&[&str], &str); 2] = [
    (
        &["--backup-dir"],
        "backup --backup-dir of etcdutl 3.5 is not supported, and nothing was saved (use snapshot save)",
    ),
    (
        &["--no-ttl", "--transformer"],
        "migrate of etcdctl 3.4, which converts v2 keys to v3, is not supported (Quorate serves the v2 API)",
    ),
];

/// The error for a command line that does not parse because its command is missing here.
pub fn unsupported(words: &[OsString]) -> Option<String> {
    let has = |flag: &&str| words.iter().any(|word| word.to_string_lossy().starts_with(*flag));
    let found = UNSUPPORTED.into_iter().find(|(flags, _)| flags.iter().any(has));
    found.map(|(_, text)| text.to_owned())
}

/// Describes a parse error, with a hint on where to find help.
pub fn explained(error: &Error) -> String {
    let word = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.as_str(),
        _ => "",
    };
    match error.kind() {
        ErrorKind::InvalidSubcommand => {
            unknown_command(word(ContextKind::InvalidSubcommand), error)
        }
        ErrorKind::UnknownArgument => unknown_flag(word(ContextKind::InvalidArg)),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            value(error, word(ContextKind::InvalidArg), word(ContextKind::InvalidValue))
        }
        ErrorKind::MissingRequiredArgument => format!("{} is missing (see --help)", names(error)),
        _ => first_line(error),
    }
}

/// The argument names or possible values that a clap error lists.
fn names(error: &Error) -> String {
    let listed = [ContextKind::InvalidArg, ContextKind::ValidValue].map(|kind| error.get(kind));
    let listed = listed.into_iter().flatten().find_map(|value| match value {
        ContextValue::Strings(names) => Some(names.join(", ")),
        _ => None,
    });
    listed.unwrap_or_default()
}

fn unknown_command(name: &str, error: &Error) -> String {
    let program = program::name();
    let similar = match error.get(ContextKind::SuggestedSubcommand) {
        Some(ContextValue::Strings(names)) => names.first(),
        _ => None,
    };
    let remedy = match similar {
        _ if program != program::ETCDUTL
            && is_first_command(name)
            && crate::v2::has_command(name) =>
        {
            "it is a v2 API command: set ETCDCTL_API=2".to_owned()
        }
        Some(similar) => format!("did you mean {similar}?"),
        None => format!("see {program} --help"),
    };
    format!("unknown command {name:?} for {program:?} ({remedy})")
}

/// Whether no v3 command is typed before the word, as `lease` is in `lease ls`.
fn is_first_command(name: &str) -> bool {
    let tool = super::complete();
    !std::env::args_os()
        .take_while(|word| word != name)
        .any(|word| tool.find_subcommand(word).is_some())
}

fn unknown_flag(word: &str) -> String {
    let remedy = "see --help; put -- before keys and values that begin with a dash";
    match word.strip_prefix('-').filter(|rest| !rest.starts_with('-')) {
        Some(rest) => {
            let letter = rest.chars().next().unwrap_or('-');
            format!("unknown shorthand flag: '{letter}' in {word} ({remedy})")
        }
        None if word.starts_with("--") => format!("unknown flag: {word} ({remedy})"),
        None => format!("too many arguments: {word:?} (see --help)"),
    }
}

fn value(error: &Error, flag: &str, value: &str) -> String {
    // clap names the flag as `--limit <LIMIT>`, possibly preceded by the short name.
    let flag = flag.split([' ', '=', '[']).find(|word| word.starts_with("--")).unwrap_or(flag);
    if value.is_empty() && error.source().is_none() {
        return format!("flag needs an argument: {flag}");
    }
    let why = error.source().map(ToString::to_string);
    let why = why.unwrap_or_else(|| format!("one of {}", names(error)));
    format!("invalid argument {value:?} for {flag:?} flag: {why}")
}

fn first_line(error: &Error) -> String {
    let text = error.to_string();
    let line = text.lines().next().unwrap_or_default();
    line.trim_start_matches("error: ").to_owned()
}
