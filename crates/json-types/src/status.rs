//! The response of `GET /v1/status`.

mod stop;

use std::fmt;
use std::path::PathBuf;

use health::{Impairment, QuotaUsage, StopVerdict, Verdict};
use serde::{Deserialize, Serialize};

/// The agent's report on itself and its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// Name of the member.
    pub name: String,
    /// The agent's Quorate version.
    pub version: String,
    /// The etcd version that the agent is compatible with.
    pub etcd_version: String,
    /// Start time of the process in Unix seconds.
    pub began_s: u64,
    /// Lifecycle state of the member.
    pub state: State,
    /// One line that explains why the member is still in `state`; may be empty.
    pub reason: String,
    /// Cluster ID as 16 hex digits; `None` before the member has joined a cluster.
    pub cluster_id: Option<String>,
    /// The cluster's IDs before recovery from quorum loss.
    pub recovered_from: Vec<String>,
    /// The cluster's identity and ancestors; `None` before the member has joined.
    pub lineage: Option<lineage::Ancestry>,
    /// What the running member has of its cluster's history, for a comparison with another cluster.
    pub history: Option<lineage::History>,
    /// Member ID as 16 hex digits; `None` before the member has joined.
    pub member_id: Option<String>,
    /// The raft leader, if known.
    pub leader: Option<String>,
    /// True for the raft leader.
    pub is_leader: bool,
    /// True for a learner, which does not vote.
    pub is_learner: bool,
    /// True for a learner that stays one and serves all requests.
    pub is_replica: bool,
    /// True when the member serves requests that need a quorum. False for an impaired member.
    pub is_ready: bool,
    /// The current raft term.
    pub term: u64,
    /// Revision of the store.
    pub revision: u64,
    /// Index of the last applied raft entry.
    pub applied_index: u64,
    /// Index of the last raft entry that is known to be committed.
    pub committed_index: u64,
    /// The member list as this member knows it.
    pub members: Vec<Member>,
    /// Whether this member may stop now; `None` from release 0.6. Read it through [`Self::stop_verdict`].
    #[serde(deserialize_with = "stop::known_verdict")]
    pub stop: Option<StopVerdict<String>>,
    /// The membership operation in progress.
    pub operation: Option<OperationStatus>,
    /// The removed members.
    pub tombstones: Vec<TombstoneStatus>,
    /// Active alarms.
    pub alarms: Vec<Alarm>,
    /// The health verdict; `None` unless the state is [`State::Member`].
    pub health: Option<Verdict>,
    /// One line for each problem behind the verdict.
    pub advice: Vec<String>,
    /// All findings, including warnings.
    pub findings: Vec<ReportedFinding>,
    /// The conditions of this process that need an operator.
    pub waits: Vec<WaitStatus>,
    /// Bytes that count towards the quota.
    pub in_use_bytes: u64,
    /// Quota in bytes, above which writes are rejected; 0 if disabled or not known yet.
    pub quota_bytes: u64,
    /// While the quota is exceeded, the prefixes that take the most space.
    pub largest_prefixes: Vec<PrefixSize>,
    /// The directories with this member's archived data.
    pub archives: Vec<PathBuf>,
    /// The snapshots that this member is sending or receiving.
    pub snapshots: Vec<SnapshotTransfer>,
    /// The certificates and CA bundles in use.
    pub certificates: Vec<CertificateStatus>,
    /// When the agent last read its TLS files, in Unix milliseconds; `None` without TLS. Their contents at that
    /// time are either in use or listed in `certificate_problems`.
    pub certificates_read_ms: Option<u64>,
    /// Errors in replaced TLS files. The agent keeps using the previous contents.
    pub certificate_problems: Vec<String>,
    /// `None` until a backup job has reported a backup.
    pub last_backup: Option<LastBackup>,
    /// True while a migration into this cluster is in progress.
    pub is_migrating: bool,
    /// One line while the members run different Quorate versions.
    pub version_notice: Option<String>,
    /// The number of voters that the cluster should have, if one is set.
    pub desired_size: Option<usize>,
    /// One line while the number of voters differs from `desired_size`.
    pub size_notice: Option<String>,
}

impl Status {
    /// See [`Member::is_plain_learner`].
    pub fn is_plain_learner(&self) -> bool {
        self.is_learner && !self.is_replica
    }

    /// Whether the member's cluster has this ID, or had it before a recovery.
    pub fn continues(&self, cluster_id: &str) -> bool {
        self.cluster_id.iter().chain(&self.recovered_from).any(|id| id == cluster_id)
    }

