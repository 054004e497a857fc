//! What a member may do now: its restrictions, and the table that says which actions each one allows.
//!
//! The code that detects a condition records a [`Restriction`]. The code that acts asks for an [`Action`], and never
//! looks at a restriction. The table in docs/design/self-healing.md is generated from [`Restriction::verdict`].

#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicU16, Ordering};

use tokio::sync::Notify;

/// A condition that limits what a member may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Restriction {
    /// The member may be a copy of one that runs at another address. Every member is held until it has checked that.
    Held,
    /// The member leads, and no quorum has answered it for two election timeouts.
    CutOff,
    /// A peer has reported the member's removal. A leader that applies its own removal is not restricted, because it
    /// has yet to tell its followers of that commit.
    Removed,
    /// The member's disk lacks entries that the member has acknowledged.
    RolledBack,
    /// The cluster was recovered or restored without this member.
    Superseded,
    /// A CORRUPT alarm names this member.
    Corrupt,
    /// A CORRUPT alarm names the whole cluster, because no majority has the same data.
    ClusterCorrupt,
    /// A leader with a quorum contradicts the member's history.
    Forked,
    /// An operator has chosen the older cluster that this one had replaced.
    Conceded,
    /// The disk has no space for the raft log or the database to grow.
    DiskFull,
    /// The disk of the raft log or of the database completes no writes.
    DiskStalled,
    /// The member has fallen several seconds behind its peers in applying entries.
    Lagging,
    /// The member has neither caught up since its start, nor found that it cannot.
    NotCaughtUp,
    /// The cluster was begun from old data, and a majority of its desired size does not vote yet.
    Quarantined,
}

/// Something that a member does, and that a [`Restriction`] can forbid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    /// Open or accept raft connections.
    Connect,
    /// Request or grant votes.
    Vote,
    /// Start an election.
    Campaign,
    /// Send or acknowledge log entries.
    Replicate,
    /// Send heartbeats.
    Heartbeat,
    /// Decide as the leader: renew leases and change the membership.
    Lead,
    /// Remain the leader although another member could take over.
    KeepLeadership,
    /// Propose a command.
    Propose,
    /// Request or confirm a read index.
    ReadIndex,
    /// Send a query or a membership change to the leader, or wait for the other members to apply an entry.
    CallMembers,
    /// Send a snapshot to a follower.
    SendSnapshot,
    /// Serve the client ports.
    AcceptClients,
    /// Respond to requests for keys and leases.
    ServeKeys,
}

/// One cell of the table. With several restrictions, the greatest verdict applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verdict {
    Allowed,
    /// Allowed only once no other member has done it for a while.
    LastResort,
    Denied,
}

impl Restriction {
    /// Every restriction, in the order of the declaration.
    pub const ALL: [Self; 14] = [
        Self::Held,
        Self::CutOff,
        Self::Removed,
        Self::RolledBack,
        Self::Superseded,
        Self::Corrupt,
        Self::ClusterCorrupt,
        Self::Forked,
        Self::Conceded,
        Self::DiskFull,
        Self::DiskStalled,
        Self::Lagging,
        Self::NotCaughtUp,
        Self::Quarantined,
    ];

