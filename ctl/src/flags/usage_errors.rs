//! Formats command-line errors as one line, in etcdctl's wording.

use std::error::Error as _;

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Describes a parse error, with a hint on where to find help. The caller describes unknown commands.
pub fn explained(error: &Error) -> String {
    let word = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => text.as_str(),
        _ => "",
    };
    match error.kind() {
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
