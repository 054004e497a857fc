//! Parses this process's command line and environment.

mod defaults;
#[cfg(test)]
mod documents;
mod environment;
mod global;
mod line;
mod order;
mod usage_errors;
mod values;

pub use environment::is_v2;
pub use global::Global;
pub use line::Line;
pub use order::has_long;
pub use usage_errors::explained;
pub use values::{duration, hex, number, path, switch, unsigned_hex};

use std::ffi::OsString;

use clap::builder::ValueParser;
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, Args, Command, CommandFactory, FromArgMatches, Parser};

use crate::commands;
use crate::failure::Failure;
use crate::program;

/// What the command line asks for.
pub enum Request {
    /// Print this help or version text and exit.
    Print(String),
    /// Run this command with these global flags.
    Run(Box<Global>, commands::Command),
}

/// Command-line client for Quorate and etcd, with the commands and output of etcdctl
#[derive(Parser)]
#[command(name = program::name(), version, infer_subcommands = true, args_override_self = true)]
struct Tool {
    #[command(flatten)]
    global: Global,
    #[command(subcommand)]
    command: commands::Command,
}

/// Reads arguments and environment of this process.
///
/// # Errors
/// One line that names the word, flag or variable that is wrong.
pub fn read() -> Result<Request, Failure> {
    environment::check_api()?;
    let mut words = order::command_first(&Tool::command(), std::env::args_os().collect());
    let parsed = parse(&words)
        .or_else(|error| defaults::completed(&words).map_or(Err(error), |ours| parse(&ours)));
    match parsed {
        Ok(tool) => Ok(Request::Run(Box::new(tool.global), tool.command)),
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp => Ok(Request::Print(help(&words, &error))),
            ErrorKind::DisplayVersion => {
                Ok(Request::Print(format!("{}{}", error.render(), program::commit_line())))
            }
            ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand | ErrorKind::MissingSubcommand => {
                words.push("--help".into());
                Ok(Request::Print(help(&words, &error)))
            }
            _ => Err(Failure::Other(explained(&error))),
        },
    }
}

fn parse(words: &[OsString]) -> Result<Tool, clap::Error> {
    let mut matches = definition().try_get_matches_from(words)?;
    let from_environment = environment::flags(&matches);
    if !from_environment.is_empty() {
        let (program, rest) =
            words.split_first().expect("a command line with a flag starts with the program name");
        let words = std::iter::once(program).chain(&from_environment).chain(rest);
        matches = definition().try_get_matches_from(words)?;
    }
    let tool = Tool::from_arg_matches(&matches)?;
    if tool.global.debug {
        environment::show(&matches);
    }
    Ok(tool)
}

/// Renders help from a definition without the parser-only flag settings.
fn help(words: &[OsString], error: &clap::Error) -> String {
    let plain = each_flag(Tool::command(), tidy).try_get_matches_from(words).err();
    let plain = plain.filter(|plain| plain.kind() == ErrorKind::DisplayHelp);
    format!("{}\n", plain.as_ref().unwrap_or(error).render().to_string().trim_end())
}

/// The command definition used for parsing.
fn definition() -> Command {
    each_flag(Tool::command(), tolerant)
}

/// The help text for the global flags.
pub fn options() -> String {
    let shown = Global::augment_args(Command::new("options"));
    let shown = shown.mut_args(|flag| tidy(flag).hide(false));
    let mut shown = shown.disable_help_flag(true).help_template("{options}\n");
    shown.render_help().to_string()
}

/// As [`Tool::command`], with the global flags visible in every command.
pub fn complete() -> Command {
    Tool::command().mut_args(|arg| arg.hide(false))
}

/// Applies `change` to the flags of a command and of all its subcommands.
pub fn each_flag(command: Command, change: fn(Arg) -> Arg) -> Command {
    let names: Vec<String> =
        command.get_subcommands().map(|command| command.get_name().to_owned()).collect();
    names.into_iter().fold(command.mut_args(change), |command, name| {
        command.mut_subcommand(name, |below| each_flag(below, change))
    })
}

/// Hides an empty default value from the help.
fn tidy(flag: Arg) -> Arg {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn read(words: &[&str]) -> Result<Tool, clap::Error> {
        parse(&order::command_first(&Tool::command(), words.iter().map(OsString::from).collect()))
    }

    #[test]
    fn clap_definition_is_valid() {
        definition().debug_assert();
        complete().debug_assert();
    }

    #[test]
    fn flags_are_accepted_anywhere_and_the_last_one_wins() {
        let words = ["x", "-w", "json", "--endpoints=a:1,b:2", "get", "k", "-wfields", "--hex=0"];
        let tool = read(&words).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(tool.global.endpoints, ["a:1", "b:2"]);
        assert_eq!((tool.global.write_out.as_str(), tool.global.hex), ("fields", false));
    }

    #[test]
    fn endpoints_before_and_after_the_command_are_merged() {
        let tool = read(&["x", "--endpoints=a:1", "get", "k", "--endpoints=b:2"]);
        assert_eq!(tool.unwrap_or_else(|error| panic!("{error}")).global.endpoints, ["a:1", "b:2"]);
    }

    #[test]
    fn negative_numbers_are_values_and_command_prefixes_are_accepted() {
        for words in [&["x", "get", "a", "--limit", "-1"][..], &["x", "mem", "list"]] {
            assert!(read(words).is_ok(), "{words:?}");
        }
    }

    #[test]
    fn global_flags_can_be_listed() {
        let text = options();
        assert!(text.contains("--endpoints") && text.contains("--keepalive-time"), "{text}");
    }
}
