//! Command-line parsing for `quorate recover`, whose own flags are mixed with the member's flags.

use clap::error::ErrorKind;
use clap::{ArgAction, CommandFactory, Parser};
use raft::REVISIONS_SKIPPED;

use crate::config::{ConfigError, usage_error};

const PROGRAM: &str = "quorate recover";

/// The options of a recovery, in addition to the member's settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// `--yes`: do not ask for confirmation.
    pub is_confirmed: bool,
    /// `--dry-run`: only print the plan.
    pub is_dry_run: bool,
    /// Client URLs to check for a surviving quorum.
    pub endpoints: Vec<String>,
    /// How far to raise the revision; 0 keeps the revision and the history.
    pub revisions_skipped: i64,
}

/// The result of parsing the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parsed {
    /// Print this and stop.
    Help(String),
    /// Recover with these options and these member flags.
    Recover(Options, Vec<String>),
}

#[derive(Parser)]
#[command(
    name = PROGRAM,
    bin_name = PROGRAM,
    about = "Recovers from permanent quorum loss: turns a stopped member into a new single-member cluster.",
    override_usage = "quorate recover [flags] [member flags]",
    after_help = AFTER,
    disable_version_flag = true,
    args_override_self = true,
    term_width = 100
)]
struct Flags {
    /// Recover without asking for confirmation
    #[arg(long, short, action = ArgAction::SetTrue)]
    yes: bool,
    /// Print the member's state and the recovery plan, and change nothing
    #[arg(long, action = ArgAction::SetTrue)]
    dry_run: bool,
    /// Client URLs of the other members, if their addresses have changed; the recovery is refused if
    /// one of them has a quorum
    #[arg(long, value_name = "list", value_delimiter = ',')]
    endpoints: Vec<String>,
    /// How far to raise the revision, so that clients resync; 0 keeps the revision and the history
    #[arg(
        long,
        value_name = "count",
        default_value_t = REVISIONS_SKIPPED,
        value_parser = clap::value_parser!(i64).range(0..=1 << 52)
    )]
    bump_revision: i64,
}

const AFTER: &str = "Of the member's flags and variables, only --data-dir or --config-file is required, plus the \
 peer\ncertificates if peers use TLS. The old data is kept as an archive until the next \
 recovery.\n\n  quorate recover --data-dir /var/lib/quorate --dry-run\n  quorate recover --config-file \
 /etc/quorate/quorate.yaml";

/// The clap definition, used to generate documentation.
#[cfg(test)]
pub(crate) fn definition() -> clap::Command {
    Flags::command()
}

/// Parses the arguments after `recover`.
///
/// # Errors
/// One line about an invalid recovery flag. The member's flags are not checked here.
pub fn parse(args: &[String]) -> Result<Parsed, ConfigError> {
    let (own, flags) = split(args);
    let words = std::iter::once(PROGRAM.to_owned()).chain(own);
    match Flags::try_parse_from(words) {
        Ok(own) => {
            let options = Options {
                is_confirmed: own.yes,
                is_dry_run: own.dry_run,
                endpoints: own.endpoints,
                revisions_skipped: own.bump_revision,
            };
            Ok(Parsed::Recover(options, flags))
        }
        Err(error) if error.kind() == ErrorKind::DisplayHelp => {
            Ok(Parsed::Help(error.render().to_string()))
        }
        Err(error) => Err(usage_error(&error, PROGRAM)),
    }
}

/// Splits the arguments into recovery flags and member flags. Flags may have one dash or two.
fn split(args: &[String]) -> (Vec<String>, Vec<String>) {
    let command = Flags::command();
    let (mut own, mut others) = (Vec::new(), Vec::new());
    let mut rest = args.iter();
    while let Some(arg) = rest.next() {
        let name = arg.strip_prefix("--").or_else(|| arg.strip_prefix('-')).unwrap_or_default();
        let is_first = own.is_empty() && others.is_empty();
        let is_help = ["help", "h"].contains(&name) || (is_first && arg == "help");
        let known = command.get_arguments().find(|known| {
            let short = known.get_short().is_some_and(|short| name == short.to_string());
            short || known.get_long() == name.split('=').next()
        });
        match known {
            _ if is_help => own.push("--help".to_owned()),
            None => others.push(arg.clone()),
            Some(known) => {
                let long = known.get_long().expect("every flag has a long name");
                let value = name.split_once('=').map(|(_, value)| value.to_owned());
                let is_next = value.is_none() && known.get_action().takes_values();
                let value = if is_next { rest.next().cloned() } else { value };
                own.push(value.map_or(format!("--{long}"), |value| format!("--{long}={value}")));
            }
        }
    }
    (own, others)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Parsed, ConfigError> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn recover_flags_can_be_mixed_with_member_flags() {
        Flags::command().debug_assert();
        let plain = Options {
            is_confirmed: false,
            is_dry_run: false,
            endpoints: Vec::new(),
            revisions_skipped: REVISIONS_SKIPPED,
        };
        let flags = |line: &str| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        for (line, options, rest) in [
            ("--data-dir d", plain.clone(), "--data-dir d"),
            ("-y --data-dir d", Options { is_confirmed: true, ..plain.clone() }, "--data-dir d"),
            (
                "--data-dir=d --endpoints a:1,b:2 -dry-run --name=e --bump-revision=0",
                Options {
                    is_dry_run: true,
                    endpoints: flags("a:1 b:2"),
                    revisions_skipped: 0,
                    ..plain.clone()
                },
                "--data-dir=d --name=e",
            ),
        ] {
            assert_eq!(parsed(line), Ok(Parsed::Recover(options, flags(rest))), "{line}");
        }
        for line in ["--help", "-h --data-dir d", "help"] {
            let Ok(Parsed::Help(text)) = parsed(line) else { panic!("{line}") };
            assert!(text.contains("--dry-run") && text.contains("kept as an archive"), "{text}");
        }
        let error = parsed("--bump-revision -1").unwrap_err();
        assert!(error.to_string().contains("--bump-revision"), "{error}");
    }
}
