//! Actions: their parameters and their results.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::{Tools, bounded, invalid};
use crate::call::one_line;
use crate::error::Result;
use crate::values::Parameters;

/// Maximum total size of the results in one call. Juju accepts slightly under 1 MiB per action, and each value must fit
/// in one command-line argument (128 KiB on Linux).
pub const RESULT_BYTES_MAX: usize = 120 * 1024;

/// Result keys that Juju reserves.
const RESERVED: [&str; 4] = ["stdout", "stdout-encoding", "stderr", "stderr-encoding"];

impl Tools {
    /// The action's parameters: `action-get --format=json`.
    pub fn action_get(&self) -> Result<Parameters> {
        let values: Option<Map<String, Value>> =
            self.call("action-get").arg("--format=json").json()?;
        Ok(Parameters::from_parameters(values.unwrap_or_default()))
    }

    /// Adds results, which Juju sends when the action exits, even on failure: `action-set KEY=VALUE...`. The last value
    /// set for a key wins. Does nothing if `results` is empty.
    ///
    /// A key consists of dot-separated words of lower-case letters, digits and hyphens. Dots create nested results.
    ///
    /// # Errors
    ///
    /// Also [`Error::Invalid`](crate::Error::Invalid) when a key is malformed, is reserved (`stdout`, `stderr`, ...) or
    /// nests under another key of the same call, or when the results exceed [`RESULT_BYTES_MAX`].
    pub fn action_set(&self, results: &BTreeMap<String, String>) -> Result<()> {
        if results.is_empty() {
            return Ok(());
        }
        check(results).map_err(|why| invalid("action-set", why.to_string()))?;
        let pairs =
            results.iter().map(|(key, value)| (format!("{key}={value}"), format!("{key}=…")));
        let call = self.call("action-set");
        pairs.fold(call, |call, (argument, shown)| call.arg_shown_as(argument, shown)).done()
    }

    /// Marks the action as failed: `action-fail -- MESSAGE`. The message should give the cause and the remedy. Does not
    /// exit the process.
    pub fn action_fail(&self, message: &str) -> Result<()> {
        self.call("action-fail").args(["--", &bounded(&one_line(message))]).done()
    }

    /// Sends a progress message to the waiting operator immediately: `action-log -- MESSAGE`.
    pub fn action_log(&self, message: &str) -> Result<()> {
        self.call("action-log").args(["--", &bounded(&one_line(message))]).done()
    }
}

/// Why an action's results cannot be passed to `action-set`.
#[derive(Debug, thiserror::Error)]
enum InvalidResults {
    #[error("`{key}` is not a valid result key: use a-z, 0-9 and hyphens")]
    MalformedKey { key: String },
    #[error("`{key}` is reserved by Juju: use another key")]
    ReservedKey { key: String },
    #[error("`{key}` nests into `{parent}`, which already has a value")]
    ParentHasValue { key: String, parent: String },
    #[error("the results have {bytes} bytes, but the limit is {RESULT_BYTES_MAX}")]
    TooLarge { bytes: usize },
}

fn check(results: &BTreeMap<String, String>) -> std::result::Result<(), InvalidResults> {
    for key in results.keys() {
        let mut words = key.split('.');
        if words.clone().any(|word| !is_word(word)) {
            return Err(InvalidResults::MalformedKey { key: key.clone() });
        }
        if words.next().is_some_and(|first| RESERVED.contains(&first)) {
            return Err(InvalidResults::ReservedKey { key: key.clone() });
        }
        let parents = key.match_indices('.').map(|(dot, _)| &key[..dot]);
        if let Some(parent) = parents.into_iter().find(|parent| results.contains_key(*parent)) {
            return Err(InvalidResults::ParentHasValue {
                key: key.clone(),
                parent: parent.to_owned(),
            });
        }
    }
    let bytes: usize = results.iter().map(|(key, value)| key.len() + value.len() + 1).sum();
    if bytes > RESULT_BYTES_MAX {
        return Err(InvalidResults::TooLarge { bytes });
    }
    Ok(())
}

/// `[a-z0-9]([a-z0-9-]*[a-z0-9])?`
fn is_word(word: &str) -> bool {
    let is_letter = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    !word.is_empty()
        && word.bytes().all(|byte| is_letter(byte) || byte == b'-')
        && !word.starts_with('-')
        && !word.ends_with('-')
}
