//! Command-line parsing for `quorate gateway`, with etcd's flags.

use std::time::Duration;

use clap::{Args, Parser, Subcommand};

use crate::config::{ConfigError, read_duration};
use crate::roles::proxy::command::{self, AddressFlags, Discovery, Parsed};

const PROGRAM: &str = "quorate gateway";

/// What `--retry-delay` 0 stands for, as in etcd.
const RETRY_DELAY_DEFAULT: Duration = Duration::from_secs(300);

/// The settings of a gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Where clients connect.
    pub listen: String,
    /// The members, each as host and port; at least one, unless SRV discovery is used.
    pub endpoints: Vec<String>,
    /// SRV discovery, which replaces `endpoints`.
    pub discovery: Discovery,
    /// How long a failed member is skipped; never zero.
    pub retry_delay: Duration,
    /// Logged at the start.
    pub warnings: Vec<String>,
}

#[derive(Parser)]
#[command(
    name = PROGRAM,
    bin_name = PROGRAM,
    about = "Forwards TCP connections to the members of a cluster.",
    disable_version_flag = true,
    disable_help_subcommand = true,
    args_override_self = true,
    term_width = 100
)]
struct CommandLine {
    #[command(subcommand)]
    verb: ProxyCommand,
}

#[derive(Subcommand)]
enum ProxyCommand {
    /// Start the gateway.
    #[command(after_help = AFTER)]
    Start(Flags),
}

#[derive(Args)]
struct Flags {
    #[command(flatten)]
    ends: AddressFlags,
    /// How long to skip a failed member before retrying it
    #[arg(long, value_name = "duration", default_value = "1m0s", value_parser = read_duration)]
    retry_delay: Duration,
    /// CA certificates that verify the discovered members; used only with --discovery-srv
    #[arg(long, value_name = "path", default_value = "", hide_default_value = true)]
    trusted_ca_file: String,
}

const AFTER: &str = "The gateway forwards bytes without inspecting them. TLS is between clients and members, so \
 member\ncertificates need the gateway's name as a SAN.\n\n  quorate gateway start \
 --endpoints=10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379\n  etcdctl --endpoints=127.0.0.1:23790 get greeting";

/// The clap definition, used to generate documentation.
#[cfg(test)]
pub(crate) fn definition() -> clap::Command {
    <CommandLine as clap::CommandFactory>::command()
}

/// Parses the arguments after `gateway`.
///
/// # Errors
/// One line that describes the invalid arguments.
pub fn parse(args: &[String]) -> Result<Parsed<Options>, ConfigError> {
    command::read::<CommandLine>(args, PROGRAM)?.and_then(
        |(CommandLine { verb: ProxyCommand::Start(flags) }, warnings)| {
            let endpoints = flags.ends.addresses()?;
            let AddressFlags { listen_addr: listen, discovery, .. } = flags.ends;
            let retry_delay = match flags.retry_delay {
                Duration::ZERO => RETRY_DELAY_DEFAULT,
                delay => delay,
            };
            Ok(Options { listen, endpoints, discovery, retry_delay, warnings })
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Parsed<Options>, ConfigError> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    fn started(line: &str) -> Options {
        match parsed(line) {
            Ok(Parsed::Start(options)) => options,
            other => panic!("{line}: {other:?}"),
        }
    }

    #[test]
    fn flags_and_defaults_match_etcd() {
        definition().debug_assert();
        let options = started("start");
        assert_eq!(options.listen, "127.0.0.1:23790");
        assert_eq!(options.endpoints, ["127.0.0.1:2379"]);
        assert_eq!(options.retry_delay, Duration::from_secs(60));
        let options = started(
            "start --endpoints=http://a:1,b:2 --endpoints c:3 --retry-delay 0 --listen-addr :1 \
             --listen-addr :2 --insecure-discovery --trusted-ca-file=/ca --discovery-srv=",
        );
        assert_eq!(options.endpoints, ["a:1", "b:2", "c:3"]);
        assert_eq!((options.listen.as_str(), options.retry_delay), (":2", RETRY_DELAY_DEFAULT));
    }

    #[test]
    fn flags_may_precede_start() {
        let expected = started("start --endpoints=a:1 --listen-addr=:2 --discovery-srv-name=start");
        for line in [
            "--endpoints=a:1 --listen-addr=:2 --discovery-srv-name=start start",
            "--discovery-srv-name start --endpoints a:1 start --listen-addr :2",
        ] {
            assert_eq!(started(line), expected, "{line}");
        }
    }

    #[test]
    fn odd_arguments_that_etcd_accepts_are_accepted() {
        assert_eq!(started("start --retry-delay -1s").retry_delay, RETRY_DELAY_DEFAULT);
        assert!(started("start --endpoints= --discovery-srv=example.com").endpoints.is_empty());
        assert_eq!(started("start --insecure-discovery true").warnings.len(), 1);
        let error = parsed("start --insecure-discovery false").unwrap_err().to_string();
        assert!(error.ends_with("write --insecure-discovery=false"), "{error}");
    }

    #[test]
    fn each_usage_error_is_one_line() {
        for (line, expected) in [
            ("start --endpoints=foo", "flag --endpoints: expected host:port or a URL, not \"foo\""),
            ("start --endpoints=", "flag --endpoints: expected at least one member"),
            (
                "start --trusted-ca-file= /ca",
                "--trusted-ca-file is empty and \"/ca\" follows it; write --trusted-ca-file=/ca",
            ),
            (
                "start --insecure-discovery never",
                "--insecure-discovery never would turn that flag on; write --insecure-discovery=false",
            ),
            ("start --bogus", "unexpected argument '--bogus' found; quorate gateway --help"),
            (
                "strat",
                "unrecognized subcommand 'strat'; did you mean start?; quorate gateway --help",
            ),
        ] {
            assert_eq!(parsed(line).unwrap_err().to_string(), expected, "{line}");
        }
    }

    #[test]
    fn help_is_printed_without_arguments() {
        for line in ["", "--help", "start --help", "start -h"] {
            let Ok(Parsed::Help(text)) = parsed(line) else { panic!("{line}") };
            assert!(text.contains("Usage: quorate gateway"), "{text}");
        }
    }
}
