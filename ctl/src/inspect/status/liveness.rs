//! Whether a member runs. Behind a tunnel, NAT or a firewall, a failed request says nothing about that.

use health::FindingKind;

use super::poller::{ClusterStatus, MemberStatus};

/// What the client and the members that it reaches know of one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// It responds to the client.
    Responding,
    /// It responds to a member that the client reaches.
    SeenByPeer,
    /// The client cannot reach some members that run, and no member says whether this is one of them.
    Unknown,
    /// Nothing suggests that it runs.
    Down,
}

impl Liveness {
    /// Judges `seen`, a member of `cluster`.
    pub fn of(seen: &MemberStatus, cluster: &ClusterStatus) -> Self {
        if seen.answer().is_some() {
            return Self::Responding;
        }
        // A tiebreaker publishes no client URL.
        let has_not_started = seen.status.is_none() && !cluster.placement(seen).is_tiebreaker;
        if has_not_started || seen.other_cluster.is_some() {
            return Self::Down;
        }
        let is_plain_learner = seen.member.is_learner && !cluster.placement(seen).is_replica;
        let views = cluster.members.iter().map(|peer| view_of(peer, seen, is_plain_learner));
        let views: Vec<Self> = views.collect();
        if views.contains(&Self::SeenByPeer) {
            return Self::SeenByPeer;
        }
        if views.contains(&Self::Down) {
            return Self::Down;
        }
        if cluster.has_hidden_quorum || cluster.is_forwarded() {
            return Self::Unknown;
        }
        Self::Down
    }
}

/// What the findings of `peer` say about `subject`.
fn view_of(peer: &MemberStatus, subject: &MemberStatus, is_plain_learner: bool) -> Liveness {
    let Some(Ok(findings)) = &peer.findings else { return Liveness::Unknown };
    let reports = |kind: FindingKind| {
        findings
            .iter()
            .any(|finding| finding.member == subject.member.id && finding.kind == kind.as_str())
    };
    if reports(FindingKind::UnreachableVoter) || reports(FindingKind::UnreachableLearner) {
        return Liveness::Down;
    }
    if is_plain_learner {
        // A learner that responds always has one of these findings.
        let has_responded =
            reports(FindingKind::Promotable) || reports(FindingKind::ImpairedLearner);
        return if has_responded { Liveness::SeenByPeer } else { Liveness::Unknown };
    }
    Liveness::SeenByPeer
}
