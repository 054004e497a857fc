//! Quorate's extension of the Status RPC (docs/design/formats/status.md).
//!
//! The field numbers are far above etcd's, so etcd ignores the request's fields and sends none of the
//! response's. A member adds its fields only when asked, so other clients receive exactly etcd's message.

use prost::Message;

use crate::{Method, Request};

/// A `StatusRequest` with Quorate's fields.
#[derive(Clone, PartialEq, Message)]
pub struct DetailsRequest {
    /// Asks for the [`Details`].
    #[prost(bool, tag = "1100")]
    pub wants_details: bool,
    /// Reports a successful backup. Requires the root role.
    #[prost(message, optional, tag = "1101")]
    pub backup: Option<BackupReport>,
    /// Reports whether a backup job has enough disk space. Requires the root role.
    #[prost(message, optional, tag = "1103")]
    pub backup_space: Option<BackupSpaceReport>,
}

/// The effect of free disk space on a backup job. With neither effect, it clears the previous report.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct BackupSpaceReport {
    /// The last backup did not fit.
    #[prost(bool, tag = "1")]
    pub is_stopped: bool,
    /// Old backups are deleted earlier than `--keep` says.
    #[prost(bool, tag = "2")]
    pub is_retention_shortened: bool,
    /// As [`BackupReport::interval_s`].
    #[prost(uint32, tag = "3")]
    pub interval_s: u32,
}

/// A `StatusRequest` for the member's health findings. The member commits an empty entry and has every member check its
/// disks, which takes up to about 5 s.
#[derive(Clone, PartialEq, Message)]
pub struct FindingsRequest {
    /// Must be true.
    #[prost(bool, tag = "1102")]
    pub wants_findings: bool,
}

/// The field that a [`FindingsRequest`] adds to a `StatusResponse`.
#[derive(Clone, PartialEq, Message)]
pub struct FindingsResponse {
    /// Worst first. Empty from etcd.
    #[prost(message, repeated, tag = "1101")]
    pub findings: Vec<ReportedFinding>,
}

/// One problem that a member has found.
#[derive(Clone, PartialEq, Message)]
pub struct ReportedFinding {
    /// The name of a `health::FindingKind`. Later releases may add kinds.
    #[prost(string, tag = "1")]
    pub kind: String,
    /// The ID of the member that has the problem; 0 for the whole cluster, and for the responder's own condition.
    #[prost(uint64, tag = "2")]
    pub member: u64,
    /// One line with the remedy.
    #[prost(string, tag = "3")]
    pub message: String,
}

/// The fields that Quorate appends to a `StatusResponse`.
#[derive(Clone, PartialEq, Message)]
pub struct DetailsResponse {
    /// `None` from etcd.
    #[prost(message, optional, tag = "1100")]
    pub details: Option<Details>,
}

/// What a member knows beyond etcd's status.
#[derive(Clone, PartialEq, Message)]
pub struct Details {
    /// The last backup that was reported to the cluster.
    #[prost(message, optional, tag = "1")]
    pub last_backup: Option<BackupReport>,
    /// The cluster is the target of an unfinished migration.
    #[prost(bool, tag = "2")]
    pub is_migrating: bool,
    /// The IDs of the clusters from which this one was recovered, newest last.
    #[prost(uint64, repeated, tag = "3")]
    pub parents: Vec<u64>,
    /// The SHA-256 of `--initial-cluster-token`; empty if the flag is not set or the caller lacks the root role.
    #[prost(bytes = "vec", tag = "4")]
    pub token_sha256: Vec<u8>,
    /// The member's Quorate version.
    #[prost(string, tag = "5")]
    pub version: String,
    /// The number of voters that the member wants the cluster to have; 0 if unknown.
    #[prost(uint32, tag = "6")]
    pub desired_size: u32,
    /// The cluster's identity and ancestors, as in docs/design/formats/lineage.md.
    #[prost(string, tag = "7")]
    pub lineage_json: String,
    /// The members that have a zone or a special role, as far as this member knows.
    #[prost(message, repeated, tag = "8")]
    pub placements: Vec<MemberPlacement>,
}

/// Where a member stands, and its role.
#[derive(Clone, PartialEq, Message)]
pub struct MemberPlacement {
    /// The member's ID.
    #[prost(uint64, tag = "1")]
    pub member: u64,
    /// Empty if the member has none.
    #[prost(string, tag = "2")]
    pub zone: String,
    /// The member is a learner that stays one and serves all requests.
    #[prost(bool, tag = "3")]
    pub is_replica: bool,
    /// The member is a voter of priority 0, which publishes no client URLs.
    #[prost(bool, tag = "4")]
    pub is_tiebreaker: bool,
}

/// A successful backup. It carries an age and no timestamp, so that the clocks of two machines need not agree.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct BackupReport {
    /// The ID of the cluster that was backed up.
    #[prost(uint64, tag = "1")]
    pub cluster: u64,
    /// The last revision in the backup.
    #[prost(int64, tag = "2")]
    pub revision: i64,
    /// Seconds since the backup store last held the cluster's current state.
    #[prost(uint32, tag = "3")]
    pub age_s: u32,
    /// Seconds between scheduled backups; 0 for a backup without a schedule.
    #[prost(uint32, tag = "4")]
    pub interval_s: u32,
}

/// How long a scheduled backup may be overdue: time for retries and for the upload of a full backup.
const GRACE_S: i64 = 15 * 60;

/// A backup without a schedule is presumed to be daily.
const UNSCHEDULED_LATE_AFTER_S: i64 = 26 * 3600;

/// What to tell an operator about a cluster with [`Details::is_migrating`].
pub const MIGRATION_ADVICE: &str = "this cluster is the target of an unfinished migration, so no lease expires: \
     run quoratectl migrate --finish";

impl DetailsRequest {
    /// Asks for the details and reports nothing.
    pub const ASK: Self = Self { wants_details: true, backup: None, backup_space: None };
}

impl Request for DetailsRequest {
    type Response = DetailsResponse;
    const METHOD: Method = Method::Status;
    // Repeating a report is harmless.
    const READS: bool = true;
}

impl Request for FindingsRequest {
    type Response = FindingsResponse;
    const METHOD: Method = Method::Status;
    const READS: bool = true;
}

impl BackupReport {
    /// The age in seconds from which the next backup is late.
    pub fn late_after_s(&self) -> i64 {
        late_after_s(self.interval_s)
    }

    /// Whether the next backup is overdue.
    pub fn is_late(&self) -> bool {
        i64::from(self.age_s) > self.late_after_s()
    }
}

impl BackupSpaceReport {
    /// The age in seconds from which the job counts as gone, and its report as void.
    pub fn expires_after_s(&self) -> i64 {
        late_after_s(self.interval_s)
    }
}

fn late_after_s(interval_s: u32) -> i64 {
    match i64::from(interval_s) {
        0 => UNSCHEDULED_LATE_AFTER_S,
        interval_s => interval_s + interval_s / 10 + GRACE_S,
    }
}
