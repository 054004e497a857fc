//! The name and the token that a data directory last ran with under `quorate boot`.

use serde::{Deserialize, Serialize};
use storage::{BootRecord, DataDir};

/// Detects a volume that is mounted on the wrong member, before anything is written to it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Owner {
    pub(crate) name: String,
    pub(crate) token: Option<String>,
}

impl Owner {
    /// Returns an empty owner if the record is unreadable: that does not affect the member's data.
    pub(crate) fn of(directory: &DataDir) -> Self {
        let line = directory.boot_record(BootRecord::Owner).ok().flatten();
        line.and_then(|line| serde_json::from_str(&line).ok()).unwrap_or_default()
    }

    /// A member starts on a full disk too, so a failure is only logged.
    pub(crate) fn record(directory: &DataDir, name: &str, token: Option<&String>) {
        let known = Self::of(directory);
        let owner = Self { name: name.to_owned(), token: token.or(known.token.as_ref()).cloned() };
        let line = serde_json::to_string(&owner).expect("text is JSON");
        if owner != known
            && let Err(error) = directory.set_boot_record(BootRecord::Owner, Some(&line))
        {
            tracing::warn!(%error, "cannot record the member name and token in the data directory");
        }
    }
}

/// Tokens differ only if both are set.
pub(crate) fn tokens_differ(one: Option<&String>, other: Option<&String>) -> bool {
    one.zip(other).is_some_and(|(one, other)| one != other)
}
