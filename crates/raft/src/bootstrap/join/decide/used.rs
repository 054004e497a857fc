//! Decides for a data directory that belongs, or belonged, to a member.

use std::collections::BTreeSet;

use storage::KnownCluster;

use super::{BootInputs, ClusterRecord, JoinAction, JoinInputs, no_quorum, repeated_restore};
use crate::bootstrap::join::directory::DirectoryState;
use crate::bootstrap::join::loss::absent_seed;
use crate::bootstrap::join::probe::SeedResponse;
use crate::model::marker::ProcessIdentity;
use crate::model::owner::tokens_differ;
use crate::peer::DiskState;

pub(super) fn of_member(now: &JoinInputs<'_>) -> JoinAction {
    let Some((cluster, member)) = now.own else { return JoinAction::Resume };
    if let Some(action) = misplaced(now, cluster) {
        return action;
    }
    let has_removed =
        |it: &SeedResponse| it.found.cluster == cluster && it.found.removed.contains(&member.0);
    match now.state {
        DirectoryState::Corrupt => corrupt(now, cluster),
        DirectoryState::RolledBack { .. } if now.quorate(cluster).is_some() => {
            JoinAction::JoinRequest { cluster }
        }
        DirectoryState::RolledBack { .. } => JoinAction::Wait(format!(
            "this member's disk was rolled back; it keeps its data until cluster {cluster:x} has a quorum. \
             If most disks were rolled back, stop the member with the newest data and run quorate recover"
        )),
        _ if now.answers.iter().any(has_removed) => JoinAction::Retire,
        _ => JoinAction::Resume,
    }
}

pub(super) fn of_former_member(now: &JoinInputs<'_>) -> JoinAction {
    let has_left = now.state == DirectoryState::Left;
    let Some((boot, (cluster, member))) = now.boot.zip(now.own) else {
        return if has_left && !now.has_seeds { JoinAction::StayOut } else { JoinAction::Archive };
    };
    let is_named = boot.platform.desired_names.as_ref().map(|it| it.contains(&boot.agent.name));
    if is_named == Some(false) || (has_left && is_named.is_none()) {
        return JoinAction::StayOut;
    }
    if let Some(action) = misplaced(now, cluster) {
        return action;
    }
    let Some(peer) = now.quorate(cluster) else {
        return JoinAction::Wait(format!(
            "this member no longer belongs to cluster {cluster:x} and is waiting for a cluster with a quorum \
             to answer; start that cluster's members, or correct --join-seeds"
        ));
    };
    let told = || now.answers.iter().filter_map(SeedResponse::running);
    let is_wanted = if told().any(|it| it.scaled_in.contains(&member.0)) {
        false
    } else if boot.was_removed_without_data {
        // The leader evicts a joining member that does not catch up, and records that like an operator's removal.
        true
    } else if told().any(|it| it.dismissed.contains(&member.0)) {
        let is_listed = !now.is_lone && is_initial_member(boot, &boot.agent.name);
        // The member that has joined here since is lost if the disk was rolled back. An address alone may have been
        // reassigned from a member that is down.
        let is_own = |it: &ProcessIdentity| {
            (it.name.is_empty() || it.name == boot.agent.name) && boot.agent.is_at(&it.peer_urls)
        };
        let has_successor = peer.running().is_some_and(|it| it.voters.iter().any(is_own))
            && peer.found.members.iter().all(|it| it.id != member.0);
        has_successor
            || boot
                .platform
                .admitted_size()
                .map_or(is_listed, |size| peer.found.members.len() < size)
    } else {
        true
    };
    if is_named.unwrap_or(is_wanted) { JoinAction::Archive } else { JoinAction::StayOut }
}

/// The data stays in place until the recovered cluster grants a membership, because its only member may still fail.
pub(super) fn of_superseded(now: &JoinInputs<'_>, successor_cluster: u64) -> JoinAction {
    let Some((cluster, _)) = now.own else { return JoinAction::Archive };
    if let Some(boot) = now.boot {
        if boot.platform.excludes(&boot.agent.name) {
            return JoinAction::StayOut;
        }
        if let Some(reason) = other_owner(boot) {
            return JoinAction::Foreign(reason);
        }
    }
    let published = now.marker().filter(|it| it.supersedes(cluster)).map(|it| it.cluster.0);
    let is_successor_cluster = |it: &&SeedResponse| {
        let found = &it.found;
        let is_named = found.cluster == successor_cluster || Some(found.cluster) == published;
        (is_named || found.lineage.is_recovered_from(cluster))
            && !found.members.is_empty()
            && !now.is_over(found.cluster)
    };
    match now.answers.iter().filter(is_successor_cluster).max_by_key(|it| it.has_quorum()) {
        Some(peer) if peer.has_quorum() => JoinAction::JoinRequest { cluster: peer.found.cluster },
        Some(peer) => no_quorum(now, peer.found.cluster),
        None => {
            JoinAction::AwaitRecoveredCluster { recovers: is_last_copy(now, successor_cluster) }
        }
    }
}

/// Whether `auto` may recover from superseded data: every member of `successor_cluster` responds and none has data. If there are
/// several copies, or a copy and a backup, an operator chooses.
fn is_last_copy(now: &JoinInputs<'_>, successor_cluster: u64) -> bool {
    let Some((boot, marker)) = now.boot.zip(now.marker()) else { return false };
    boot.recovers
        && !boot.has_backup
        && marker.cluster.0 == successor_cluster
        && !now.answers.iter().any(SeedResponse::has_data)
        && now.absentee(&marker.members, &boot.platform).is_none()
        && absent_seed(boot.silent_seed.as_ref(), &boot.platform).is_none()
}

