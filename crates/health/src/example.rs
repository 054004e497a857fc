//! Facts for each kind of finding, with which a front end tests that it shows them all.

use crate::{
    BackupShortage, ClusterSize, Facts, FindingKind, Impairment, LargeIndex, LimitCounts,
    MissingBackup, OpenPorts, Progress, Quorum, QuotaUsage, Validity,
};

impl<M> Facts<M> {
    /// Facts that give exactly one finding, of this `kind`, about `member` if the kind has one.
    pub fn example(kind: FindingKind, member: M) -> Self {
        let mut facts = Self::default();
        let remedy = || "stop the copy".to_owned();
        match kind {
            FindingKind::NoQuorum => facts.quorum = Quorum::Lost,
            FindingKind::NoLeader => facts.quorum = Quorum::Leaderless,
            FindingKind::WritesStalled => facts.quorum = Quorum::Stalled,
            FindingKind::DifferentClusters => facts.cluster_ids = vec![1, 2],
            FindingKind::ClusterCorrupt => facts.corrupt.push(None),
            FindingKind::Corrupt => facts.corrupt.push(Some(member)),
            FindingKind::NoSpace => facts.no_space.push(member),
            FindingKind::UnreachableVoter => facts.unreachable_voters.push(member),
            FindingKind::LogStalled
            | FindingKind::DatabaseStalled
            | FindingKind::DiskFull
            | FindingKind::Lagging
            | FindingKind::Shedding
            | FindingKind::UnknownImpairment => {
                let impairment = Impairment::of(kind).expect("these kinds are impairments");
                facts.impaired_voters.push((member, impairment));
            }
            FindingKind::LocalCondition => facts.local_conditions.push(remedy()),
            FindingKind::WrongSize => facts.size = Some(ClusterSize { voters: 3, desired: 5 }),
            FindingKind::UnreachableLearner => facts.unreachable_learners.push(member),
            FindingKind::ImpairedLearner => {
                facts.impaired_learners.push((member, Impairment::DiskFull));
            }
            FindingKind::RemoteCondition => facts.remote_conditions.push((member, remedy())),
            FindingKind::QuotaLow => {
                facts.quotas.push((member, QuotaUsage { in_use_bytes: 90, quota_bytes: 100 }));
            }
            FindingKind::HistoryShortened => facts.is_history_shortened = true,
            FindingKind::BackupsStopped => {
                facts.backup_shortages.push((member, BackupShortage::Stopped));
            }
            FindingKind::BackupRetention => {
                facts.backup_shortages.push((member, BackupShortage::RetentionShortened));
            }
            FindingKind::MemoryLow => {
                let index = LargeIndex { index_bytes: 70 << 20, limit_bytes: 192 << 20 };
                facts.large_indexes.push((member, index));
            }
            FindingKind::Certificate => {
                facts.certificates.push((member, Validity { not_before_s: None, not_after_s: 0 }));
            }
            FindingKind::Limit => facts.limits.push((member, LimitCounts { exceeded: 1, near: 2 })),
            FindingKind::CriticalZone => {
                facts.voter_zones = ["east", "east", "west"].map(|it| Some(it.to_owned())).into();
            }
            FindingKind::NoJoinProof => facts.without_join_proof.push(member),
            FindingKind::OpenPort => {
                facts.open_ports.push((member, OpenPorts { client: true, peer: true }))
            }
            FindingKind::NoBackup => facts.missing_backup = Some(MissingBackup::Never),
            FindingKind::Promotable => {
                facts.progress.push((member, Progress { entries_behind: 0, is_learner: true }));
            }
        }
        facts
    }
}
