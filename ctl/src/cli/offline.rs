//! What the commands that need no cluster have in common. They are those of etcdutl.

use clap::builder::ValueParser;
use clap::{Arg, ArgAction, ArgMatches, Command};

use crate::flags::timeout;

const COMMANDS: [&str; 11] = [
    "check v2store",
    "completion",
    "defrag",
    "hash",
    "hashkv",
    "iterate-bucket",
    "list-bucket",
    "migrate",
    "snapshot restore",
    "snapshot status",
    "version",
];

/// The ID of `--timeout`, with which etcdutl 3.7 limits its wait for the lock on a database.
const LOCK_TIMEOUT: &str = "lock_timeout";

/// Adds `--timeout` to the offline commands. As a global flag it would pass for `--command-timeout`.
pub fn with_timeout(tool: Command) -> Command {
    COMMANDS.into_iter().fold(tool, add_timeout)
}

fn add_timeout(command: Command, path: &str) -> Command {
    if path.is_empty() {
        let flag = Arg::new(LOCK_TIMEOUT).long("timeout").hide(true).action(ArgAction::Set);
        return command.arg(flag.value_parser(ValueParser::new(timeout)));
    }
    let (name, rest) = path.split_once(' ').unwrap_or((path, ""));
    command.mut_subcommand(name, |below| add_timeout(below, rest))
}

/// Whether the selected command works without a cluster.
pub fn is_selected(matches: &ArgMatches) -> bool {
    let (name, flags) = selected(matches);
    let has = |id: &str| flags.get_raw(id).into_iter().flatten().any(|value| !value.is_empty());
    match name.as_str() {
        "defrag" => has("data_dir"),
        "migrate" => has("target_version"),
        name => COMMANDS.contains(&name),
    }
}

/// Whether the selected command is an offline one with only one output format.
pub fn ignores_format(matches: &ArgMatches) -> bool {
    is_selected(matches) && !matches!(selected(matches).0.as_str(), "snapshot status" | "hashkv")
}

/// Whether `--timeout` was given.
pub fn has_timeout(matches: &ArgMatches) -> bool {
    selected(matches).1.try_contains_id(LOCK_TIMEOUT).unwrap_or(false)
}

/// The full name of the selected command, and its flags.
fn selected(mut matches: &ArgMatches) -> (String, &ArgMatches) {
    let mut names = Vec::new();
    while let Some((name, below)) = matches.subcommand() {
        names.push(name);
        matches = below;
    }
    (names.join(" "), matches)
}
