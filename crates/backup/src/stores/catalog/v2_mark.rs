//! The v2 position that a backup reaches. v2 data has no revisions.

use api::v2_backup::V2Position;
use serde::{Deserialize, Serialize};

use crate::format::v2::V2Changes;

/// The v2 state after a backup, in its manifest.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize, PartialEq, Eq)]
pub struct V2Mark {
    /// The index of the last v2 write in the chain.
    pub index: u64,
    /// The time of that write.
    pub time_ns: i64,
    /// The member withheld any later writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub withheld: bool,
}

impl V2Mark {
    /// The mark of a backup with `changes`, whose parent has the mark `before`.
    pub(crate) fn after(before: Option<Self>, changes: Option<&V2Changes>) -> Option<Self> {
        let Some(changes) = changes else { return before };
        let V2Position { index, time_ns } = changes.position;
        if changes.is_withheld {
            return Some(Self { withheld: true, ..before.unwrap_or_default() });
        }
        Some(Self { index, time_ns, withheld: false })
    }

    pub(crate) fn position(self) -> V2Position {
        V2Position { index: self.index, time_ns: self.time_ns }
    }
}
