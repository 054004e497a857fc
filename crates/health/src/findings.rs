//! Derives findings from facts, and the verdict from findings.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    BackupShortage, ClusterSize, CriticalZone, Expiry, Facts, FindingKind, Impairment, LargeIndex,
    LimitCounts, MissingBackup, OpenPorts, Quorum, QuotaUsage,
};

/// A problem that an operator should know of. The variants are ordered worst first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding<M> {
    /// Writes and linearizable reads fail. Holds the unreachable voters, which may be none during an election.
    NoQuorum(Vec<M>),
    /// Enough voters run, but they have not elected a leader.
    NoLeader,
    /// A quorum of voters responds, but writes do not commit. No member is lost, so a recovery is never the remedy.
    WritesStalled,
    /// Members or endpoints belong to separate clusters. Holds the distinct cluster IDs in ascending order.
    DifferentClusters(Vec<u64>),
    /// The members' data differs and no majority agrees, so every member rejects requests.
    ClusterCorrupt,
    /// The data of these members differs from that of the others. After a fork it is the only copy of some writes.
    Corrupt(Vec<M>),
    /// Writes are refused, because the alarm NOSPACE is active or a quota is exceeded.
    NoSpace {
        /// The members with the alarm; empty if no write has raised it yet.
        alarms: Vec<M>,
        /// The members that are near or above their quota. [`Finding::QuotaLow`] does not repeat them.
        quotas: Vec<(M, QuotaUsage)>,
    },
    /// These voters are unreachable. Also follows a [`Finding::NoQuorum`] that holds any.
    UnreachableVoters(Vec<M>),
    /// The voter responds, but the cluster cannot count on it if another voter stops.
    ImpairedVoter(M, Impairment),
    /// A line of [`Facts::local_conditions`].
    LocalCondition(String),
    /// There are fewer or more voters than desired. Only a warning, because every scaling passes through this state.
    WrongSize(ClusterSize),
    /// These learners are unreachable, which does not affect the quorum.
    UnreachableLearners(Vec<M>),
    /// The learner has an impairment, which does not affect the quorum.
    ImpairedLearner(M, Impairment),
    /// A line of [`Facts::remote_conditions`].
    RemoteCondition(M, String),
    /// The member's database is near its quota, and writes still succeed.
    QuotaLow(M, QuotaUsage),
    /// The history is shorter than configured, because it would have filled the quota.
    HistoryShortened,
    /// A backup job that uses the member lacks disk space.
    BackupShortage(M, BackupShortage),
    /// The member's key index is about to outgrow its memory. Only a warning, because the remedy is a rolling restart.
    MemoryLow(M, LargeIndex),
    /// A certificate of the member has expired or soon will.
    Certificate {
        /// The member that uses the certificate.
        member: M,
        /// The expiry, in seconds since the Unix epoch.
        not_after_s: i64,
        /// Whether the expiry has passed.
        expiry: Expiry,
    },
    /// Limits are near or exceeded on the member. Only a warning, because a limit that refuses requests works as intended.
    Limit(M, LimitCounts),
    /// The quorum depends on one of several zones. Only a warning, because the operator may have no third zone.
    CriticalZone(CriticalZone),
    /// The learner has caught up, and the cluster can commit its promotion.
    Promotable(M),
    /// The cluster demands a proof from a joining member, and this member has none for the day that it loses its disk.
    NoJoinProof(M),
    /// Anyone on the network can use these ports of the member. Only a warning, because a firewall may protect them.
    OpenPort(M, OpenPorts),
    /// The cluster has no recent backup.
    NoBackup(MissingBackup),
}

/// The overall health of a cluster, as the field `health` of `quorate admin status` has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// All requests are served, and the cluster can lose as many voters as its size promises. There may be warnings.
    Healthy,
    /// Writes fail, for lack of a quorum or because they do not commit.
    Down,
    /// There is a quorum, but something needs an operator. Also any verdict that only a newer release knows.
    #[serde(other)]
    Degraded,
}

