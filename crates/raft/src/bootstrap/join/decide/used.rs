//! Decides for a data directory that belongs, or belonged, to a member.

use std::collections::BTreeSet;

use health::quorum_size;
use lineage::{HexId, Meeting, Outcome, Relation};
use storage::KnownCluster;
use store::MemberId;

use super::{BootInputs, ClusterRecord, JoinAction, JoinInputs, no_quorum, repeated_restore};
use crate::bootstrap::join::directory::DirectoryState;
use crate::bootstrap::join::loss::absent_seed;
use crate::bootstrap::join::probe::SeedResponse;
use crate::model::marker::ProcessIdentity;
use crate::model::owner::tokens_differ;
use crate::model::url::PeerAddress;
use crate::peer::DiskState;

pub(super) fn of_member(now: &JoinInputs<'_>) -> JoinAction {
    let Some((cluster, member)) = now.own else { return JoinAction::Resume };
    if let Some(action) = misplaced(now, cluster) {
        return action;
    }
    if now.state == DirectoryState::Corrupt {
        if is_scaled_in(now, cluster, member) {
            return JoinAction::Retire;
        }
        return corrupt(now, cluster);
    }
    if matches!(now.state, DirectoryState::RolledBack { .. }) {
        if is_scaled_in(now, cluster, member) {
            return JoinAction::StayOut;
        }
        return rolled_back(now, cluster);
    }
    let reports_removal = |peer: &SeedResponse| {
        peer.found.cluster == cluster && peer.found.removed.contains(&member.0)
    };
    if now.answers.iter().any(reports_removal) {
        return JoinAction::Retire;
    }
    JoinAction::Resume
}

/// Whether a scale-in has removed `member`, and no platform has asked for its name since.
fn is_scaled_in(now: &JoinInputs<'_>, cluster: u64, member: MemberId) -> bool {
    if let Some(desired_names) = &now.boot.platform.desired_names
        && desired_names.contains(&now.boot.agent.name)
    {
        return false;
    }
    let peers = now.answers.iter().filter(|peer| peer.found.cluster == cluster);
    peers.filter_map(SeedResponse::running).any(|report| report.scaled_in.contains(&member.0))
}

fn rolled_back(now: &JoinInputs<'_>, cluster: u64) -> JoinAction {
    if now.quorate(cluster).is_some() {
        return JoinAction::JoinRequest { cluster };
    }
    let rollback_notice = format!(
        "this member's disk was rolled back; it keeps its data until cluster {cluster:x} has a quorum. \
         If most disks were rolled back, stop the member with the newest data and run quorate recover"
    );
    JoinAction::Wait(rollback_notice)
}

pub(super) fn of_former_member(now: &JoinInputs<'_>) -> JoinAction {
    let has_left = now.state == DirectoryState::Left;
    let (cluster, member) = now.own.expect("only a directory with an identity has had a member");
    let boot = now.boot;
    if boot.platform.excludes(&boot.agent.name) {
        return JoinAction::StayOut;
    }
    let is_desired_by_name = boot.platform.desired_names.is_some();
    if has_left && !is_desired_by_name {
        return JoinAction::StayOut;
    }
    if let Some(action) = misplaced(now, cluster) {
        return action;
    }
    let Some(peer) = now.quorate(cluster) else {
        return await_former_cluster(cluster);
    };
    // After `--force-new-cluster`, a member of the old side has the same cluster ID, and may just have started with
    // its stored leader. Only the side that has removed this member can tell whether its writes were given up.
    let knows_of_removal = |peer: &SeedResponse| {
        peer.found.cluster == cluster
            && peer.has_quorum()
            && peer.found.members.iter().all(|listed| listed.id != member.0)
    };
    if now.marks.holds_writes && !now.answers.iter().any(knows_of_removal) {
        return await_former_cluster(cluster);
    }
    if is_desired_by_name {
        return JoinAction::Archive;
    }
    if is_scaled_in(now, cluster, member) {
        return JoinAction::StayOut;
    }
    // The leader evicts a joining member that does not catch up, and records that like an operator's removal.
    if boot.was_removed_without_data {
        return JoinAction::Archive;
    }
    let mut reports = now.answers.iter().filter_map(SeedResponse::running);
    if reports.any(|report| report.dismissed.contains(&member.0)) {
        return of_dismissed(now, boot, member, peer);
    }
    JoinAction::Archive
}

fn await_former_cluster(cluster: u64) -> JoinAction {
    JoinAction::Wait(format!(
        "this member no longer belongs to cluster {cluster:x} and is waiting for a cluster with a quorum \
         to answer; start that cluster's members, or correct --join-seeds"
    ))
}