    /// The database's size in relation to its quota.
    pub fn quota_usage(&self) -> QuotaUsage {
        QuotaUsage { in_use_bytes: self.in_use_bytes, quota_bytes: self.quota_bytes }
    }

    /// The version published to clients.
    pub fn workload_version(&self) -> &str {
        &self.etcd_version
    }

    /// The release and its etcd compatibility level: `0.7.0 etcd 3.7`. Juju shows 15 characters.
    pub fn shown_version(&self) -> String {
        let version = &self.version;
        let mut level = self.etcd_version.split('.');
        match (level.next().filter(|major| !major.is_empty()), level.next()) {
            (Some(major), Some(minor)) => format!("{version} etcd {major}.{minor}"),
            _ => version.clone(),
        }
    }

    /// Each member's Quorate version: `etcd-0=0.7.0, etcd-1=0.6.0, etcd-2=unknown`.
    pub fn member_versions(&self) -> String {
        let entry = |member: &Member| {
            let name = if member.name.is_empty() { &member.id } else { &member.name };
            format!("{name}={}", member.version.as_deref().unwrap_or("unknown"))
        };
        self.members.iter().map(entry).collect::<Vec<_>>().join(", ")
    }
}

/// Lifecycle state of an agent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    /// Sending join requests.
    Joining,
    /// Has a member ID but does not serve yet.
    Starting,
    /// Serving as a member.
    Member,
    /// About to leave.
    Leaving,
    /// Has left the cluster at its own request.
    Left,
    /// Cannot start.
    Refused,
    /// A state that only a newer agent knows.
    #[default]
    #[serde(other)]
    Unknown,
}

impl State {
    /// The state's name in JSON and in the charm's databag.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Joining => "joining",
            Self::Starting => "starting",
            Self::Member => "member",
            Self::Leaving => "leaving",
            Self::Left => "left",
            Self::Refused => "refused",
            Self::Unknown => "unknown",
        }
    }
}

/// A member of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Member {
    /// Member ID as 16 hex digits.
    pub id: String,
    /// Empty until the member has started.
    pub name: String,
    /// URLs at which other members reach this member.
    pub peer_urls: Vec<String>,
    /// URLs at which clients reach this member.
    pub client_urls: Vec<String>,
    /// True for a learner, which does not vote.
    pub is_learner: bool,
    /// True for a learner that stays one and serves all requests.
    pub is_replica: bool,
    /// `None` if the member has none, or has not responded since the reporting member started.
    pub zone: Option<String>,
    /// 0 for a tiebreaker; `None` if the member has not responded since the reporting member started.
    pub leader_priority: Option<u8>,
    /// True for the raft leader.
    pub is_leader: bool,
    /// `None` when the reporting member does not know.
    pub is_alive: Option<bool>,
    /// The Quorate version, escaped by the agent; `None` when the reporting member does not know.
    pub version: Option<String>,
    /// Why the cluster cannot rely on the member although it responds.
    pub impairments: Vec<Impairment>,
    /// Whether the cluster can spare the member's vote permanently; `None` from release 0.6. Read it through
    /// [`Status::removal_verdict`].
    #[serde(deserialize_with = "stop::known_verdict")]
    pub removal: Option<StopVerdict<String>>,
}

impl Member {
    /// Whether the member is a learner that does not serve all requests, as while it joins.
    pub fn is_plain_learner(&self) -> bool {
        self.is_learner && !self.is_replica
    }

    /// Whether the member has priority 0, and so publishes no client URLs. It may be a replica that waits for a vote.
    pub fn is_tiebreaker(&self) -> bool {
        self.leader_priority == Some(0)
    }

    /// The member's role, as tables show it.
    pub fn role(&self) -> &'static str {
        if self.is_replica {
            "replica"
        } else if self.is_learner {
            "learner"
        } else if self.is_leader {
            "leader"
        } else if self.is_tiebreaker() {
            "tiebreaker"
        } else {
            "follower"
        }
    }
}

/// A problem that the agent has found.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReportedFinding {
    /// The name of a [`health::FindingKind`], which may be of a newer release.
    pub kind: String,
    /// ID of the member concerned, if the finding is about one member.
    pub member: Option<String>,
    /// One line with the remedy.
    pub message: String,
}

/// An active alarm.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Alarm {
    /// ID of the member that raised the alarm.
    pub member: String,
    /// `NOSPACE` or `CORRUPT`.
    pub alarm: String,
}

