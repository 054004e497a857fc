//! The request and the responses of `POST /v1/restore`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Asks for the plan of a restore, or carries it out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoreRequest {
    /// The snapshot, as an absolute path that the member can read.
    pub file: PathBuf,
    /// Accept a file without a checksum.
    #[serde(default)]
    pub skip_hash_check: bool,
    /// The least number of revisions to skip; 0 keeps the snapshot's revision and history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bump_revision: Option<i64>,
    /// [`RestorePlan::confirmation`]. Without it, nothing changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirm: Option<String>,
}

/// What a restore would do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestorePlan {
    /// The plan in words, without the command that confirms it.
    pub advice: String,
    /// The cluster that is replaced, as 16 hex digits; `None` if this member knows of none.
    pub cluster_id: Option<String>,
    /// The verified file.
    pub source: RestoreSource,
    /// The member's quota in bytes; 0 for none.
    pub quota_bytes: u64,
    /// Whether the restored cluster accepts writes.
    pub fits_quota: bool,
    /// The other members that respond, and will stop and rejoin.
    pub reached: Vec<String>,
    /// The other members that do not respond. If they return with newer writes, an operator must choose a side.
    pub unreached: Vec<String>,
    /// What the file lacks, such as v2 data.
    pub warnings: Vec<String>,
    /// Carries the plan out. It names the present cluster and the source, and expires.
    pub confirmation: String,
}

/// The data in a snapshot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestoreSource {
    /// The cluster that the snapshot was taken from, as 16 hex digits; `None` if the file does not say, as etcd's.
    pub cluster_id: Option<String>,
    /// Whose data that is.
    pub owner: SourceOwner,
    /// The snapshot's revision.
    pub revision: u64,
    /// The size of the restored database.
    pub bytes: u64,
    /// When the file was last written, in Unix seconds. A snapshot does not record its time.
    pub written_s: Option<u64>,
}

/// How the cluster of a snapshot relates to the present one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SourceOwner {
    /// This cluster, or one from which it was restored or recovered.
    ThisCluster,
    /// A cluster that has its own history since a common origin, such as a restored copy.
    RelatedCluster,
    /// No record connects the two.
    AnotherCluster,
    /// The file or the member has no lineage.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A finished restore. The member restarts after this response.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Restored {
    /// The ID of the new cluster, as 16 hex digits.
    pub cluster_id: String,
    /// The ID of the cluster that it replaces, if this member knew of one.
    pub replaced_cluster_id: Option<String>,
    /// The snapshot's revision.
    pub last_revision: u64,
    /// The revision with which the new cluster begins.
    pub revision: u64,
    /// The directory with this member's previous data, if it had any.
    pub archive: Option<PathBuf>,
    /// As [`RestorePlan::warnings`].
    pub warnings: Vec<String>,
}