/// Decides for a `member` that an operator has removed. `peer` is in its cluster and has a quorum.
fn of_dismissed(
    now: &JoinInputs<'_>,
    boot: &BootInputs,
    member: MemberId,
    peer: &SeedResponse,
) -> JoinAction {
    // The member that has joined here since is lost if the disk was rolled back. An address alone may have been
    // reassigned from a member that is down.
    let is_own = |voter: &ProcessIdentity| {
        (voter.name.is_empty() || voter.name == boot.agent.name)
            && boot.agent.is_at(&voter.peer_urls)
    };
    let has_voter_here = peer.running().is_some_and(|report| report.voters.iter().any(is_own));
    let is_still_listed = peer.found.members.iter().any(|listed| listed.id == member.0);
    if has_voter_here && !is_still_listed {
        return JoinAction::Archive;
    }
    let replicas = peer.running().map_or(0, |report| report.replicas);
    let has_vacancy = match boot.platform.admitted_size() {
        Some(size) => peer.found.members.len() < size + replicas,
        None => !now.is_lone && is_initial_member(boot, &boot.agent.name),
    };
    if has_vacancy {
        return JoinAction::Archive;
    }
    JoinAction::StayOut
}

/// The data stays in place until the recovered cluster grants a membership, because its only member may still fail.
pub(super) fn of_superseded(now: &JoinInputs<'_>, successor_cluster: u64) -> JoinAction {
    let Some((cluster, _)) = now.own else { return JoinAction::Archive };
    if now.boot.platform.excludes(&now.boot.agent.name) {
        return JoinAction::StayOut;
    }
    if let Some(action) = other_owner(now.boot, cluster) {
        return action;
    }
    let Some(peer) = successor_peer(now, successor_cluster) else {
        let resumes =
            if now.marks.awaits_restore { has_restore_failed } else { has_successor_given_way };
        if resumes(now, cluster) {
            return JoinAction::Reinstate;
        }
        let recovers = is_last_copy(now, successor_cluster);
        return JoinAction::AwaitRecoveredCluster { recovers };
    };
    if let Some(hold) = keep_unshared_writes(now) {
        return hold;
    }
    if !peer.has_quorum() {
        return no_quorum(now, peer.found.cluster);
    }
    JoinAction::JoinRequest { cluster: peer.found.cluster }
}

/// Compares the histories before a member gives up its data. `None` if the data may be archived.
pub(super) fn keep_unshared_writes(now: &JoinInputs<'_>) -> Option<JoinAction> {
    let ((_, member), (peer, meeting)) = now.own.zip(compare(now))?;
    if meeting.outcome == Outcome::Join {
        return None;
    }
    if let Some(concession) = peer.found.history().concession
        && concession.recovering_member == Some(HexId(member.0))
    {
        let peer_urls = vec![peer.address.to_string()];
        let successor = KnownCluster { cluster: peer.found.cluster, peer_urls };
        return Some(JoinAction::RecoverChosen { successor, revision: concession.revision });
    }
    Some(JoinAction::Hold { successor: peer.found.cluster, meeting })
}

/// A member of the cluster that goes on without the directory's member, and how the two histories compare.
pub(super) fn compare<'a>(now: &JoinInputs<'a>) -> Option<(&'a SeedResponse, Meeting)> {
    let (history, (cluster, _)) = now.history.zip(now.own)?;
    let weighed = |peer: &'a SeedResponse| (peer, history.weigh(&peer.found.history()));
    match now.state {
        DirectoryState::Superseded { successor_cluster } => {
            successor_peer(now, successor_cluster).map(weighed)
        }
        // After `--force-new-cluster`, the members of both sides respond with the same ID.
        DirectoryState::Removed
        | DirectoryState::Left
        | DirectoryState::Corrupt
        | DirectoryState::RolledBack { .. } => {
            let is_own = |peer: &&SeedResponse| {
                peer.found.cluster == cluster && !peer.found.members.is_empty()
            };
            let peers = now.answers.iter().filter(is_own).chain(replacing_peer(now, cluster));
            peers
                .map(weighed)
                .max_by_key(|(_, meeting)| (meeting.outcome == Outcome::Hold, meeting.own.writes))
        }
        DirectoryState::New | DirectoryState::Valid => None,
    }
}

/// A member of the newest cluster that has replaced the directory's, preferably one with a quorum.
pub(super) fn successor_peer<'a>(
    now: &JoinInputs<'a>,
    successor_cluster: u64,
) -> Option<&'a SeedResponse> {
    let (cluster, _) = now.own?;
    let published =
        now.marker().filter(|marker| marker.supersedes(cluster)).map(|marker| marker.cluster.0);
    let is_successor_cluster = |peer: &&SeedResponse| {
        let found = &peer.found;
        let is_named = found.cluster == successor_cluster || Some(found.cluster) == published;
        (is_named || found.replaces(cluster))
            && !found.members.is_empty()
            && !now.is_over(found.cluster)
    };
    now.answers.iter().filter(is_successor_cluster).max_by_key(|peer| peer.has_quorum())
}

