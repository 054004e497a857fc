//! Adapts clap's flags to etcdctl's syntax, on the command line and in interactive input.

use std::ffi::OsString;

use clap::builder::ValueParser;
use clap::{Arg, ArgAction, Command, CommandFactory, FromArgMatches, Parser};

use super::values;

/// Parses arguments by the same rules as the command line.
pub trait Line: Parser + CommandFactory + FromArgMatches {
    /// Parses a line's arguments, which do not include a program name.
    ///
    /// # Errors
    /// When clap rejects the arguments.
    fn read(words: Vec<OsString>) -> Result<Self, clap::Error> {
        let definition = Self::command().no_binary_name(true).disable_help_flag(true);
        let definition = each_flag(definition.args_override_self(true), tolerant);
        Self::from_arg_matches(&definition.try_get_matches_from(words)?)
    }
}

impl<T: Parser> Line for T {}

/// Applies `change` to the flags of a command and of all its subcommands.
pub fn each_flag(command: Command, change: fn(Arg) -> Arg) -> Command {
    let names: Vec<String> =
        command.get_subcommands().map(|command| command.get_name().to_owned()).collect();
    names.into_iter().fold(command.mut_args(change), |command, name| {
        command.mut_subcommand(name, |below| each_flag(below, change))
    })
}

/// Hides an empty default value from the help.
pub fn tidy(flag: Arg) -> Arg {
    let is_empty = flag.get_default_values().iter().all(|value| value.is_empty());
    if is_empty && flag.get_action().takes_values() { flag.hide_default_value(true) } else { flag }
}

/// Makes a flag parse as in etcdctl: boolean flags may have a value (`--hex=false`), and the argument after a flag that
/// takes a value is always that value, even if it begins with a dash.
pub fn tolerant(flag: Arg) -> Arg {
    match flag.get_action() {
        ArgAction::SetTrue => flag
            .action(ArgAction::Set)
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true")
            .default_value("false")
            .value_parser(ValueParser::new(values::switch)),
        ArgAction::Set | ArgAction::Append if !flag.is_positional() => {
            flag.allow_hyphen_values(true)
        }
        _ => flag,
    }
}

/// Whether `name` is the long name of the flag or one of its aliases.
pub fn has_long(flag: &Arg, name: &str) -> bool {
    flag.get_long() == Some(name) || flag.get_all_aliases().is_some_and(|all| all.contains(&name))
}
