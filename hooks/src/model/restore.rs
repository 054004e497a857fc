//! The announcement by which one unit replaces the cluster, and the others follow.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::facts::PeerRelation;

/// Key of the announcement in the unit and application databags.
pub const RESTORE_KEY: &str = "restore";

/// The announcement of a restore. The greatest announcement wins; fields compare in declaration order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Restore {
    /// One higher than the serial of the previous restore.
    pub serial: u64,
    /// Start time in Unix seconds.
    pub at_s: u64,
    /// ID of the new cluster, as 16 hex digits.
    pub cluster_id: String,
    /// The new cluster's first revision.
    pub revision: u64,
    /// `None` for a restore, and from earlier revisions of the charm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rebuild: Option<Rebuild>,
}

/// A recovery from quorum loss. The members of the replaced cluster may have writes that the new one lacks, so they decide
/// about their data themselves.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rebuild {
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

    /// An announcement that wins over all in the peer relation. Its revision is not known yet.
    pub(crate) fn next(peer: &PeerRelation, at_s: u64, cluster_id: String) -> Self {
        let serial = Self::newest(peer).map_or(0, |last| last.serial) + 1;
        Self { serial, at_s, cluster_id, revision: 0, rebuild: None }
    }

    /// Serializes the announcement for a databag.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a restore always serializes to JSON")
    }
}

/// A restore by this unit that Juju may not have committed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreAttempt {
    /// The announcement of the restore.
    pub restore: Restore,
    /// Where the previous data is archived.
    pub archive: PathBuf,
}
