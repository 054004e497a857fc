//! How many of the operator's limits need attention on one member.

use serde::{Deserialize, Serialize};

/// Only counts: any user may read a finding, so it must name no prefix, user or address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LimitCounts {
    /// Limits that have slowed or refused a request in about the last minute.
    pub exceeded: u64,
    /// Other limits of which at least 80% is in use, including exceeded limits that only report.
    pub near: u64,
}

impl LimitCounts {
    /// Whether no limit needs attention.
    pub fn is_empty(&self) -> bool {
        self.exceeded == 0 && self.near == 0
    }

    /// One line with the remedy, for the member called `name`.
    pub fn advice(self, name: &str) -> String {
        let Self { exceeded, near } = self;
        format!(
            "limits on member {name}: {exceeded} slowing or refusing requests, {near} more at 80% or above; see \
             quoratectl limit list, then reduce the usage or raise the limit"
        )
    }
}
