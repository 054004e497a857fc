//! The output of `quoratectl backup`, and the other output that the charm, `quorate boot` and `quoratectl cluster` read.

use serde::{Deserialize, Serialize};

/// The variable that describes the cluster to `backup choose`, in JSON. Not a flag, because the value holds the cluster
/// token.
pub const OWNER_VARIABLE: &str = "QUORATE_BACKUP_OWNER";

/// One backup in the store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    /// The backup's name in the store.
    pub id: String,
    /// `full` or `incremental`.
    pub kind: String,
    /// ID of the backed-up cluster, in hex without leading zeros.
    pub cluster_id: String,
    /// Number of the backup's timeline. Each new cluster, and so each restore, starts a new timeline.
    pub line: u64,
    /// The last revision in the backup.
    pub revision: u64,
    /// Creation time, RFC 3339.
    pub time: String,
    /// Size of the backup.
    pub bytes: u64,
    /// Whether the backup is compressed.
    #[serde(default)]
    pub compressed: bool,
    /// Whether restoring the backup needs a private key.
    #[serde(default)]
    pub encrypted: bool,
    /// The identity and ancestors of the backed-up cluster. Only `backup list` reports them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lineage: Option<lineage::Ancestry>,
    /// What the command that created or restored the backup has left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// An entry of `backup list` or `backup verify`.
#[derive(Debug, Serialize)]
pub struct CheckedBackup {
    /// The backup.
    #[serde(flatten)]
    pub backup: Backup,
    /// What `backup verify` has found.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
}

/// The output of `backup restore`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Restored {
    /// The backup that was restored, with the restored revision in place of its own.
    #[serde(flatten)]
    pub backup: Backup,
    /// The revision at which the new cluster starts.
    #[serde(default)]
    pub restored_revision: i64,
    /// ID of the new cluster, in hex without leading zeros.
    #[serde(default)]
    pub restored_cluster_id: String,
    /// The index of the v2 store, if it was ever written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub v2_index: Option<u64>,
    /// The leases that got a default TTL, in hex.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_leases: Vec<String>,
    /// Present if an older backup was restored in place of a damaged one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<Loss>,
}

/// The output of `backup export`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Exported {
    /// The backup that was exported, with the exported revision in place of its own.
    #[serde(flatten)]
    pub backup: Backup,
    /// The leases that got a default TTL, in hex.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_leases: Vec<String>,
    /// Present if an older backup was exported in place of a damaged one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<Loss>,
}

/// The changes that only a damaged backup has.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Loss {
    /// The last revision of the backup that was used.
    pub after_revision: i64,
    /// The last revision of the backup that was wanted.
    pub to_revision: i64,
    /// Creation time of the backup that was used, RFC 3339.
    pub after_time: String,
    /// Creation time of the backup that was wanted, RFC 3339.
    pub to_time: String,
}

/// The output of `backup restore --into-cluster`.
#[derive(Debug, Serialize)]
pub struct RestoredKeys {
    /// The backup that was read, with the restored revision in place of its own.
    #[serde(flatten)]
    pub backup: Backup,
    /// ID of the cluster that was compared with the backup, in hex without leading zeros.
    pub target_cluster_id: String,
    /// Whether the command only made the plan.
    pub dry_run: bool,
    /// The differences between the backup and the cluster.
    pub plan: KeyPlan,
    /// The number of keys whose writes were confirmed.
    pub written: u64,
    /// The planned keys that were left out.
    pub not_written: UnwrittenKeys,
    /// Present if an older backup was read in place of a damaged one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost: Option<Loss>,
}

/// How the keys of a backup differ from those of a running cluster.
#[derive(Debug, Serialize)]
pub struct KeyPlan {
    /// The cluster does not have these keys.
    pub missing: CountedKeys,
    /// The cluster has other content for these keys.
    pub changed: CountedKeys,
    /// The cluster no longer has the leases of these keys.
    pub lease_expired: CountedKeys,
    /// The number of keys that are equal in both.
    pub same: u64,
    /// The number of keys that the backup does not have.
    pub only_in_cluster: u64,
    /// The number of planned writes.
    pub to_write: u64,
    /// The number of planned writes whose keys had a lease that has expired.
    pub to_write_with_expired_lease: u64,
}

/// The planned keys that were not written, by cause.
#[derive(Debug, Serialize)]
pub struct UnwrittenKeys {
    /// A client changed these keys after the plan was made.
    pub changed: CountedKeys,
    /// The leases of these keys expired after the plan was made.
    pub lease_expired: CountedKeys,
    /// The cluster refused these keys because of their size.
    pub too_large: CountedKeys,
}

/// A count of keys, with the first few of them.
#[derive(Debug, Serialize)]
pub struct CountedKeys {
    /// The number of all keys.
    pub count: u64,
    /// At most `--list-limit` keys, in Base64 as in the JSON of `get`.
    pub keys: Vec<String>,
}

/// The part of an entry of `backup list`, or of the output of `backup restore`, that `quorate boot` reads.
#[derive(Debug, Deserialize)]
pub struct ListedBackup {
    /// Number of the backup's timeline.
    pub line: u64,
    /// ID of the backed-up cluster, in hex without leading zeros.
    pub cluster_id: String,
    /// The last revision in the backup.
    pub revision: i64,
    /// The index of the v2 store. Only in the output of `backup restore`.
    pub v2_index: Option<u64>,
}

/// The output of `backup choose`: `line` and `cluster_id`, or `doubt`, or no field for an empty store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineChoice {
    /// ID of the timeline's cluster, in hex without leading zeros.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// Number of the timeline to restore.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
    /// Why no timeline can be chosen automatically.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
}

/// The part of the output of `snapshot status` that programs read. The format is etcdutl's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotStatus {
    /// The last revision in the snapshot.
    pub revision: u64,
}

/// The last line of `snapshot restore` with `QUORATECTL_ERROR_FORMAT=json`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestoreWarnings {
    /// What the restore has left out.
    pub warnings: Vec<String>,
    /// Only if the WAL of an etcd data directory was restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub etcd_log: Option<EtcdLogEnd>,
}

/// The end of an etcd member's WAL. The member with the highest term, then index, has every acknowledged write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdLogEnd {
    /// The size of etcd's cluster.
    pub members: usize,
    /// The term of the last entry.
    pub term: u64,
    /// The index of the last entry.
    pub index: u64,
}

/// The last line of a failed command with `QUORATECTL_ERROR_FORMAT=json`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureReport {
    /// Why the command failed.
    pub error: ReportedFailure,
}

/// An error, split so that a caller can add a remedy in the caller's own terms.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedFailure {
    /// The message without the remedy, unless the kind is [`FailureKind::Other`].
    pub cause: String,
    /// Decides the remedy.
    pub kind: FailureKind,
    /// The whole message, whose remedy may name flags of `quoratectl`.
    pub message: String,
}

/// The classes of errors that have a remedy of their own.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FailureKind {
    /// The member has rejected the user or its permissions.
    Denied,
    /// The backup store cannot be read or written.
    Store,
    /// The backup store's credentials are missing.
    Credentials,
    /// An encryption key is missing or does not match.
    Key,
    /// Any other error, or a kind that only a later release knows.
    #[default]
    #[serde(other)]
    Other,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeline_choice_omits_absent_fields() {
        for text in ["{}", r#"{"cluster_id":"1f","line":2}"#, r#"{"doubt":"why"}"#] {
            let choice: TimelineChoice = serde_json::from_str(text).unwrap();
            assert_eq!(serde_json::to_string(&choice).unwrap(), text);
        }
    }
}