/// Whether every address at which the successor was seen now belongs to a member of `cluster` that has a quorum.
/// A member that holds writes does not wait for that quorum, which may need it.
fn has_successor_given_way(now: &JoinInputs<'_>, cluster: u64) -> bool {
    let has_rejoined = |url: &String| {
        let address = PeerAddress::parse(url);
        now.answers.iter().any(|peer| {
            Some(&peer.address) == address.as_ref()
                && peer.found.cluster == cluster
                && (peer.has_quorum() || now.marks.holds_writes && peer.running().is_some())
        })
    };
    let urls = now.successor.map_or(&[][..], |successor| &successor.peer_urls);
    !urls.is_empty() && urls.iter().all(has_rejoined) && !now.is_over(cluster)
}

/// Whether the member that has stopped this one for a restore runs as a member of `cluster` again. Until its restore ends,
/// that member does not report that it runs.
fn has_restore_failed(now: &JoinInputs<'_>, cluster: u64) -> bool {
    let urls = now.successor.map_or(&[][..], |successor| &successor.peer_urls);
    let has_resumed = |peer: &SeedResponse| {
        peer.found.cluster == cluster
            && peer.running().is_some()
            && urls.iter().any(|url| PeerAddress::parse(url).as_ref() == Some(&peer.address))
    };
    now.answers.iter().any(has_resumed) && !now.is_over(cluster)
}

/// Whether `auto` may recover from superseded data: every member of `successor_cluster` responds and none has data. If there are
/// several copies, or a copy and a backup, an operator chooses.
fn is_last_copy(now: &JoinInputs<'_>, successor_cluster: u64) -> bool {
    let (boot, Some(marker)) = (now.boot, now.marker()) else { return false };
    if !boot.recovers || boot.has_backup {
        return false;
    }
    // Only the marker lists the members that must respond.
    if marker.cluster.0 != successor_cluster {
        return false;
    }
    if now.answers.iter().any(SeedResponse::has_data) {
        return false;
    }
    // A member or a seed that does not respond may have data.
    if now.absentee(&marker.members, &boot.platform).is_some() {
        return false;
    }
    absent_seed(boot.silent_seed.as_ref(), &boot.platform).is_none()
}

/// A member of a cluster that has replaced `cluster`.
fn replacing_peer<'a>(now: &JoinInputs<'a>, cluster: u64) -> Option<&'a SeedResponse> {
    now.answers.iter().find(|peer| match now.history {
        Some(history) => history.meet(&peer.found.history()).is_some(),
        None => peer.found.replaces(cluster),
    })
}

/// Decides for a member whose cluster has been superseded.
fn supersede(now: &JoinInputs<'_>, cluster: u64) -> JoinAction {
    // A member that has left records no successor. Its data may be newer than the successor's, so it waits to compare them.
    if now.state == DirectoryState::Left {
        let can_compare = replacing_peer(now, cluster).is_some();
        return if can_compare { JoinAction::Archive } else { await_former_cluster(cluster) };
    }
    let answered = replacing_peer(now, cluster).map(|peer| KnownCluster {
        cluster: peer.found.cluster,
        peer_urls: vec![peer.address.to_string()],
    });
    let published = now.marker().map(|marker| KnownCluster {
        cluster: marker.cluster.0,
        peer_urls: marker.peer_urls().collect(),
    });
    if let Some(successor) = answered.or(published)
        && successor.cluster != cluster
    {
        return JoinAction::Supersede(successor);
    }
    JoinAction::Wait(format!(
        "the witness has fenced cluster {cluster:x} for a recovery that has not finished; this member \
         keeps its data. If the recovering member is lost, stop this one and run quorate recover"
    ))
}

