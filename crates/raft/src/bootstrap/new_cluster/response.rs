//! Decides from the other initial members' responses whether a cluster may be bootstrapped: pure functions.
//!
//! An empty data directory cannot tell a first start from a lost disk, but its peers can. A missing response proves
//! nothing. The wait ends in one of three cases:
//!
//! - every peer is empty, or has started without this member and expects it: this member starts too;
//! - a quorum of a running cluster has recorded this directory's incarnation: this member starts, even if other
//!   peers do not respond;
//! - a peer knows a different incarnation of this member: the disk was lost, and this member must not bootstrap.
//!
//! A response describes the past, so it stays valid while this process runs. Once the cluster has started without
//! this member, a peer that responded earlier need not respond again.

use storage::Incarnation;
use store::MemberId;

use crate::peer::{BootstrapStatus, Discovered, InitialMemberIdentity};

/// One initial member's response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum BootstrapResponse {
    /// The peer is empty too. Holds its incarnation.
    Empty(Incarnation),
    /// The cluster has started and expects this member.
    Expected,
    /// The cluster has started, and a quorum has recorded this member's incarnation.
    Recorded,
    /// This member has been in the cluster before.
    Bootstrapped,
    /// The cluster was recovered without this member, which can join the cluster with this ID.
    Recovered(u64),
    /// No usable response. Holds the reason, for the operator.
    Silent(String),
}

/// The responses so far from one initial member.
#[derive(Clone, Debug)]
pub(super) struct ResponseHistory {
    pub(super) now: BootstrapResponse,
    /// Since this process started, the peer has confirmed the bootstrap or reported an empty data directory.
    pub(super) has_spoken: bool,
}

/// The decision based on all responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BootstrapDecision {
    Begin,
    /// The peer at this index reports that the cluster already exists.
    Bootstrapped(usize),
    /// The peer at this index reports that the cluster was recovered under this new cluster ID.
    Recovered(usize, u64),
    Wait,
}

/// Decides whether to bootstrap. `is_majority_enough` selects etcd's rule: a missing response does not prevent it.
pub(super) fn judge(heard: &[ResponseHistory], is_majority_enough: bool) -> BootstrapDecision {
    let says = |bootstrap_status: BootstrapResponse| {
        heard.iter().position(|initial_member| initial_member.now == bootstrap_status)
    };
    if says(BootstrapResponse::Recorded).is_some() {
        return BootstrapDecision::Begin;
    }
    // A recovery takes priority: a peer that still reports the old cluster has not heard of the recovery yet.
    for (initial_member, heard) in heard.iter().enumerate() {
        if let BootstrapResponse::Recovered(cluster) = heard.now {
            return BootstrapDecision::Recovered(initial_member, cluster);
        }
    }
    if let Some(initial_member) = says(BootstrapResponse::Bootstrapped) {
        return BootstrapDecision::Bootstrapped(initial_member);
    }
    let has_begun = says(BootstrapResponse::Expected).is_some();
    let speaks = |initial_member: &ResponseHistory| match initial_member.now {
        BootstrapResponse::Silent(_) => has_begun && initial_member.has_spoken,
        _ => true,
    };
    if is_majority_enough || heard.iter().all(speaks) {
        BootstrapDecision::Begin
    } else {
        BootstrapDecision::Wait
    }
}

/// Interprets the response from an address of member `asked`, for the member `own` with `peer_urls`.
pub(super) fn weigh(
    own: &InitialMemberIdentity,
    peer_urls: &[String],
    asked: MemberId,
    found: &Discovered,
) -> BootstrapResponse {
    let response = read(own, peer_urls, found);
    let speaks_for_itself =
        matches!(response, BootstrapResponse::Empty(_) | BootstrapResponse::Expected);
    // An address may lead to a different member, or even back to this one.
    let responder = found.responder.map(|responder| MemberId(responder.member));
    if speaks_for_itself
        && let Some(other) = responder
        && other != asked
    {
        let reason = format!("is not at that address: member {other} answers there");
        return BootstrapResponse::Silent(reason);
    }
    response
}