/// Returns the findings, worst first; none for a cluster that needs no attention.
pub fn findings<M: Clone + PartialEq>(mut facts: Facts<M>) -> Vec<Finding<M>> {
    add_lagging_members(&mut facts);
    let mut found = Vec::new();
    match facts.quorum {
        Quorum::Available => {}
        Quorum::Leaderless => found.push(Finding::NoLeader),
        Quorum::Stalled => found.push(Finding::WritesStalled),
        Quorum::Lost => found.push(Finding::NoQuorum(facts.unreachable_voters.clone())),
    }
    let mut cluster_ids = facts.cluster_ids;
    cluster_ids.sort_unstable();
    cluster_ids.dedup();
    found.extend((cluster_ids.len() > 1).then_some(Finding::DifferentClusters(cluster_ids)));
    match facts.corrupt.into_iter().collect() {
        Some(members) => found.extend(unless_empty(members).map(Finding::Corrupt)),
        None => found.push(Finding::ClusterCorrupt),
    }
    let mut low = facts.quotas;
    low.retain(|(_, usage)| usage.is_low());
    if !facts.no_space.is_empty() || low.iter().any(|(_, usage)| usage.is_exceeded()) {
        found.push(Finding::NoSpace { alarms: facts.no_space, quotas: std::mem::take(&mut low) });
    }
    found.extend(unless_empty(facts.unreachable_voters).map(Finding::UnreachableVoters));
    facts.impaired_voters.sort_by_key(|(_, impairment)| *impairment);
    for (voter, impairment) in facts.impaired_voters {
        found.push(Finding::ImpairedVoter(voter, impairment));
    }
    found.extend(facts.local_conditions.into_iter().map(Finding::LocalCondition));

    found.extend(facts.size.filter(|size| size.voters != size.desired).map(Finding::WrongSize));
    found.extend(unless_empty(facts.unreachable_learners).map(Finding::UnreachableLearners));
    for (learner, impairment) in &facts.impaired_learners {
        found.push(Finding::ImpairedLearner(learner.clone(), *impairment));
    }
    let conditions = facts.remote_conditions.into_iter();
    found.extend(conditions.map(|(member, line)| Finding::RemoteCondition(member, line)));
    found.extend(low.into_iter().map(|(member, usage)| Finding::QuotaLow(member, usage)));
    found.extend(facts.is_history_shortened.then_some(Finding::HistoryShortened));
    for (member, shortage) in facts.backup_shortages {
        found.push(Finding::BackupShortage(member, shortage));
    }
    for (member, index) in facts.large_indexes {
        found.push(Finding::MemoryLow(member, index));
    }
    found.extend(facts.certificates.into_iter().filter_map(|(member, validity)| {
        let expiry = validity.warning(facts.now_s)?;
        Some(Finding::Certificate { member, not_after_s: validity.not_after_s, expiry })
    }));
    facts.limits.retain(|(_, counts)| !counts.is_empty());
    found.extend(facts.limits.into_iter().map(|(member, counts)| Finding::Limit(member, counts)));
    found.extend(CriticalZone::among(&facts.voter_zones).map(Finding::CriticalZone));
    if facts.quorum == Quorum::Available {
        for (member, progress) in facts.progress {
            let is_impaired = facts.impaired_learners.iter().any(|(other, _)| *other == member);
            if progress.is_learner && !is_impaired && !facts.replicas.contains(&member) {
                found.push(Finding::Promotable(member));
            }
        }
    }
    found.extend(facts.without_join_proof.into_iter().map(Finding::NoJoinProof));
    facts.open_ports.retain(|(_, ports)| !ports.is_empty());
    found.extend(
        facts.open_ports.into_iter().map(|(member, ports)| Finding::OpenPort(member, ports)),
    );
    found.extend(facts.missing_backup.map(Finding::NoBackup));
    found
}

