//! Derives findings from facts, and the verdict from findings.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{ClusterSize, Expiry, Facts, Quorum, QuotaUsage};

/// How many raft entries a member may lag. etcd rejects writes when its applied index is this far behind its commit
/// index.
const ENTRIES_BEHIND_MAX: u64 = 5_000;

/// A problem that an operator should know of. The variants are ordered worst first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding<M> {
    /// Writes and linearizable reads fail. Holds the unreachable voters, which may be none during an election.
    NoQuorum(Vec<M>),
    /// Enough voters run, but they have not elected a leader.
    NoLeader,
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
    /// A line of [`Facts::local_conditions`].
    LocalCondition(String),
    /// There are fewer or more voters than desired. Only a warning, because every scaling passes through this state.
    WrongSize(ClusterSize),
    /// These learners are unreachable, which does not affect the quorum.
    UnreachableLearners(Vec<M>),
    /// The member refuses writes, because its disk is full.
    DiskFull(M),
    /// A line of [`Facts::remote_conditions`].
    RemoteCondition(M, String),
    /// The member lags by this many raft entries.
    Lagging(M, u64),
    /// The member's database is near its quota, and writes still succeed.
    QuotaLow(M, QuotaUsage),
    /// A certificate of the member has expired or soon will.
    Certificate {
        /// The member that uses the certificate.
        member: M,
        /// The expiry, in seconds since the Unix epoch.
        not_after_s: i64,
        /// Whether the expiry has passed.
        expiry: Expiry,
    },
    /// The learner has caught up, and the cluster can commit its promotion.
    Promotable(M),
}

/// The overall health of a cluster, as the field `health` of `quorate admin status` has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// All voters are reachable and all requests are served. There may be warnings.
    Healthy,
    /// No quorum: writes and linearizable reads fail.
    Down,
    /// There is a quorum, but something needs an operator. Also any verdict that only a newer release knows.
    #[serde(other)]
    Degraded,
}

/// Returns the findings, worst first; none for a cluster that needs no attention.
pub fn findings<M: Clone>(facts: Facts<M>) -> Vec<Finding<M>> {
    let mut found = Vec::new();
    match facts.quorum {
        Quorum::Available => {}
        Quorum::Leaderless => found.push(Finding::NoLeader),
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
    found.extend(facts.local_conditions.into_iter().map(Finding::LocalCondition));

    found.extend(facts.size.filter(|size| size.voters != size.desired).map(Finding::WrongSize));
    found.extend(unless_empty(facts.unreachable_learners).map(Finding::UnreachableLearners));
    found.extend(facts.full_disks.into_iter().map(Finding::DiskFull));
    let conditions = facts.remote_conditions.into_iter();
    found.extend(conditions.map(|(member, line)| Finding::RemoteCondition(member, line)));
    let (lagging, caught_up): (Vec<_>, Vec<_>) =
        facts.progress.into_iter().partition(|(_, it)| it.entries_behind > ENTRIES_BEHIND_MAX);
    found.extend(
        lagging.into_iter().map(|(member, it)| Finding::Lagging(member, it.entries_behind)),
    );
    found.extend(low.into_iter().map(|(member, usage)| Finding::QuotaLow(member, usage)));
    found.extend(facts.certificates.into_iter().filter_map(|(member, validity)| {
        let expiry = validity.warning(facts.now_s)?;
        Some(Finding::Certificate { member, not_after_s: validity.not_after_s, expiry })
    }));
    if facts.quorum == Quorum::Available {
        let learners = caught_up.into_iter().filter(|(_, it)| it.is_learner);
        found.extend(learners.map(|(member, _)| Finding::Promotable(member)));
    }
    found
}

fn unless_empty<M>(members: Vec<M>) -> Option<Vec<M>> {
    (!members.is_empty()).then_some(members)
}

impl Verdict {
    /// The verdict for the result of [`findings`], which the first finding decides.
    ///
    /// Warnings leave a cluster healthy: a rolling upgrade waits for that verdict after each member.
    pub fn of<M>(findings: &[Finding<M>]) -> Self {
        match findings.first() {
            Some(Finding::NoQuorum(_) | Finding::NoLeader) => Self::Down,
            Some(
                Finding::DifferentClusters(_)
                | Finding::ClusterCorrupt
                | Finding::Corrupt(_)
                | Finding::NoSpace { .. }
                | Finding::UnreachableVoters(_)
                | Finding::LocalCondition(_),
            ) => Self::Degraded,
            Some(
                Finding::WrongSize(_)
                | Finding::UnreachableLearners(_)
                | Finding::DiskFull(_)
                | Finding::RemoteCondition(..)
                | Finding::Lagging(..)
                | Finding::QuotaLow(..)
                | Finding::Certificate { .. }
                | Finding::Promotable(_),
            )
            | None => Self::Healthy,
        }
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
