//! The `ETCDCTL_*` environment variables, which supply flags missing from the command line.

use std::ffi::OsString;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command};

use super::Global;
use crate::failure::Failure;
use crate::output::complain;

/// The variable that selected the API version up to etcd 3.5.
const API: &str = "ETCDCTL_API";

/// Whether the v2 commands are selected.
pub fn is_v2() -> bool {
    std::env::var_os(API).is_some_and(|chosen| chosen == "2")
}

/// Refuses an API version that does not exist.
///
/// # Errors
/// When `ETCDCTL_API` is set to anything but 2 or 3.
pub fn check_api() -> Result<(), Failure> {
    let chosen = std::env::var_os(API).unwrap_or_default();
    match chosen.to_str() {
        Some("" | "2" | "3") => Ok(()),
        _ => {
            let chosen = chosen.to_string_lossy();
            Err(Failure::Other(format!("unsupported API version: {chosen} (unset {API})")))
        }
    }
}

/// The global flags that are set in the environment and absent from `typed`. Empty variables count as unset.
pub fn flags(typed: &ArgMatches) -> Vec<OsString> {
    let all = Global::augment_args(Command::new("flags"));
    let flags = all.get_arguments().filter_map(|flag| {
        let by_hand = typed.value_source(flag.get_id().as_str()) == Some(ValueSource::CommandLine);
        let name = flag.get_long().filter(|_| !by_hand)?;
        // The --key of `audit` is a key of the store, and ETCDCTL_KEY is a TLS key.
        let name =
            Some(name).filter(|name| (typed.subcommand_name(), *name) != (Some("audit"), "key"))?;
        let value = std::env::var_os(variable(name)).filter(|value| !value.is_empty())?;
        let mut word = OsString::from(format!("--{name}="));
        word.push(value);
        Some(word)
    });
    flags.collect()
}

/// Prints the effective global flags on stderr, except secrets.
pub fn show(matches: &ArgMatches) {
    const SECRETS: [&str; 4] = ["user", "v2-user", "password", "auth-jwt-token"];
    for flag in Global::augment_args(Command::new("flags")).get_arguments() {
        let Some(name) = flag.get_long().filter(|name| !SECRETS.contains(name)) else { continue };
        let values = matches.get_raw(flag.get_id().as_str()).into_iter().flatten();
        let values: Vec<_> = values.map(|value| value.to_string_lossy()).collect();
        let _ = complain(&format!("{}={}", variable(name), values.join(",")));
    }
}

/// The variable of a flag.
pub fn variable(flag: &str) -> String {
    format!("ETCDCTL_{}", flag.to_uppercase().replace('-', "_"))
}
