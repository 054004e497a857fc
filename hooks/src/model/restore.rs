//! The announcement by which a unit tells the others that the application's cluster was replaced.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::facts::PeerRelation;

/// Key of the announcement in the unit and application databags.
pub const RESTORE_KEY: &str = "restore";

/// The announcement of a restore or a recovery. The greatest announcement wins; fields compare in declaration order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Restore {
    /// One higher than the serial of the previous restore.
    pub serial: u64,
    /// Time of the announcement in Unix seconds.
    pub at_s: u64,
    /// ID of the new cluster, as 16 hex digits.
    pub cluster_id: String,
    /// The new cluster's revision at that time.
    pub revision: u64,
    /// `None` for a restore by a charm up to 0.6. That charm archives a unit's data unless this field names its cluster.
    #[serde(rename = "rebuild", default, skip_serializing_if = "Option::is_none")]
    pub replacement: Option<Replacement>,
}

/// Who has announced a cluster, and in place of which.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Replacement {
    /// The announcing unit.
    pub unit: String,
    /// ID of the replaced cluster, as 16 hex digits.
    pub replaced_cluster_id: String,
}

impl Restore {
    /// Parses the announcement in a databag.
    pub fn of(bag: &BTreeMap<String, String>) -> Option<Self> {
        serde_json::from_str(bag.get(RESTORE_KEY)?).ok()
    }

    /// The winning announcement in the peer relation.
    pub fn newest(peer: &PeerRelation) -> Option<Self> {
        peer.units.values().chain([&peer.app, &peer.own]).filter_map(Self::of).max()
    }

    /// The winning announcement if `bag` lacks it, which means that `bag` describes a replaced cluster.
    pub fn missing_in(peer: &PeerRelation, bag: &BTreeMap<String, String>) -> Option<Self> {
        Self::newest(peer).filter(|newest| Self::of(bag).as_ref() != Some(newest))
    }

    /// Serializes the announcement for a databag.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a restore always serializes to JSON")
    }
}