/// A key prefix and the space that it takes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PrefixSize {
    /// Escaped by the agent.
    pub prefix: String,
    /// True for a directory of the v2 API.
    pub is_v2: bool,
    /// Bytes that count towards the quota.
    pub bytes: u64,
}

impl fmt::Display for PrefixSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let api = if self.is_v2 { "v2, " } else { "" };
        write!(f, "{} ({api}{} bytes)", self.prefix, self.bytes)
    }
}

/// The newest backup of the whole cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LastBackup {
    /// The last revision in the backup.
    pub revision: i64,
    /// Seconds since the backup.
    pub age_s: u32,
    /// Seconds between scheduled backups; 0 without a schedule.
    pub interval_s: u32,
}

/// A condition that needs an operator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WaitStatus {
    /// The name of the condition, for programs.
    pub kind: String,
    /// One line with the remedy.
    pub message: String,
}

impl WaitStatus {
    /// How every member on either side of a conflict between two clusters begins its message.
    pub const CONFLICT: &str = "histories have diverged";

    /// Whether the member waits for an operator's choice between two clusters.
    pub fn is_conflict(&self) -> bool {
        self.kind == "diverged"
    }
}

/// A certificate or CA bundle in use.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CertificateStatus {
    /// The connections that use the file.
    pub used_by: String,
    /// The file's purpose on those connections.
    pub used_as: String,
    /// The configured path.
    pub file: PathBuf,
    /// The expiry in Unix seconds.
    pub not_after_s: i64,
    /// Whether the expiry is near or has passed.
    pub standing: String,
    /// The contents, for a CA bundle only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trusted: Option<Vec<TrustedStatus>>,
}

/// One certificate of a CA bundle.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TrustedStatus {
    /// The fingerprint.
    pub sha256: String,
    /// The subject name.
    pub subject: String,
    /// The expiry in Unix seconds.
    pub not_after_s: i64,
    /// Whether the certificate may sign other certificates.
    pub is_ca: bool,
}

/// A membership operation in progress.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OperationStatus {
    /// What the operation does to the member.
    pub kind: String,
    /// Member ID as 16 hex digits.
    pub member: String,
    /// Name of that member.
    pub name: String,
    /// The step that the operation has reached.
    pub phase: String,
    /// The start in Unix seconds.
    pub started_s: u64,
    /// The deadline in Unix seconds.
    pub deadline_s: u64,
}

/// A removed member.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TombstoneStatus {
    /// Member ID as 16 hex digits.
    pub id: String,
    /// Empty if the member has never started.
    pub name: String,
    /// Why the member was removed, such as `scale-in`.
    pub reason: String,
}

/// A raft snapshot that is being sent or received.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SnapshotTransfer {
    /// Name of the other member.
    pub peer: String,
    /// `to` or `from` the other member.
    pub direction: String,
    /// The snapshot's raft index.
    pub index: u64,
    /// Bytes transferred so far.
    pub bytes: u64,
    /// The estimated size, if known.
    pub bytes_expected: Option<u64>,
    /// The transfer is complete, and the receiver installs the snapshot.
    pub is_installing: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_values_from_a_newer_agent_are_tolerated() {
        let json = r#"{"name":"a","state":"dreaming","news":1,"cluster_id":null,"members":[{"id":"1","is_alive":null}]}"#;
        let status: Status = serde_json::from_str(json).unwrap();
        assert_eq!(status.state, State::Unknown);
        assert_eq!(status.members[0].is_alive, None);
    }

    #[test]
    fn versions_are_shown_with_the_etcd_level_and_by_member() {
        let json = r#"{"version":"0.7.0","etcd_version":"3.7.1","members":[{"id":"1","name":"a","version":"0.6.0"},{"id":"2"}]}"#;
        let status: Status = serde_json::from_str(json).unwrap();
        assert_eq!(status.shown_version(), "0.7.0 etcd 3.7");
        assert_eq!(status.member_versions(), "a=0.6.0, 2=unknown");
    }

    #[test]
    fn recovered_cluster_is_recognized_by_its_previous_id() {
        let json = r#"{"cluster_id":"0b","recovered_from":["09","0a"]}"#;
        let status: Status = serde_json::from_str(json).unwrap();
        assert_eq!(["0a", "0b", "0c"].map(|id| status.continues(id)), [true, true, false]);
        assert!(!Status::default().continues("0a"));
    }
}