/// Returns an action if the directory belongs to another member or cluster, or its cluster has been superseded.
fn misplaced(now: &JoinInputs<'_>, cluster: u64) -> Option<JoinAction> {
    if let Some(action) = other_owner(now.boot, cluster) {
        return Some(action);
    }
    if replacing_peer(now, cluster).is_some()
        || now.marker().is_some_and(|marker| marker.supersedes(cluster))
    {
        if let Some(action) = repeated_restore::decide(now, cluster) {
            return Some(action);
        }
        return Some(supersede(now, cluster));
    }
    let own_cluster_responds = now.answers.iter().any(|peer| peer.found.cluster == cluster);
    // The data tells which clusters came before this one. Until it arrives, any other cluster may be one of them.
    if own_cluster_responds || now.marks.awaits_data {
        return None;
    }
    // The members of a cluster that this one has replaced stop when they meet it. A restored directory that clients have
    // written to is no wrong volume either.
    let is_predecessor = |peer: &SeedResponse| {
        let Some(history) = now.history else { return false };
        let other = peer.found.history();
        let is_source = history.ancestry.relation_to(&other.ancestry) == Relation::Descendant;
        other.meet(history).is_some() || is_source && history.has_own_writes()
    };
    // A response alone proves nothing: the address may have been reassigned to an unrelated cluster.
    let mut live_peers =
        now.answers.iter().filter(|peer| majority_responds(now, peer) && !is_predecessor(peer));
    let other = live_peers.find(|peer| expects_this_member(now, now.boot, peer))?;
    Some(JoinAction::Foreign(format!(
        "belongs to cluster {cluster:x}, but the member at {} belongs to cluster {:x}",
        other.address, other.found.cluster
    )))
}

/// Whether most members of `peer`'s cluster respond. The reported quorum is not trusted: a member left over after a
/// restore briefly believes that it still has a leader.
fn majority_responds(now: &JoinInputs<'_>, peer: &SeedResponse) -> bool {
    let mut responding = BTreeSet::new();
    for answer in now.answers {
        // A damaged or removed member reports its cluster too.
        let may_vote = !answer.is_damaged() && answer.holding() != Some(&DiskState::Retired);
        if may_vote && answer.found.cluster == peer.found.cluster {
            responding.insert(answer.member());
        }
    }
    !peer.found.members.is_empty() && responding.len() >= quorum_size(peer.found.members.len())
}

fn expects_this_member(now: &JoinInputs<'_>, boot: &BootInputs, peer: &SeedResponse) -> bool {
    let lists_this_address =
        peer.found.members.iter().any(|member| boot.agent.is_at(&member.peer_urls));
    let is_initial_peer =
        !now.is_lone && peer.agent().is_some_and(|agent| is_initial_member(boot, &agent.name));
    lists_this_address || is_initial_peer
}

/// Returns an action if the directory belongs to another member. A new name alone is accepted, because a recreated
/// container gets one on the same volume.
fn other_owner(boot: &BootInputs, cluster: u64) -> Option<JoinAction> {
    if tokens_differ(boot.token.as_ref(), boot.owner.token.as_ref())
        && let Some(action) = other_token(&boot.memory, cluster)
    {
        return Some(action);
    }
    let is_expected = |name: &String| {
        is_initial_member(boot, name)
            || boot.platform.desired_names.iter().any(|names| names.contains(name))
    };
    let (name, owner) = (&boot.agent.name, &boot.owner.name);
    if name != owner && is_expected(name) && is_expected(owner) {
        let evidence = format!("belongs to member {owner}, but this member is {name}");
        return Some(JoinAction::Foreign(evidence));
    }
    None
}

/// etcd ignores the token once it has data, so deployments change it unawares. The witness tells such a change from
/// another cluster's disk.
fn other_token(record: &ClusterRecord, cluster: u64) -> Option<JoinAction> {
    if let ClusterRecord::Formed(marker) = record
        && (marker.cluster.0 == cluster || marker.supersedes(cluster))
    {
        return None;
    }
    if let ClusterRecord::Unknown(reason) = record {
        return Some(JoinAction::Wait(format!(
            "the data was written with another --initial-cluster-token, and the witness cannot confirm that it \
             belongs to this cluster: {reason}; repair the witness, or set the former token"
        )));
    }
    let evidence = "belongs to a cluster with another --initial-cluster-token";
    Some(JoinAction::Foreign(evidence.to_owned()))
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
    let boot = now.boot;
    let may_have_others = boot.platform.admitted_size() > Some(1)
        || boot.fault.is_some()
        || matches!(boot.memory, ClusterRecord::Unknown(_));
    if now.has_seeds || !now.is_lone || may_have_others {
        return JoinAction::Wait(format!(
            "this member's data is corrupt; keeping it until cluster {cluster:x} has a quorum to rebuild \
             from; start the other members, or restore a backup"
        ));
    }
    let restores_backup = now.may_bootstrap && boot.recovers && boot.has_backup;
    if !restores_backup {
        return JoinAction::Unrecoverable;
    }
    if let Some(veto) = now.veto() {
        return JoinAction::Wait(veto.to_string());
    }
    // Once this directory is empty, the cluster has lost all its disks and is restored from the backup.
    JoinAction::Archive
}
