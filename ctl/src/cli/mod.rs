//! Parses this process's command line and environment.

mod commands;
#[cfg(test)]
mod documents;
mod environment;
mod offline;
mod order;
#[cfg(test)]
mod tests;
mod tool;
mod unknown_command;

pub use environment::is_v2;

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Command, CommandFactory, FromArgMatches};

use crate::flags::{Global, each_flag, explained, switch, tidy, tolerant};
use crate::model::failure::Failure;
use crate::output::{Format, warn};
use crate::process::program;
use environment::Environment;
use tool::Tool;

/// What the command line asks for.
pub enum Request {
    /// Print this help or version text and exit.
    Print(String),
    /// Run this command with these global flags.
    Run(Box<Global>, commands::Command),
}

/// Reads arguments and environment of this process.
///
/// # Errors
/// One line that names the word, flag or variable that is wrong.
pub fn read() -> Result<Request, Failure> {
    let mut words = normalised(std::env::args_os().collect());
    match parse(&words, &Environment::of_process()) {
        Ok(tool) => {
            tool.warnings.iter().map(String::as_str).for_each(warn);
            Ok(Request::Run(Box::new(tool.global), tool.command))
        }
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp => Ok(Request::Print(help(&words, &error))),
            ErrorKind::DisplayVersion => {
                Ok(Request::Print(format!("{}{}", error.render(), program::commit_line())))
            }
            ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand | ErrorKind::MissingSubcommand => {
                words.push("--help".into());
                Ok(Request::Print(help(&words, &error)))
            }
            kind => Err(Failure::Other(match unknown_command::unsupported(&words) {
                Some(text) => text,
                None if kind == ErrorKind::InvalidSubcommand => unknown_command::unknown(&error),
                None => explained(&error),
            })),
        },
    }
}

/// Rewrites Go's syntax for clap: the command comes first, and `--help` has no value.
fn normalised(words: Vec<OsString>) -> Vec<OsString> {
    let flags_end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    let words = words.into_iter().enumerate().filter_map(|(place, word)| {
        if place >= flags_end {
            return Some(word);
        }
        let flag = word.to_str().and_then(|it| it.split_once('='));
        let help = flag.filter(|(name, _)| ["--help", "-h"].contains(name));
        match help.and_then(|(_, value)| switch(value).ok()) {
            Some(is_wanted) => is_wanted.then(|| OsString::from("--help")),
            None => Some(word),
        }
    });
    order::command_first(&offline::with_timeout(Tool::command()), words.collect())
}

fn parse(words: &[OsString], variables: &Environment) -> Result<Tool, clap::Error> {
    let mut matches = definition().try_get_matches_from(words)?;
    let mut warnings = Vec::new();
    let from_environment = variables.flags(&matches, &mut warnings);
    if !from_environment.is_empty() {
        // `--cluster` is valid only after the word `endpoint`.
        let is_endpoint = matches.subcommand_name() == Some(environment::ENDPOINT);
        let (before, after) = words.split_at(if is_endpoint { 2 } else { 1 });
        let words = before.iter().chain(&from_environment).chain(after);
        matches = definition().try_get_matches_from(words)?;
    }
    let mut tool = Tool::from_arg_matches(&matches)?;
    if offline::ignores_format(&matches) && Format::named(&tool.global.write_out).is_err() {
        warnings.push("--write-out has no effect on this command".to_owned());
        tool.global.write_out = "simple".to_owned();
    }
    if offline::has_timeout(&matches) {
        warnings.push("--timeout has no effect: a database in use is refused at once".to_owned());
    }
    if matches.value_source("max_recv_bytes") == Some(ValueSource::CommandLine) {
        warnings.push("--max-recv-bytes has no effect".to_owned());
    }
    if tool.global.debug {
        environment::show(&matches);
    }
    Ok(Tool { warnings, ..tool })
}

/// Renders help from a definition without the parser-only flag settings.
fn help(words: &[OsString], error: &clap::Error) -> String {
    let plain = each_flag(Tool::command(), tidy).try_get_matches_from(words).err();
    let plain = plain.filter(|plain| plain.kind() == ErrorKind::DisplayHelp);
    format!("{}\n", plain.as_ref().unwrap_or(error).render().to_string().trim_end())
}

/// The command definition used for parsing.
fn definition() -> Command {
    each_flag(offline::with_timeout(Tool::command()), tolerant)
}
