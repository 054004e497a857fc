//! `quorate grpc-proxy` as it is typed: the flags are etcd's.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args, Parser, Subcommand};
use tls::{ClientFiles, ServerFiles};

use super::proxies::Directory;
use crate::config::{ConfigError, LogLevel, boolean, read_duration};
use crate::roles::proxy::addresses;
use crate::roles::proxy::command::{self, Discovery, Ends, Parsed, invalid};

const PROGRAM: &str = "quorate grpc-proxy";

/// What a proxy of calls is told at its start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Where clients connect.
    pub listen: String,
    /// Where those are sent that ask for the members.
    pub advertised: String,
    /// Where proxies find one another.
    pub directory: Option<Directory>,
    /// What the keys of all clients begin with.
    pub namespace: String,
    /// The members as they were named; at least one.
    pub endpoints: Vec<String>,
    /// Where members are found instead.
    pub discovery: Discovery,
    /// What is shown to members, and whom to trust there.
    pub outgoing: ClientFiles,
    /// Whether members that were named without a scheme speak TLS.
    pub speaks_tls: bool,
    /// What is shown to clients; `None` is without TLS.
    pub shown: Option<ServerFiles>,
    /// A client that pings more often is cut off.
    pub keepalive_min_time: Duration,
    /// The least important lines to log.
    pub log_level: LogLevel,
}

#[derive(Parser)]
#[command(
    name = PROGRAM,
    bin_name = PROGRAM,
    about = "Passes calls on to the members of a cluster; the same watches and reads are made once.",
    disable_version_flag = true,
    disable_help_subcommand = true,
    args_override_self = true,
    term_width = 100
)]
struct Line {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Start the proxy.
    #[command(after_help = AFTER)]
    Start(Box<Flags>),
}

#[derive(Args)]
struct Flags {
    #[command(flatten)]
    ends: Ends,
    /// Certificate shown to the members
    #[arg(long, value_name = "path")]
    cert: Option<PathBuf>,
    /// Key of that certificate
    #[arg(long, value_name = "path")]
    key: Option<PathBuf>,
    /// Authorities that may vouch for the members
    #[arg(long, value_name = "path")]
    cacert: Option<PathBuf>,
    /// Accept any certificate of the members
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    insecure_skip_tls_verify: bool,
    /// Certificate shown to clients; with it they speak TLS
    #[arg(long, value_name = "path")]
    cert_file: Option<PathBuf>,
    /// Key of that certificate
    #[arg(long, value_name = "path")]
    key_file: Option<PathBuf>,
    /// Authorities that vouch for clients, which have to show a certificate then
    #[arg(long, value_name = "path")]
    trusted_ca_file: Option<PathBuf>,
    /// Certificates of clients that were revoked
    #[arg(long, value_name = "path")]
    client_crl_file: Option<PathBuf>,
    /// A client that pings more often is disconnected
    #[arg(long, value_name = "duration", default_value = "5s", value_parser = read_duration)]
    grpc_keepalive_min_time: Duration,
    /// Log more
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    debug: bool,
    /// Prefix of all keys of its clients, which they do not see
    #[arg(long, value_name = "text", default_value = "", hide_default_value = true)]
    namespace: String,
    /// Key below which the proxies of a cluster find one another; with --resolver-ttl
    #[arg(long, value_name = "key", default_value = "", hide_default_value = true)]
    resolver_prefix: String,
    /// How long a proxy is listed there after it has gone
    #[arg(long, value_name = "seconds", default_value = "0", hide_default_value = true)]
    resolver_ttl: u32,
    /// Where clients that ask for the members are sent; --listen-addr unless given
    #[arg(long, value_name = "address", default_value = "", hide_default_value = true)]
    advertise_client_url: String,
    /// Accepted, without effect: nothing is stored
    #[arg(long, value_name = "path", default_value = "", hide_default_value = true)]
    data_dir: String,
}

const AFTER: &str = "\
Clients that watch the same keys share one watch of a member, and serializable reads of the same that come
together are one. All else is passed on as it is; tokens are the client's, certificates are the proxy's.

  quorate grpc-proxy start --endpoints=10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
  etcdctl --endpoints=127.0.0.1:23790 watch greeting";

/// What there is to type, for the pages that are made from it.
#[cfg(test)]
pub(crate) fn definition() -> clap::Command {
    <Line as clap::CommandFactory>::command()
}

/// Reads the words after `grpc-proxy`.
///
/// # Errors
/// One line that says what is wrong with them.
pub fn parse(args: &[String]) -> Result<Parsed<Options>, ConfigError> {
    command::read::<Line>(args, PROGRAM)?
        .and_then(|Line { verb: Verb::Start(flags) }| options(*flags))
}

