//! The newest backup of a cluster, from which the next one starts.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::entry::{Entry, now_ms};
use super::manifest::Manifest;

/// A backup, with everything needed to continue its chain while the store is unavailable.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Head {
    /// The fields of the backup's name.
    pub entry: Entry,
    /// The backup's manifest.
    pub manifest: Manifest,
    /// The time of the chain's full backup; `None` if the chain must not be continued.
    pub full_time_ms: Option<i64>,
}

impl Head {
    /// The time of the last full backup that no compaction has forced; `None` if the chain must not be continued.
    pub fn regular_full_ms(&self) -> Option<i64> {
        self.full_time_ms.map(|time_ms| self.manifest.regular_full_ms.unwrap_or(time_ms))
    }

    /// Whether the last regular full backup is younger than `age`, so that an incremental backup may follow. One dated
    /// far in the future also counts as too old: the clock was wrong.
    pub fn is_younger_than(&self, age: Duration) -> bool {
        self.regular_full_ms()
            .is_some_and(|time| Duration::from_millis(now_ms().abs_diff(time)) < age)
    }
}
