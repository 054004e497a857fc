//! Command-line parsing for `quorate snapshot`.

use backup::command::Snapshot;
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, CommandFactory, FromArgMatches, Parser};

use super::Request;
use crate::config::{ConfigError, usage_error};

const PROGRAM: &str = "quorate snapshot";

#[derive(Parser)]
#[command(
    name = PROGRAM,
    bin_name = PROGRAM,
    about = "Restore a data directory from a snapshot file, or inspect a snapshot file.",
    after_help = AFTER_HELP,
    disable_version_flag = true,
    disable_help_subcommand = true,
    args_override_self = true,
    infer_subcommands = true,
    term_width = 100
)]
struct CommandLine {
    #[command(subcommand)]
    verb: Snapshot,
}

const AFTER_HELP: &str = "\
Accepts files from etcdctl snapshot save, taken from etcd or Quorate. No running member is needed.

  quorate snapshot status backup.db -w table
  quorate snapshot restore backup.db --data-dir /var/lib/quorate --name m1 \\
    --initial-cluster m1=http://10.0.0.1:2380 --initial-advertise-peer-urls http://10.0.0.1:2380";

/// The clap definition, used to generate documentation.
#[cfg(test)]
pub(super) fn definition() -> clap::Command {
    CommandLine::command()
}

/// Parses the arguments after `snapshot`.
///
/// # Errors
/// One line that describes the invalid arguments.
pub(super) fn parse(args: &[String]) -> Result<Request, ConfigError> {
    // etcdutl takes flags before the subcommand too, so a later word may be the subcommand.
    let parsed = parse_with_verb_at(args, 0).or_else(|error| {
        let has_leading_flag = error.kind() == ErrorKind::UnknownArgument;
        if !has_leading_flag {
            return Err(error);
        }
        (1..args.len()).find_map(|place| parse_with_verb_at(args, place).ok()).ok_or(error)
    });
    match parsed {
        Ok(line) => Ok(Request::Snapshot(Box::new(line.verb))),
        Err(error) if error.kind() == ErrorKind::DisplayHelp => {
            Ok(Request::Print(error.render().to_string()))
        }
        Err(error) => Err(usage_error(&error, PROGRAM)),
    }
}

/// Parses `args` with the word at `place` moved to the front.
fn parse_with_verb_at(args: &[String], place: usize) -> Result<CommandLine, clap::Error> {
    let mut words: Vec<&str> = args.iter().map(String::as_str).collect();
    if let Some(moved) = words.get_mut(..=place) {
        moved.rotate_right(1);
    }
    // Global flags of etcdutl that have no effect here.
    let ignored = |name: &'static str| Arg::new(name).long(name).hide(true).action(ArgAction::Set);
    let definition = CommandLine::command()
        .mut_subcommand("restore", |restore| {
            restore.arg(ignored("write-out").short('w')).arg(ignored("timeout"))
        })
        .mut_subcommand("status", |status| status.arg(ignored("timeout")));
    let matches = definition.try_get_matches_from(std::iter::once(PROGRAM).chain(words))?;
    CommandLine::from_arg_matches(&matches)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Request, ConfigError> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn flags_match_etcdutl() {
        definition().debug_assert();
        for line in [
            "restore b.db --data-dir d",
            "restore b.db --data-dir=d --wal-dir=w --name=m1 --initial-cluster=m1=http://h:1 \
             --initial-cluster-token=t --initial-advertise-peer-urls=http://h:1 --skip-hash-check \
             --bump-revision 1000 --mark-compacted=true --initial-memory-map-size=0",
            "restore --skip-hash-check=false b.db --data-dir d",
            "restore b.db --data-dir= --wal-dir= --skip-hash-check=1 --bump-revision=0x10",
            "--name status -w json restore b.db --timeout 1s",
            "-w table stat b.db",
            "status b.db -w table",
            "status --write-out=json b.db",
        ] {
            let request = parsed(line).unwrap_or_else(|error| panic!("{line}: {error}"));
            assert!(matches!(request, Request::Snapshot(_)), "{line}");
        }
    }

    #[test]
    fn missing_or_invalid_arguments_give_a_one_line_error() {
        for (line, expected) in [
            ("restore --data-dir d", "<file>"),
            ("status", "<file>"),
            ("status b.db -w protobuf", "[possible values: simple, json, fields, table]"),
            ("restoer b.db", "did you mean restore?"),
        ] {
            let error = parsed(line).expect_err(line).to_string();
            assert!(error.contains(expected) && error.lines().count() == 1, "{line}: {error}");
        }
        let Ok(Request::Print(text)) = parsed("restore --help") else { panic!("no help") };
        assert!(text.contains("--initial-cluster-token"), "{text}");
    }
}