fn options(flags: Flags) -> Result<Options, ConfigError> {
    let Ends { endpoints, listen_addr: listen, discovery } = flags.ends;
    addresses::list(&endpoints).map_err(|expected| invalid("endpoints", expected))?;
    let directory = directory(flags.resolver_prefix, flags.resolver_ttl)?;
    let advertised = match flags.advertise_client_url {
        none if none.is_empty() => listen.clone(),
        given => given,
    };
    let pair = pair(flags.cert, flags.key, "cert", "key")?;
    let shown = pair_of_server(flags.cert_file, flags.key_file)?;
    check_effect("trusted-ca-file", flags.trusted_ca_file.is_some(), "cert-file", shown.is_some())?;
    let has_ca = flags.trusted_ca_file.is_some();
    check_effect("client-crl-file", flags.client_crl_file.is_some(), "trusted-ca-file", has_ca)?;
    let speaks_tls = pair.is_some() || flags.cacert.is_some() || flags.insecure_skip_tls_verify;
    Ok(Options {
        listen,
        advertised,
        directory,
        namespace: flags.namespace,
        endpoints: endpoints.iter().map(|endpoint| endpoint.trim().to_owned()).collect(),
        discovery,
        outgoing: ClientFiles {
            ca: flags.cacert,
            cert_and_key: pair,
            server_name: None,
            skip_verify: flags.insecure_skip_tls_verify,
            crl: None,
        },
        speaks_tls,
        shown: shown.map(|(cert, key)| ServerFiles {
            cert,
            key,
            client_auth: tls::ClientAuth::from_options(
                flags.trusted_ca_file.is_some(),
                flags.trusted_ca_file.is_some(),
            ),
            client_ca: flags.trusted_ca_file,
            crl: flags.client_crl_file,
        }),
        keepalive_min_time: flags.grpc_keepalive_min_time,
        log_level: if flags.debug { LogLevel::Debug } else { LogLevel::Info },
    })
}

/// Rejects a flag that is given without the flag that makes it work.
fn check_effect(flag: &str, is_given: bool, needed: &str, has_it: bool) -> Result<(), ConfigError> {
    match is_given && !has_it {
        true => Err(invalid(flag, format!("has no effect without --{needed}; add that flag"))),
        false => Ok(()),
    }
}

/// Both or none.
fn directory(prefix: String, ttl_s: u32) -> Result<Option<Directory>, ConfigError> {
    match (prefix.is_empty(), ttl_s) {
        (true, 0) => Ok(None),
        (false, 1..) => Ok(Some(Directory { prefix, ttl_s })),
        (false, 0) => Err(invalid("resolver-ttl", "at least 1 with --resolver-prefix".to_owned())),
        (true, _) => {
            Err(invalid("resolver-prefix", "it belongs to --resolver-ttl: give both".to_owned()))
        }
    }
}

type Pair = Option<(PathBuf, PathBuf)>;

fn pair_of_server(cert: Option<PathBuf>, key: Option<PathBuf>) -> Result<Pair, ConfigError> {
    pair(cert, key, "cert-file", "key-file")
}

/// Both or none.
fn pair(
    cert: Option<PathBuf>,
    key: Option<PathBuf>,
    cert_flag: &str,
    key_flag: &str,
) -> Result<Pair, ConfigError> {
    match (cert, key) {
        (Some(cert), Some(key)) => Ok(Some((cert, key))),
        (None, None) => Ok(None),
        _ => Err(invalid(cert_flag, format!("it belongs to --{key_flag}: give both"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Parsed<Options>, ConfigError> {
        parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn the_flags_are_etcds_with_its_defaults() {
        definition().debug_assert();
        let Ok(Parsed::Start(options)) = parsed("start") else { panic!("it is right") };
        assert_eq!(options.listen, "127.0.0.1:23790");
        assert_eq!(options.endpoints, ["127.0.0.1:2379"]);
        assert!(options.shown.is_none() && !options.speaks_tls);
        let line = "start --endpoints=https://a:1,b:2 --cacert /ca --cert-file /c --key-file /k";
        let Ok(Parsed::Start(options)) = parsed(line) else { panic!("it is right") };
        assert_eq!(options.endpoints, ["https://a:1", "b:2"]);
        assert!(options.speaks_tls && options.shown.is_some());
    }

    #[test]
    fn each_mistake_gets_one_line() {
        for (line, expected) in [
            ("start --endpoints=foo", "flag --endpoints: expected host:port or a URL, not \"foo\""),
            ("start --cert=/c", "flag --cert: it belongs to --key: give both"),
            (
                "start --resolver-prefix=/a",
                "flag --resolver-ttl: at least 1 with --resolver-prefix",
            ),
            (
                "start --resolver-ttl=5",
                "flag --resolver-prefix: it belongs to --resolver-ttl: give both",
            ),
        ] {
            assert_eq!(parsed(line).unwrap_err().to_string(), expected, "{line}");
        }
    }
}
