//! The kinds of findings. Their names are an interface: JSON, the Status RPC, a metric label and the alerts use them.

use crate::Verdict;

/// Generates the enum with its list and names, so that a new kind cannot be missing from either.
macro_rules! kinds {
    ($($kind:ident = $name:literal, $verdict:ident;)*) => {
        /// A [`Finding`](crate::Finding) without its members and numbers.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum FindingKind {
            $(#[doc = concat!("`", $name, "`")] $kind,)*
        }

        impl FindingKind {
            /// Every kind, worst first. Each front end has a test that goes through this list.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// The kind's name.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }

            /// The verdict for a cluster whose worst finding is of this kind.
            pub fn verdict(self) -> Verdict {
                match self {
                    $(Self::$kind => Verdict::$verdict,)*
                }
            }
        }
    };
}

kinds! {
    NoQuorum = "no_quorum", Down;
    NoLeader = "no_leader", Down;
    WritesStalled = "writes_stalled", Down;
    DifferentClusters = "different_clusters", Degraded;
    ClusterCorrupt = "cluster_corrupt", Degraded;
    Corrupt = "corrupt", Degraded;
    NoSpace = "no_space", Degraded;
    UnreachableVoter = "unreachable_voter", Degraded;
    LogStalled = "log_stalled", Degraded;
    DatabaseStalled = "database_stalled", Degraded;
    DiskFull = "disk_full", Degraded;
    Lagging = "lagging", Degraded;
    Shedding = "shedding", Degraded;
    UnknownImpairment = "unknown_impairment", Degraded;
    LocalCondition = "local_condition", Degraded;
    WrongSize = "wrong_size", Healthy;
    UnreachableLearner = "unreachable_learner", Healthy;
    ImpairedLearner = "impaired_learner", Healthy;
    RemoteCondition = "remote_condition", Healthy;
    QuotaLow = "quota_low", Healthy;
    HistoryShortened = "history_shortened", Healthy;
    BackupsStopped = "backups_stopped", Healthy;
    BackupRetention = "backup_retention", Healthy;
    MemoryLow = "memory_low", Healthy;
    Certificate = "certificate", Healthy;
    Limit = "limit", Healthy;
    CriticalZone = "critical_zone", Healthy;
    Promotable = "promotable", Healthy;
    NoJoinProof = "no_join_proof", Healthy;
    OpenPort = "open_port", Healthy;
    NoBackup = "no_backup", Healthy;
}

impl FindingKind {
    /// The kind with this name; `None` for a kind of a newer release.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.as_str() == name)
    }
}

impl FindingKind {
    /// Whether a finding of this kind may be what the operator intends, so that no check fails for it.
    pub fn is_only_a_note(kind: &str) -> bool {
        [Self::Limit, Self::CriticalZone].iter().any(|known| known.as_str() == kind)
    }
}
