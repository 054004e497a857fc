//! The `ETCDCTL_*` environment variables, which supply flags missing from the command line.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command};

use super::offline;
use crate::flags::{Global, each_flag, tolerant};
use crate::output::complain;
use crate::process::program::{self, ETCDUTL, QUORATECTL};

/// The variable that selected the API version up to etcd 3.5.
const API: &str = "ETCDCTL_API";

/// The command whose subcommands also read `ETCDCTL_CLUSTER`.
pub const ENDPOINT: &str = "endpoint";

/// Whether the v2 commands are selected.
pub fn is_v2() -> bool {
    Environment::of_process().api().is_some_and(|chosen| chosen == "2")
}

/// The variables of a process, and the name of the program, which decides which of them apply.
pub struct Environment {
    /// As [`program::name`].
    pub program: &'static str,
    /// All variables, by name.
    pub variables: BTreeMap<OsString, OsString>,
}

impl Environment {
    /// The environment of this process.
    pub fn of_process() -> Self {
        Self { program: program::name(), variables: std::env::vars_os().collect() }
    }

    /// The value of `ETCDCTL_API`, which etcdutl does not read.
    pub fn api(&self) -> Option<&OsString> {
        if self.program == ETCDUTL { None } else { self.get(API) }
    }

    /// The flags that are set in the environment and absent from `typed`. As in etcdctl, an invalid value is no error.
    pub fn flags(&self, typed: &ArgMatches, warnings: &mut Vec<String>) -> Vec<OsString> {
        if self.api().is_some_and(|chosen| chosen != "3") {
            warnings.push(format!("{API} is neither 2 nor 3; using the v3 API"));
        }
        // etcd's tools read the variables only when they connect.
        if self.program != QUORATECTL && offline::is_selected(typed) {
            return Vec::new();
        }
        let endpoint = typed.subcommand_matches(ENDPOINT);
        let cluster =
            endpoint.map(|_| Arg::new("cluster").long("cluster").action(ArgAction::SetTrue));
        let all = each_flag(Global::augment_args(Command::new("flags")).args(cluster), tolerant);
        let flags = all.get_arguments().filter_map(|flag| {
            let source = endpoint.unwrap_or(typed).value_source(flag.get_id().as_str());
            if source == Some(ValueSource::CommandLine) {
                return None;
            }
            let name = flag.get_long()?;
            // The --key of `audit` is a key of the store, and ETCDCTL_KEY is a TLS key.
            if (typed.subcommand_name(), name) == (Some("audit"), "key") {
                return None;
            }
            let value = self.get(&variable(name))?;
            let mut word = OsString::from(format!("--{name}="));
            word.push(value);
            let parsed = all.clone().no_binary_name(true).try_get_matches_from([&word]);
            if !parsed.is_err_and(|error| error.kind() == ErrorKind::ValueValidation) {
                return Some(word);
            }
            // An invalid switch is false, not its default: ETCDCTL_INSECURE_TRANSPORT=no must not turn TLS off.
            let is_switch = flag.is_require_equals_set();
            let used = if is_switch { "false" } else { "the default" };
            warnings.push(format!("invalid value {value:?} in {}; using {used}", variable(name)));
            is_switch.then(|| OsString::from(format!("--{name}=false")))
        });
        flags.collect()
    }

    /// The value of a variable. An empty variable counts as unset.
    fn get(&self, name: &str) -> Option<&OsString> {
        self.variables.get(OsStr::new(name)).filter(|value| !value.is_empty())
    }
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
fn variable(flag: &str) -> String {
    format!("ETCDCTL_{}", flag.to_uppercase().replace('-', "_"))
}
