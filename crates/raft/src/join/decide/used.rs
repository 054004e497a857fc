//! A directory that has a member, or had one.

use std::collections::BTreeSet;

use super::{Action, Memory, Situation, Surroundings};
use crate::join::directory::DirectoryState;
use crate::join::probe::Answer;
use crate::owner::tokens_differ;

pub(super) fn of_member(now: &Situation<'_>) -> Action {
    let Some((cluster, member)) = now.own else { return Action::Resume };
    if let Some(action) = misplaced(now, cluster) {
        return action;
    }
    let has_removed =
        |it: &Answer| it.found.cluster == cluster && it.found.removed.contains(&member.0);
    match now.state {
        DirectoryState::Corrupt => corrupt(now, cluster),
        DirectoryState::RolledBack { .. } if now.quorate(cluster).is_some() => {
            Action::Claim { cluster }
        }
        DirectoryState::RolledBack { .. } => Action::Wait(format!(
            "its disk was rolled back; keeps its data until cluster {cluster:x} has a quorum; if most disks \
             were, stop the member with the newest and run quorate recover"
        )),
        _ if now.answers.iter().any(has_removed) => Action::Retire,
        _ => Action::Resume,
    }
}

pub(super) fn of_former_member(now: &Situation<'_>) -> Action {
    let has_left = now.state == DirectoryState::Left;
    let Some((boot, (cluster, member))) = now.boot.zip(now.own) else {
        return if has_left && !now.has_seeds { Action::StayAway } else { Action::Archive };
    };
    let is_named = boot.platform.desired_names.as_ref().map(|it| it.contains(&boot.agent.name));
    if is_named == Some(false) || (has_left && is_named.is_none()) {
        return Action::StayAway;
    }
    if let Some(action) = misplaced(now, cluster) {
        return action;
    }
    let Some(peer) = now.quorate(cluster) else {
        return Action::Wait(format!(
            "is no member of cluster {cluster:x} any more, and waits for one with a quorum to answer"
        ));
    };
    let told = || now.answers.iter().filter_map(Answer::running);
    let is_wanted = if told().any(|it| it.scaled_in.contains(&member.0)) {
        false
    } else if told().any(|it| it.dismissed.contains(&member.0)) {
        let is_listed = !now.is_lone && is_founder(boot, &boot.agent.name);
        boot.platform.admitted_size().map_or(is_listed, |size| peer.found.members.len() < size)
    } else {
        true
    };
    if is_named.unwrap_or(is_wanted) { Action::Archive } else { Action::StayAway }
}

/// The directory is not this member's, or its cluster is over.
fn misplaced(now: &Situation<'_>, cluster: u64) -> Option<Action> {
    if let Some(reason) = now.boot.and_then(other_owner) {
        return Some(Action::Foreign(reason));
    }
    if now.is_over(cluster) {
        return Some(Action::Archive);
    }
    let boot = now.boot.filter(|_| now.answers.iter().all(|it| it.found.cluster != cluster))?;
    // An address alone may have gone to a stranger.
    let expects_this = |it: &&Answer| {
        it.found.members.iter().any(|member| boot.agent.is_at(&member.peer_urls))
            || it.agent().is_some_and(|agent| !now.is_lone && is_founder(boot, &agent.name))
    };
    // Counted, not asked: one left over after a restore believes in its leader for a moment.
    let lives = |one: &&Answer| {
        let fellows = now.answers.iter().filter(|it| it.found.cluster == one.found.cluster);
        let fellows: BTreeSet<_> = fellows.map(|it| it.found.speaker.map(|it| it.member)).collect();
        fellows.len() > one.found.members.len() / 2 && !one.found.members.is_empty()
    };
    let other = now.answers.iter().filter(lives).find(expects_this)?;
    Some(Action::Foreign(format!(
        "belongs to cluster {cluster:x}, and the member at {} to cluster {:x}",
        other.address, other.found.cluster
    )))
}

/// A new name alone is a container that was made anew on its volume.
fn other_owner(boot: &Surroundings) -> Option<String> {
    if tokens_differ(boot.token.as_ref(), boot.owner.token.as_ref()) {
        return Some("belongs to a cluster with another --initial-cluster-token".to_owned());
    }
    let is_expected = |name: &String| {
        is_founder(boot, name) || boot.platform.desired_names.iter().any(|it| it.contains(name))
    };
    let (name, owner) = (&boot.agent.name, &boot.owner.name);
    let is_other = name != owner && is_expected(name) && is_expected(owner);
    is_other.then(|| format!("belongs to member {owner}, and this is {name}"))
}

fn is_founder(boot: &Surroundings, name: &str) -> bool {
    boot.founders.iter().any(|founder| founder.name == name)
}

fn corrupt(now: &Situation<'_>, cluster: u64) -> Action {
    if now.quorate(cluster).is_some() {
        return Action::Claim { cluster };
    }
    let may_have_others = now.boot.is_some_and(|boot| {
        boot.platform.admitted_size() > Some(1)
            || boot.fault.is_some()
            || matches!(boot.memory, Memory::Unknown(_))
    });
    if now.has_seeds || !now.is_lone || may_have_others {
        return Action::Wait(format!(
            "its data are corrupt; keeps them until cluster {cluster:x} has a quorum to rebuild them from"
        ));
    }
    match now.may_found && now.boot.is_some_and(|boot| boot.recovers && boot.has_backup) {
        // Empty, it has lost all disks of its cluster.
        true => now.veto().map_or(Action::Archive, Action::Wait),
        false => Action::GiveUp,
    }
}
