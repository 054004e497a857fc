//! Command-line parsing shared by the proxy subcommands.

use clap::error::ErrorKind;
use clap::{ArgAction, Args, Parser};
use client::dns;

use crate::config::{ConfigError, boolean, usage_error};

/// The result of parsing a proxy's command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parsed<T> {
    /// Print this and stop.
    Help(String),
    /// Run with this.
    Start(T),
}

impl<T> Parsed<T> {
    /// Applies `next` to the parsed options; help passes through unchanged.
    ///
    /// # Errors
    /// Those of `next`.
    pub(super) fn and_then<U>(
        self,
        next: impl FnOnce(T) -> Result<U, ConfigError>,
    ) -> Result<Parsed<U>, ConfigError> {
        match self {
            Self::Help(text) => Ok(Parsed::Help(text)),
            Self::Start(line) => next(line).map(Parsed::Start),
        }
    }
}

/// Parses the arguments after `program`. As in etcd, no arguments print the help.
///
/// # Errors
/// One line that says what is wrong with them.
pub(super) fn read<L: Parser>(args: &[String], program: &str) -> Result<Parsed<L>, ConfigError> {
    let words = std::iter::once(program).chain(args.iter().map(String::as_str));
    match L::try_parse_from(words) {
        Ok(line) => Ok(Parsed::Start(line)),
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                Ok(Parsed::Help(error.render().to_string()))
            }
            _ => Err(usage_error(&error, program)),
        },
    }
}

/// The error for a flag whose value is not right.
pub(super) fn invalid(flag: &str, expected: String) -> ConfigError {
    ConfigError::Usage(format!("flag --{flag}: {expected}"))
}

/// The flags for both ends of a proxy.
#[derive(Args)]
pub struct AddressFlags {
    /// Client addresses of the members, separated by commas
    #[arg(long, value_name = "list", value_delimiter = ',', default_value = "127.0.0.1:2379")]
    pub(super) endpoints: Vec<String>,
    /// Address to listen on for clients
    #[arg(long, value_name = "address", default_value = "127.0.0.1:23790")]
    pub(super) listen_addr: String,
    #[command(flatten)]
    pub(super) discovery: Discovery,
}

/// The flags for discovering members through DNS SRV records.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub struct Discovery {
    /// Domain whose SRV records list the members; overrides --endpoints
    #[arg(long, value_name = "domain", default_value = "", hide_default_value = true)]
    discovery_srv: String,
    /// Suffix of the SRV service name; used only with --discovery-srv
    #[arg(long, value_name = "name", default_value = "", hide_default_value = true)]
    discovery_srv_name: String,
    /// Accept SRV records of members without TLS; used only with --discovery-srv
    #[arg(long, value_name = "bool", action = ArgAction::Set, num_args = 0..=1,
          require_equals = true, default_value = "false", default_missing_value = "true",
          value_parser = boolean)]
    insecure_discovery: bool,
}

impl Discovery {
    /// The members from the SRV records, or `named` if no domain is configured.
    ///
    /// # Errors
    /// If the domain has no usable records.
    pub(super) async fn members(&self, named: Vec<String>) -> anyhow::Result<Vec<String>> {
        if self.discovery_srv.is_empty() {
            return Ok(named);
        }
        let Self { discovery_srv: domain, discovery_srv_name: name, .. } = self;
        let found = dns::client_urls(domain, name, self.insecure_discovery).await;
        found.map_err(|reason| anyhow::anyhow!("--discovery-srv: {reason}"))
    }
}
