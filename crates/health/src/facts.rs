//! What a front end has observed, and the thresholds that apply to single observations.

use crate::{BackupShortage, Impairment, LargeIndex, LimitCounts, MissingBackup, OpenPorts};

/// How many raft entries a member may lag. etcd rejects writes when its applied index is this far behind its commit
/// index.
const ENTRIES_BEHIND_MAX: u64 = 5_000;

/// Leaves time to delete and compact before writes are refused. etcd's alert begins at 95%.
const QUOTA_LOW_PERCENT: u64 = 80;

/// How long before its expiry a certificate is reported. The exit code of `quoratectl status` depends on it.
const EXPIRY_WARNING_S: i64 = 30 * 24 * 3600;

/// A short-lived certificate is reported only in the last tenth of its validity, when its renewal is overdue.
const EXPIRY_WARNING_DIVISOR: i64 = 10;

/// The observed state of a cluster. A front end leaves empty what it cannot observe.
///
/// `M` identifies a member in whatever way the front end needs for its texts. Findings return it unchanged.
#[derive(Clone, Debug)]
pub struct Facts<M> {
    /// Whether the cluster can commit.
    pub quorum: Quorum,
    /// The cluster IDs that members and endpoints have reported, with repetitions.
    pub cluster_ids: Vec<u64>,
    /// `None` if no desired size is known.
    pub size: Option<ClusterSize>,
    /// Voters that are known to be unreachable.
    pub unreachable_voters: Vec<M>,
    /// Learners that are known to be unreachable.
    pub unreachable_learners: Vec<M>,
    /// The learners that are read replicas, and so await no promotion.
    pub replicas: Vec<M>,
    /// The zone of each voter; `None` where it is unknown.
    pub voter_zones: Vec<Option<String>>,
    /// Members with the alarm CORRUPT; `None` for the alarm of member 0, which is about the whole cluster.
    pub corrupt: Vec<Option<M>>,
    /// Members with the alarm NOSPACE.
    pub no_space: Vec<M>,
    /// The quota usage of each member that reported it.
    pub quotas: Vec<(M, QuotaUsage)>,
    /// A member has compacted, to stay below its quota, revisions that the retention still covers.
    pub is_history_shortened: bool,
    /// The observing member's own conditions, one line each: waits for an operator, large snapshot transfers.
    pub local_conditions: Vec<String>,
    /// The lines in which other members have asked for an operator.
    pub remote_conditions: Vec<(M, String)>,
    /// The shortages of disk space that backup jobs have reported, each with the member that got the report.
    pub backup_shortages: Vec<(M, BackupShortage)>,
    /// The members whose key index exceeds its share of their memory.
    pub large_indexes: Vec<(M, LargeIndex)>,
    /// The impairments of voters. A voter may have several.
    pub impaired_voters: Vec<(M, Impairment)>,
    /// The impairments of learners.
    pub impaired_learners: Vec<(M, Impairment)>,
    /// The replication progress of reachable members.
    pub progress: Vec<(M, Progress)>,
    /// For each member with TLS, the certificate that expires first.
    pub certificates: Vec<(M, Validity)>,
    /// For each member that reported them, the limits that need attention.
    pub limits: Vec<(M, LimitCounts)>,
    /// Self-healing members that have nothing to prove that they may join again.
    pub without_join_proof: Vec<M>,
    /// For each member that reported them, the ports that ask for no credentials.
    pub open_ports: Vec<(M, OpenPorts)>,
    /// Set if the cluster is known to have no recent backup.
    pub missing_backup: Option<MissingBackup>,
    /// Seconds since the Unix epoch. Used only for `certificates`.
    pub now_s: i64,
}

/// Whether the cluster can commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quorum {
    /// There is a leader with a quorum.
    Available,
    /// A quorum of voters responds to the observer, but none of them knows a leader.
    Leaderless,
    /// A quorum of voters responds, but writes do not commit. Reads may still work.
    Stalled,
    /// Too few voters respond, or the observing member knows no leader.
    Lost,
}

/// The number of voters in relation to the desired size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterSize {
    /// The voters in the member list, reachable or not.
    pub voters: usize,
    /// `--cluster-size`, or the platform's size.
    pub desired: usize,
}

/// A member's database size in relation to its quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaUsage {
    /// Bytes that count towards the quota.
    pub in_use_bytes: u64,
    /// 0 for no quota.
    pub quota_bytes: u64,
}

/// How far a member has applied the raft log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Entries that the most advanced member has applied and this member has not.
    pub entries_behind: u64,
    /// A learner that has caught up can be promoted.
    pub is_learner: bool,
}

/// A certificate's validity period, in seconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    /// `None` if unknown: members report only the expiry.
    pub not_before_s: Option<i64>,
    /// The expiry.
    pub not_after_s: i64,
}

/// Why a certificate needs a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expiry {
    /// Clients and peers reject the certificate.
    Expired,
    /// The certificate should have been renewed by now.
    Soon {
        /// Seconds until the expiry; positive.
        left_s: i64,
    },
}

/// A cluster with a quorum and nothing else observed.
impl<M> Default for Facts<M> {
    fn default() -> Self {
        Self {
            quorum: Quorum::Available,
            cluster_ids: Vec::new(),
            size: None,
            unreachable_voters: Vec::new(),
            unreachable_learners: Vec::new(),
            replicas: Vec::new(),
            voter_zones: Vec::new(),
            corrupt: Vec::new(),
            no_space: Vec::new(),
            quotas: Vec::new(),
            is_history_shortened: false,
            local_conditions: Vec::new(),
            remote_conditions: Vec::new(),
            backup_shortages: Vec::new(),
            large_indexes: Vec::new(),
            impaired_voters: Vec::new(),
            impaired_learners: Vec::new(),
            progress: Vec::new(),
            certificates: Vec::new(),
            limits: Vec::new(),
            without_join_proof: Vec::new(),
            open_ports: Vec::new(),
            missing_backup: None,
            now_s: 0,
        }
    }
}

impl QuotaUsage {
    /// Whether at least 80% of the quota is in use. Also true if the quota is exceeded.
    pub fn is_low(self) -> bool {
        self.percent() >= QUOTA_LOW_PERCENT
    }

    /// Whether writes are refused, even before the alarm NOSPACE is raised.
    pub fn is_exceeded(self) -> bool {
        self.percent() >= 100
    }

    /// The share of the quota in use, rounded down; 0 without a quota.
    pub fn percent(self) -> u64 {
        let percent = (u128::from(self.in_use_bytes) * 100).checked_div(self.quota_bytes.into());
        u64::try_from(percent.unwrap_or(0)).unwrap_or(u64::MAX)
    }
}

impl Progress {
    /// Whether the member is too many entries behind. This also covers etcd, which reports no [`Impairment`].
    pub fn is_lagging(self) -> bool {
        self.entries_behind > ENTRIES_BEHIND_MAX
    }
}

impl Validity {
    /// `None` until the last 30 days of the validity period, or its last tenth if that is shorter.
    pub fn warning(self, now_s: i64) -> Option<Expiry> {
        let left_s = self.not_after_s.saturating_sub(now_s);
        if left_s <= 0 {
            return Some(Expiry::Expired);
        }
        let period_s =
            self.not_before_s.map_or(i64::MAX, |start| self.not_after_s.saturating_sub(start));
        let warning_s = EXPIRY_WARNING_S.min(period_s / EXPIRY_WARNING_DIVISOR);
        (left_s < warning_s).then_some(Expiry::Soon { left_s })
    }
}