fn read(
    own: &InitialMemberIdentity,
    peer_urls: &[String],
    found: &Discovered,
) -> BootstrapResponse {
    if found.lineage.is_recovered_from(own.cluster) {
        return if found.lineage.misses(own.member, peer_urls) {
            BootstrapResponse::Recovered(found.cluster)
        } else {
            BootstrapResponse::Bootstrapped
        };
    }
    if found.cluster != own.cluster {
        return if found.members.iter().any(|member| member.id == own.member) {
            BootstrapResponse::Bootstrapped
        } else {
            BootstrapResponse::Silent(format!(
                "is configured for another cluster, {:x}: compare --initial-cluster and \
                 --initial-cluster-token",
                found.cluster
            ))
        };
    }
    let status = found.responder.map(|responder| responder.bootstrap_status);
    if let Some(BootstrapStatus::Empty(incarnation)) = status {
        return BootstrapResponse::Empty(incarnation);
    }
    if status == Some(BootstrapStatus::Recorded) {
        return BootstrapResponse::Recorded;
    }
    // The peer has an identity but no log yet.
    if found.members.is_empty() {
        return BootstrapResponse::Silent("is starting".to_owned());
    }
    if found.expects(MemberId(own.member)) {
        return BootstrapResponse::Expected;
    }
    BootstrapResponse::Bootstrapped
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::lineage::Lineage;
    use crate::model::types::Peer;
    use crate::peer::{DiscoveredMember, Responder};

    const OWN: InitialMemberIdentity =
        InitialMemberIdentity { cluster: 0xc, member: 1, incarnation: Incarnation([1; 16]) };
    const OTHER: Incarnation = Incarnation([2; 16]);

    fn weighed(
        cluster: u64,
        members: &[(u64, bool)],
        responder: Option<(u64, BootstrapStatus)>,
    ) -> BootstrapResponse {
        let member = |&(id, is_pinned)| DiscoveredMember { id, peer_urls: Vec::new(), is_pinned };
        let found = Discovered {
            cluster,
            members: members.iter().map(member).collect(),
            removed: Vec::new(),
            responder: responder
                .map(|(member, bootstrap_status)| Responder { member, bootstrap_status }),
            lineage: Lineage::default(),
            history: None,
        };
        weigh(&OWN, &[], MemberId(2), &found)
    }

    fn judged(heard: &[(BootstrapResponse, bool)]) -> BootstrapDecision {
        let heard =
            heard.iter().cloned().map(|(now, has_spoken)| ResponseHistory { now, has_spoken });
        judge(&heard.collect::<Vec<_>>(), false)
    }

    fn silent() -> BootstrapResponse {
        BootstrapResponse::Silent("does not answer".to_owned())
    }

    #[test]
    fn bootstrap_starts_only_when_every_initial_member_is_empty() {
        let nothing = (BootstrapResponse::Empty(OTHER), true);
        assert_eq!(judged(&[]), BootstrapDecision::Begin, "a single initial member");
        assert_eq!(judged(&[nothing.clone(), nothing.clone()]), BootstrapDecision::Begin);
        assert_eq!(judged(&[nothing.clone(), (silent(), false)]), BootstrapDecision::Wait);
        assert_eq!(
            judged(&[nothing, (silent(), true)]),
            BootstrapDecision::Wait,
            "it may have a new disk"
        );
    }

    #[test]
    fn started_cluster_is_joined_once_the_others_have_responded() {
        let begun = (BootstrapResponse::Expected, true);
        assert_eq!(judged(&[begun.clone(), (silent(), true)]), BootstrapDecision::Begin);
        assert_eq!(judged(&[begun, (silent(), false)]), BootstrapDecision::Wait);
        assert_eq!(
            judged(&[(BootstrapResponse::Recorded, true), (silent(), false)]),
            BootstrapDecision::Begin
        );
    }

    #[test]
    fn report_of_a_lost_disk_outweighs_everything_but_a_quorum_record() {
        let known = (BootstrapResponse::Bootstrapped, false);
        for other in [BootstrapResponse::Empty(OTHER), BootstrapResponse::Expected, silent()] {
            let heard = [(other, true), known.clone()];
            assert_eq!(judged(&heard), BootstrapDecision::Bootstrapped(1));
        }
        assert_eq!(judged(&[known, (BootstrapResponse::Recorded, true)]), BootstrapDecision::Begin);
    }

    #[test]
    fn recovered_cluster_readmits_its_missing_members() {
        let lost = |id| {
            let (cluster, peer) = (0xd, Peer::default());
            let lineage = Lineage::default().after(OWN.cluster, [(id, &peer)].into_iter());
            let (members, removed) = (Vec::new(), Vec::new());
            let found =
                Discovered { cluster, members, removed, responder: None, lineage, history: None };
            weigh(&OWN, &[], MemberId(2), &found)
        };
        assert_eq!(lost(OWN.member), BootstrapResponse::Recovered(0xd));
        assert_eq!(
            lost(9),
            BootstrapResponse::Bootstrapped,
            "it had been removed before, or is back"
        );
        let old = (BootstrapResponse::Bootstrapped, false);
        let new = (BootstrapResponse::Recovered(0xd), true);
        assert_eq!(judged(&[old, new]), BootstrapDecision::Recovered(1, 0xd));
    }

    #[test]
    fn etcd_policy_bootstraps_despite_silence_but_not_after_a_lost_disk() {
        let silent = ResponseHistory { now: silent(), has_spoken: false };
        assert_eq!(judge(&[silent.clone(), silent.clone()], true), BootstrapDecision::Begin);
        let known = ResponseHistory { now: BootstrapResponse::Bootstrapped, has_spoken: false };
        assert_eq!(judge(&[silent, known], true), BootstrapDecision::Bootstrapped(1));
    }

    #[test]
    fn bootstrap_status_takes_priority_over_the_member_list() {
        let listed = [(1, true), (2, true)];
        let says = |bootstrap_status| weighed(0xc, &listed, Some((2, bootstrap_status)));
        assert_eq!(says(BootstrapStatus::Expected), BootstrapResponse::Expected);
        assert_eq!(says(BootstrapStatus::Recorded), BootstrapResponse::Recorded);
        assert_eq!(says(BootstrapStatus::Bootstrapped), BootstrapResponse::Bootstrapped);
        let nothing = weighed(0xc, &[], Some((2, BootstrapStatus::Empty(OTHER))));
        assert_eq!(nothing, BootstrapResponse::Empty(OTHER));
    }

    #[test]
    fn missing_status_is_derived_from_the_member_list() {
        assert_eq!(weighed(0xc, &[(1, false), (2, true)], None), BootstrapResponse::Expected);
        assert_eq!(weighed(0xc, &[(1, true), (2, true)], None), BootstrapResponse::Bootstrapped);
        assert_eq!(weighed(0xc, &[(2, true), (3, true)], None), BootstrapResponse::Bootstrapped);
        assert!(matches!(weighed(0xc, &[], None), BootstrapResponse::Silent(_)));
    }

    #[test]
    fn initial_members_configured_for_another_cluster_are_awaited() {
        let nothing = Some((2, BootstrapStatus::Empty(OTHER)));
        assert!(matches!(weighed(9, &[], nothing), BootstrapResponse::Silent(_)));
        assert!(matches!(weighed(9, &[(2, true)], None), BootstrapResponse::Silent(_)));
        assert_eq!(weighed(9, &[(1, true), (2, true)], None), BootstrapResponse::Bootstrapped);
    }

    /// Behind the address of a service any of the members may answer, this one too.
    #[test]
    fn response_from_another_member_does_not_count_for_an_initial_member() {
        for other in [1, 3] {
            let nothing = weighed(0xc, &[], Some((other, BootstrapStatus::Empty(OTHER))));
            assert!(matches!(nothing, BootstrapResponse::Silent(_)), "{other}");
            let begun = weighed(0xc, &[(1, false)], Some((other, BootstrapStatus::Expected)));
            assert!(matches!(begun, BootstrapResponse::Silent(_)), "{other}");
            let known = weighed(0xc, &[(1, true)], Some((other, BootstrapStatus::Bootstrapped)));
            assert_eq!(
                known,
                BootstrapResponse::Bootstrapped,
                "any member can report that the cluster exists"
            );
        }
    }
}