    /// The table. No arm has a wildcard, so a new restriction or action does not compile until it is decided.
    #[rustfmt::skip]
    const fn verdict(self, action: Action) -> Verdict {
        use Action::*;
        use Verdict::*;
        match self {
            // The original and its copy could each complete a quorum. A disk that was rolled back could elect a leader
            // that lacks acknowledged writes.
            Self::Held | Self::RolledBack => match action {
                Connect | Vote | Campaign | Replicate | Heartbeat | Lead | Propose | ReadIndex | CallMembers
                | SendSnapshot => Denied,
                KeepLeadership | AcceptClients | ServeKeys => Allowed,
            },
            // Outdated members could form a quorum, and acknowledge writes that the cluster never gets. Connections
            // stay open for the response to the request that caused the removal.
            Self::Removed | Self::Superseded => match action {
                Vote | Campaign | Replicate | Heartbeat | Lead | Propose | ReadIndex | CallMembers
                | SendSnapshot => Denied,
                Connect | KeepLeadership | AcceptClients | ServeKeys => Allowed,
            },
            // Heartbeats would keep the followers in reach from electing another leader.
            Self::CutOff => match action {
                Heartbeat => Denied,
                Connect | Vote | Campaign | Replicate | Lead | KeepLeadership | Propose | ReadIndex | CallMembers
                | SendSnapshot | AcceptClients | ServeKeys => Allowed,
            },
            // The raft log is intact. If no other log has every acknowledged write, only this member can be elected.
            Self::Corrupt => match action {
                KeepLeadership | SendSnapshot | ServeKeys => Denied,
                Campaign => LastResort,
                Connect | Vote | Replicate | Heartbeat | Lead | Propose | ReadIndex | CallMembers
                | AcceptClients => Allowed,
            },
            // Raft must go on, so that the alarm can be cleared, the fenced side of a fork can regain a quorum, or an
            // operator can choose again.
            Self::ClusterCorrupt | Self::Forked | Self::Conceded => match action {
                ServeKeys => Denied,
                Connect | Vote | Campaign | Replicate | Heartbeat | Lead | KeepLeadership | Propose | ReadIndex
                | CallMembers | SendSnapshot | AcceptClients => Allowed,
            },
            // The member would give up leadership at once, and cost the cluster a second election.
            Self::DiskStalled => match action {
                KeepLeadership => Denied,
                Campaign => LastResort,
                Connect | Vote | Replicate | Heartbeat | Lead | Propose | ReadIndex | CallMembers | SendSnapshot
                | AcceptClients | ServeKeys => Allowed,
            },
            // As the leader, the member would block writes for the whole cluster.
            Self::DiskFull | Self::Lagging => match action {
                KeepLeadership => Denied,
                Connect | Vote | Campaign | Replicate | Heartbeat | Lead | Propose | ReadIndex | CallMembers
                | SendSnapshot | AcceptClients | ServeKeys => Allowed,
            },
            // Clients would miss keys, or have writes acknowledged that too few disks hold.
            Self::NotCaughtUp | Self::Quarantined => match action {
                AcceptClients => Denied,
                Connect | Vote | Campaign | Replicate | Heartbeat | Lead | KeepLeadership | Propose | ReadIndex
                | CallMembers | SendSnapshot | ServeKeys => Allowed,
            },
        }
    }

    const fn bit(self) -> u16 {
        1 << self as u16
    }
}

impl Action {
    /// Every action, in the order of the declaration.
    pub const ALL: [Self; 13] = [
        Self::Connect,
        Self::Vote,
        Self::Campaign,
        Self::Replicate,
        Self::Heartbeat,
        Self::Lead,
        Self::KeepLeadership,
        Self::Propose,
        Self::ReadIndex,
        Self::CallMembers,
        Self::SendSnapshot,
        Self::AcceptClients,
        Self::ServeKeys,
    ];
}

/// The current restrictions of one member.
#[derive(Debug, Default)]
pub(crate) struct Participation {
    restrictions: AtomicU16,
    /// Wakes the guard, which is the only waiter.
    changed: Notify,
}

impl Participation {
    /// Whether every current restriction allows `action`, and not only as a last resort. Without a restriction this is one
    /// atomic load.
    pub(crate) fn may(&self, action: Action) -> bool {
        self.verdict(action) == Verdict::Allowed
    }

    pub(crate) fn verdict(&self, action: Action) -> Verdict {
        self.objection(action).map_or(Verdict::Allowed, |it| it.verdict(action))
    }

    /// The restriction with the strictest verdict on `action`, for a message; `None` if the action is allowed.
    pub(crate) fn objection(&self, action: Action) -> Option<Restriction> {
        let bits = self.restrictions.load(Ordering::Acquire);
        if bits == 0 {
            return None;
        }
        let objects = |it: &Restriction| it.verdict(action) != Verdict::Allowed;
        listed(bits).filter(objects).min_by_key(|it| std::cmp::Reverse(it.verdict(action)))
    }

    /// Records or lifts a restriction, and returns whether that was a change. Restrict before writing the reason to
    /// disk, because an fsync can take longer than an election.
    pub(crate) fn set(&self, restriction: Restriction, applies: bool) -> bool {
        let bit = restriction.bit();
        let before = if applies {
            self.restrictions.fetch_or(bit, Ordering::AcqRel)
        } else {
            self.restrictions.fetch_and(!bit, Ordering::AcqRel)
        };
        let is_change = (before & bit != 0) != applies;
        if is_change {
            self.changed.notify_one();
        }
        is_change
    }

    pub(crate) fn has(&self, restriction: Restriction) -> bool {
        self.restrictions.load(Ordering::Acquire) & restriction.bit() != 0
    }

    pub(crate) fn restrictions(&self) -> Vec<Restriction> {
        listed(self.restrictions.load(Ordering::Acquire)).collect()
    }

    /// Returns after a change since the previous call.
    pub(crate) async fn changed(&self) {
        self.changed.notified().await;
    }
}

fn listed(bits: u16) -> impl Iterator<Item = Restriction> {
    Restriction::ALL.into_iter().filter(move |it| bits & it.bit() != 0)
}
