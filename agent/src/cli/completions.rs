//! Generates the shell completions in `deploy/completions` from the flag tables and the clap definitions.
//!
//! Only flags that have an effect are offered. Aliases and ignored flags are accepted, but would clutter
//! the list.

use std::path::Path;

use clap::builder::PossibleValuesParser;
use clap::{Arg, ArgAction, Command, ValueHint};
use clap_complete::{Shell, generate};

use super::{proxies, snapshot};
use crate::admin;
use crate::config::command_line;
use crate::config::flags::{self, Flag, Group, Kind, Status};
use crate::roles::recover;

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/completions");

/// The file names that the shells' generators use. For bash, `quorate.bash`: in a release archive the plain
/// name belongs to the executable.
const FILES: [(Shell, &str); 3] =
    [(Shell::Bash, "quorate.bash"), (Shell::Zsh, "_quorate"), (Shell::Fish, "quorate.fish")];

fn command() -> Command {
    let check = Command::new("check").about("Validate the configuration without starting a member");
    let about = "Run a discovery service for bootstrapping other clusters";
    let discovery = Command::new("discovery").about(about);
    Command::new("quorate")
        .disable_help_subcommand(true)
        .args(offered())
        .subcommand(Command::new("boot").about("Run a member in self-healing mode").args(offered()))
        .subcommand(check.args(offered()))
        .subcommand(admin::definition().name("admin"))
        .subcommand(recover::definition().name("recover").args(offered()))
        .subcommand(discovery.args(offered()))
        .subcommand(super::archive::definition().name("archive"))
        .subcommand(snapshot::definition().name("snapshot"))
        .subcommands(proxies().map(|(word, proxy)| proxy.name(word)))
}

fn offered() -> impl Iterator<Item = Arg> {
    let current = flags::GROUPS.into_iter().filter(|(group, _)| *group != Group::Older);
    let works = |flag: &&Flag| flag.status == Status::Works;
    let file = Arg::new("config-file").long("config-file").value_hint(ValueHint::FilePath);
    let version = Arg::new("version").long("version").action(ArgAction::SetTrue);
    let general =
        [file.help("YAML or JSON configuration file"), version.help("Print the version and exit")];
    current.flat_map(|(_, flags)| flags).filter(works).map(argument).chain(general)
}

/// The flag as in the help, but with its value as a separate argument, where shells can complete it.
fn argument(flag: &'static Flag) -> Arg {
    let arg = command_line::argument(flag).require_equals(false).help(flag.help);
    let hint = match flag.name {
        name if name.ends_with("-dir") => ValueHint::DirPath,
        name if name.ends_with("-file") || name.ends_with("-socket") => ValueHint::FilePath,
        _ => ValueHint::Other,
    };
    match flag.kind {
        Kind::Bool => {
            Arg::new(flag.name).long(flag.name).help(flag.help).action(ArgAction::SetTrue)
        }
        Kind::Choice(words) => {
            let words = words.iter().copied().filter(|word| !word.is_empty());
            arg.value_parser(PossibleValuesParser::new(words))
        }
        _ => arg.value_hint(hint),
    }
}

/// With `QUORATE_DOCS=write` in the environment this writes the files: `cargo xtask docs`.
#[test]
fn completions_match_the_flag_tables() {
    for (shell, name) in FILES {
        let path = Path::new(DIRECTORY).join(name);
        let mut script = Vec::new();
        generate(shell, &mut command(), "quorate", &mut script);
        if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
            std::fs::write(&path, &script).unwrap();
        }
        let written = std::fs::read(&path).unwrap();
        assert!(written == script, "{} is out of date: run cargo xtask docs", path.display());
    }
}