/// Adds [`Impairment::Lagging`] for the members that are far behind and have not reported that themselves.
fn add_lagging_members<M: Clone + PartialEq>(facts: &mut Facts<M>) {
    for (member, progress) in &facts.progress {
        let impaired = if progress.is_learner {
            &mut facts.impaired_learners
        } else {
            &mut facts.impaired_voters
        };
        let lagging = (member.clone(), Impairment::Lagging);
        if progress.is_lagging() && !impaired.contains(&lagging) {
            impaired.push(lagging);
        }
    }
}

fn unless_empty<M>(members: Vec<M>) -> Option<Vec<M>> {
    (!members.is_empty()).then_some(members)
}

impl<M> Finding<M> {
    /// The finding's kind.
    pub fn kind(&self) -> FindingKind {
        match self {
            Self::NoQuorum(_) => FindingKind::NoQuorum,
            Self::NoLeader => FindingKind::NoLeader,
            Self::WritesStalled => FindingKind::WritesStalled,
            Self::DifferentClusters(_) => FindingKind::DifferentClusters,
            Self::ClusterCorrupt => FindingKind::ClusterCorrupt,
            Self::Corrupt(_) => FindingKind::Corrupt,
            Self::NoSpace { .. } => FindingKind::NoSpace,
            Self::UnreachableVoters(_) => FindingKind::UnreachableVoter,
            Self::ImpairedVoter(_, impairment) => impairment.kind(),
            Self::LocalCondition(_) => FindingKind::LocalCondition,
            Self::WrongSize(_) => FindingKind::WrongSize,
            Self::UnreachableLearners(_) => FindingKind::UnreachableLearner,
            Self::ImpairedLearner(..) => FindingKind::ImpairedLearner,
            Self::RemoteCondition(..) => FindingKind::RemoteCondition,
            Self::QuotaLow(..) => FindingKind::QuotaLow,
            Self::HistoryShortened => FindingKind::HistoryShortened,
            Self::BackupShortage(_, shortage) => shortage.kind(),
            Self::MemoryLow(..) => FindingKind::MemoryLow,
            Self::Certificate { .. } => FindingKind::Certificate,
            Self::Limit(..) => FindingKind::Limit,
            Self::CriticalZone(_) => FindingKind::CriticalZone,
            Self::Promotable(_) => FindingKind::Promotable,
            Self::NoJoinProof(_) => FindingKind::NoJoinProof,
            Self::OpenPort(..) => FindingKind::OpenPort,
            Self::NoBackup(_) => FindingKind::NoBackup,
        }
    }

    /// The members that each have this problem; none for a problem of the whole cluster, and for a local condition.
    pub fn members(&self) -> &[M] {
        match self {
            Self::NoQuorum(_)
            | Self::NoLeader
            | Self::WritesStalled
            | Self::DifferentClusters(_)
            | Self::ClusterCorrupt
            | Self::NoSpace { .. }
            | Self::HistoryShortened
            | Self::NoBackup(_)
            | Self::CriticalZone(_)
            | Self::LocalCondition(_)
            | Self::WrongSize(_) => &[],
            Self::Corrupt(members)
            | Self::UnreachableVoters(members)
            | Self::UnreachableLearners(members) => members,
            Self::ImpairedVoter(member, _)
            | Self::ImpairedLearner(member, _)
            | Self::RemoteCondition(member, _)
            | Self::QuotaLow(member, _)
            | Self::BackupShortage(member, _)
            | Self::MemoryLow(member, _)
            | Self::Certificate { member, .. }
            | Self::Limit(member, _)
            | Self::NoJoinProof(member)
            | Self::OpenPort(member, _)
            | Self::Promotable(member) => std::slice::from_ref(member),
        }
    }
}

impl Verdict {
    /// The verdict for the result of [`findings`], which the first finding decides.
    ///
    /// Warnings leave a cluster healthy: a rolling upgrade waits for that verdict after each member.
    pub fn of<M>(findings: &[Finding<M>]) -> Self {
        findings.first().map_or(Self::Healthy, |worst| worst.kind().verdict())
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Healthy => "healthy",
            Self::Degraded => "degraded",
            Self::Down => "down",
        })
    }
}
