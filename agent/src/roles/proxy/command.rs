//! Command-line parsing shared by the proxy subcommands.

use clap::error::ErrorKind;
use clap::{ArgAction, Args, Command, Parser};
use client::dns;

use super::addresses;
use crate::config::{ConfigError, boolean, usage_error};

const START: &str = "start";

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

/// Parses the arguments after `program`. As in etcd, no arguments print the help. Returns the flags, and warnings.
///
/// # Errors
/// One line that says what is wrong with them.
pub(super) fn read<L: Parser>(
    args: &[String],
    program: &str,
) -> Result<Parsed<(L, Vec<String>)>, ConfigError> {
    let (words, warnings) = arrange(args, &L::command())?;
    match L::try_parse_from(std::iter::once(program.to_owned()).chain(words)) {
        Ok(line) => Ok(Parsed::Start((line, warnings))),
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                Ok(Parsed::Help(error.render().to_string()))
            }
            _ => Err(usage_error(&error, program)),
        },
    }
}

/// Rewrites the arguments for clap as etcd reads them: flags may precede `start`, the argument after a flag that needs a
/// value is its value whatever it looks like, and other words are ignored where that is safe. Returns the arguments, and
/// warnings.
fn arrange(args: &[String], command: &Command) -> Result<(Vec<String>, Vec<String>), ConfigError> {
    let needs_value = |name: &str| {
        let mut flags = command.find_subcommand(START).into_iter().flat_map(Command::get_arguments);
        // Only boolean flags require `=`.
        flags.any(|flag| flag.get_long() == Some(name) && !flag.is_require_equals_set())
    };
    let (mut verb, mut flags, mut warnings) = (None, Vec::<String>::new(), Vec::new());
    let mut rest = args.iter();
    while let Some(arg) = rest.next() {
        if arg.strip_prefix("--").is_some_and(needs_value) {
            flags.push(rest.next().map_or_else(|| arg.clone(), |value| format!("{arg}={value}")));
        } else if arg.starts_with('-') {
            flags.push(arg.clone());
        } else if verb.is_none() {
            verb = Some(arg.clone());
        } else if let Some(line) = flags.last().and_then(|flag| detached_value(flag, arg)) {
            return Err(ConfigError::Usage(line));
        } else {
            warnings
                .push(format!("the argument {arg:?} is ignored; join a value to its flag with ="));
        }
    }
    Ok((verb.into_iter().chain(flags).collect(), warnings))
}

/// The error for a `word` that may be meant as the value of `flag`. Ignoring such a word could turn off client
/// authentication, a namespace or TLS verification.
fn detached_value(flag: &str, word: &str) -> Option<String> {
    match flag.split_once('=') {
        Some((name, "")) => {
            Some(format!("{name} is empty and {word:?} follows it; write {name}={word}"))
        }
        None if flag.starts_with("--insecure-") && boolean(word) != Ok(true) => {
            Some(format!("{flag} {word} would turn that flag on; write {flag}=false"))
        }
        _ => None,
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

impl AddressFlags {
    /// Host and port of each endpoint. Empty with `--discovery-srv`, which overrides `--endpoints`.
    ///
    /// # Errors
    /// If an endpoint is malformed, or there is none.
    pub(super) fn addresses(&self) -> Result<Vec<String>, ConfigError> {
        if !self.discovery.discovery_srv.is_empty() {
            return Ok(Vec::new());
        }
        addresses::list(&self.endpoints).map_err(|error| invalid("endpoints", error.to_string()))
    }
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
