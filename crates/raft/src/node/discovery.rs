//! A running member's response to a discovery request.

use bytes::Bytes;

use crate::consensus::Shared;
use crate::model::codec::Wire;
use crate::model::types::StoredMembership;
use crate::peer::message::Hello;
use crate::peer::presence::TAG;
use crate::peer::{
    BootstrapStatus, Discovered, DiscoveredMember, InitialMemberIdentity, Responder,
};

/// Answers for a member that runs. `question` is a [`InitialMemberIdentity`], or empty; either may ask for a [`crate::peer::Presence`].
pub(super) fn answer(shared: &Shared, question: Bytes) -> Bytes {
    let found = describe(shared, question.clone());
    if question.ends_with(TAG) { shared.presence().before(&found) } else { found.to_bytes() }
}

fn describe(shared: &Shared, mut question: Bytes) -> Discovered {
    let initial_member = InitialMemberIdentity::parse(&mut question).ok();
    let members = newest_membership(shared);
    let bootstrap_status = initial_member.map_or(BootstrapStatus::None, |initial_member| {
        bootstrap_status_for(shared, &members, &initial_member)
    });
    let named = shared.local.machine.store.read(|store| store.members());
    let listed = members.nodes().map(|(id, peer)| DiscoveredMember {
        id: *id,
        peer_urls: peer.peer_urls.clone(),
        // A member may have published its client URLs before its incarnation is recorded.
        is_pinned: peer.incarnation.is_some() || named.iter().any(|it| it.member.0 == *id),
    });
    Discovered {
        cluster: shared.local.cluster,
        members: listed.collect(),
        removed: shared.tombstones().iter().map(|gone| gone.id.0).collect(),
        responder: Some(Responder { member: shared.local.member, bootstrap_status }),
        history: Some(Box::new(shared.local.history())),
        lineage: shared.local.machine.membership.read().lineage.clone(),
    }
}

fn newest_membership(shared: &Shared) -> StoredMembership {
    // A change is applied and acknowledged shortly before openraft's metrics show it, and the new member may send
    // its request in between.
    let applied = shared.local.machine.membership.read().stored.clone();
    let reported = shared.membership();
    if applied.log_id() > reported.log_id() { applied } else { reported }
}

/// The bootstrap status for a requesting initial member. As in a handshake, first contact pins its incarnation, and
/// any other incarnation under that member ID is rejected from then on.
fn bootstrap_status_for(
    shared: &Shared,
    members: &StoredMembership,
    initial_member: &InitialMemberIdentity,
) -> BootstrapStatus {
    let local = &shared.local;
    if initial_member.cluster != local.cluster || members.nodes().next().is_none() {
        return BootstrapStatus::None;
    }
    let InitialMemberIdentity { cluster, member: from, incarnation } = *initial_member;
    let hello = Hello { cluster, from, incarnation, to: local.member };
    let was_there = members.get_node(&from).is_none_or(|peer| {
        // The member has published its client URLs, but its incarnation has not been recorded yet.
        let names = || local.machine.store.read(|store| store.members());
        local.incarnation_of(from, peer).is_none() && names().iter().any(|it| it.member.0 == from)
    });
    // Pinning writes a file.
    if was_there || host::task::blocking(|| local.check_peer(&hello)).is_err() {
        return BootstrapStatus::Bootstrapped;
    }
    let applied = local.machine.membership.read();
    let recorded = applied.stored.get_node(&from).and_then(|peer| peer.incarnation);
    if recorded == Some(incarnation.0) {
        BootstrapStatus::Recorded
    } else {
        BootstrapStatus::Expected
    }
}