/// Decides for a member whose cluster has been superseded.
fn supersede(now: &JoinInputs<'_>, cluster: u64) -> JoinAction {
    if now.state == DirectoryState::Left {
        return JoinAction::Archive;
    }
    let answered =
        now.answers.iter().find(|it| it.found.lineage.is_recovered_from(cluster)).map(|it| {
            KnownCluster { cluster: it.found.cluster, peer_urls: vec![it.address.to_string()] }
        });
    let published = now.marker().map(|marker| KnownCluster {
        cluster: marker.cluster.0,
        peer_urls: marker.peer_urls().collect(),
    });
    match answered.or(published).filter(|successor_cluster| successor_cluster.cluster != cluster) {
        Some(successor_cluster) => JoinAction::Supersede(successor_cluster),
        None => JoinAction::Wait(format!(
            "the witness has fenced cluster {cluster:x} for a recovery that has not finished; this member \
             keeps its data. If the recovering member is lost, stop this one and run quorate recover"
        )),
    }
}

/// Returns an action if the directory belongs to another member or cluster, or its cluster has been superseded.
fn misplaced(now: &JoinInputs<'_>, cluster: u64) -> Option<JoinAction> {
    if let Some(reason) = now.boot.and_then(other_owner) {
        return Some(JoinAction::Foreign(reason));
    }
    if now.is_over(cluster) {
        return repeated_restore::decide(now, cluster).or_else(|| Some(supersede(now, cluster)));
    }
    let boot = now.boot.filter(|_| now.answers.iter().all(|it| it.found.cluster != cluster))?;
    // A response alone proves nothing: the address may have been reassigned to an unrelated cluster.
    let expects_this = |it: &&SeedResponse| {
        it.found.members.iter().any(|member| boot.agent.is_at(&member.peer_urls))
            || it.agent().is_some_and(|agent| !now.is_lone && is_initial_member(boot, &agent.name))
    };
    // Count the responses instead of trusting the reported quorum: a member left over after a restore briefly
    // believes that it still has a leader. A damaged or removed member reports its cluster too, but cannot vote.
    let may_vote =
        |it: &&SeedResponse| !it.is_damaged() && it.holding() != Some(&DiskState::Retired);
    let lives = |one: &&SeedResponse| {
        let fellows = now.answers.iter().filter(|it| it.found.cluster == one.found.cluster);
        let fellows: BTreeSet<_> =
            fellows.filter(may_vote).map(|it| it.found.responder.map(|it| it.member)).collect();
        fellows.len() > one.found.members.len() / 2 && !one.found.members.is_empty()
    };
    let other = now.answers.iter().filter(lives).find(expects_this)?;
    Some(JoinAction::Foreign(format!(
        "belongs to cluster {cluster:x}, but the member at {} belongs to cluster {:x}",
        other.address, other.found.cluster
    )))
}

/// Why the directory belongs to another member, if it does. A new name alone is accepted, because a recreated
/// container gets one on the same volume.
fn other_owner(boot: &BootInputs) -> Option<String> {
    if tokens_differ(boot.token.as_ref(), boot.owner.token.as_ref()) {
        return Some("belongs to a cluster with another --initial-cluster-token".to_owned());
    }
    let is_expected = |name: &String| {
        is_initial_member(boot, name)
            || boot.platform.desired_names.iter().any(|it| it.contains(name))
    };
    let (name, owner) = (&boot.agent.name, &boot.owner.name);
    let is_other = name != owner && is_expected(name) && is_expected(owner);
    is_other.then(|| format!("belongs to member {owner}, but this member is {name}"))
}

fn is_initial_member(boot: &BootInputs, name: &str) -> bool {
    boot.initial_members.iter().any(|initial_member| initial_member.name == name)
}

fn corrupt(now: &JoinInputs<'_>, cluster: u64) -> JoinAction {
    if now.quorate(cluster).is_some() {
        return JoinAction::JoinRequest { cluster };
    }
    // Mounting the disk may bring the data back, so no backup takes its place.
    if now.marks.has_lost_log_disk {
        return JoinAction::Wait(format!(
            "the raft log is missing from --wal-dir or the linked member/wal, and cluster {cluster:x} has no quorum \
             to rebuild this member from; mount that disk or start the other members. If the data is lost, run \
             quorate recover on a member that has its own, or restore a backup"
        ));
    }
    let may_have_others = now.boot.is_some_and(|boot| {
        boot.platform.admitted_size() > Some(1)
            || boot.fault.is_some()
            || matches!(boot.memory, ClusterRecord::Unknown(_))
    });
    if now.has_seeds || !now.is_lone || may_have_others {
        return JoinAction::Wait(format!(
            "this member's data is corrupt; keeping it until cluster {cluster:x} has a quorum to rebuild \
             from; start the other members, or restore a backup"
        ));
    }
    if now.may_bootstrap && now.boot.is_some_and(|boot| boot.recovers && boot.has_backup) {
        // Once this directory is empty, the cluster has lost all its disks and is restored from the backup.
        now.veto().map_or(JoinAction::Archive, JoinAction::Wait)
    } else {
        JoinAction::Unrecoverable
    }
}
