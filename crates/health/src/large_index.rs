//! A key index that is about to outgrow its member's memory.

use serde::{Deserialize, Serialize};

/// The size of a key index that exceeds its share of the member's memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LargeIndex {
    /// The estimated memory of the index, without cached values.
    pub index_bytes: u64,
    /// The memory of the member's machine, or the lower limit of its container.
    pub limit_bytes: u64,
}

impl LargeIndex {
    /// One line with the remedy. `subject` is `member NAME`, or `this member`.
    pub fn advice(self, subject: &str) -> String {
        format!(
            "{subject} may run out of memory: its key index takes {} MiB of {} MiB; raise the memory limit, or \
             delete keys and compact",
            self.index_bytes >> 20,
            self.limit_bytes >> 20
        )
    }
}
