//! Decides for an empty data directory that finds no running cluster, depending on whether one ever existed.

use std::collections::BTreeSet;

use health::quorum_size;
use store::MemberId;

use super::{BootInputs, ClusterRecord, JoinAction, JoinInputs};
use crate::bootstrap::config::BootstrapPolicy;
use crate::bootstrap::join::loss::{Absentee, absent_seed};
use crate::bootstrap::join::probe::SeedResponse;
use crate::model::marker::{Marker, ProcessIdentity};
use crate::peer::DiskState;

/// The ID of the initial member that the witness records with this directory's incarnation.
pub(super) fn agreed_member_id(now: &JoinInputs<'_>) -> Option<MemberId> {
    let marker = now.marker()?;
    if now.is_over(marker.cluster.0) {
        return None;
    }
    let offer = now.boot.offer?;
    let own = marker.initial_members.iter().find(|member| member.incarnation == offer)?;
    Some(MemberId(own.id.0))
}

pub(super) fn decide(now: &JoinInputs<'_>) -> JoinAction {
    if let Some(holder) = now.answers.iter().find(|answer| answer.has_data()) {
        let (at, cluster) = (&holder.address, holder.found.cluster);
        return JoinAction::Wait(format!(
            "{at} has data of cluster {cluster:x}, which has no quorum; start its other members, or run quorate recover on the one with the newest data"
        ));
    }
    if let Some(marker) = now.marker() {
        return formed(now, now.boot, marker);
    }
    if !now.may_bootstrap {
        return JoinAction::Wait(nobody(now));
    }
    if now.past.is_some() {
        return JoinAction::Wait(format!(
            "{}; this data directory has joined or tried to join a cluster before, so it cannot bootstrap \
             one: to bootstrap, use an empty data directory",
            nobody(now)
        ));
    }
    if let Some(answer) = now.answers.iter().find(|answer| is_of_a_cluster(now, answer)) {
        return JoinAction::Wait(format!(
            "not bootstrapping: {} belongs to cluster {:x} and has no member list yet; start that cluster, \
             or empty that member's data directory",
            answer.address, answer.found.cluster
        ));
    }
    if let Some(veto) = now.veto() {
        return JoinAction::Wait(veto.to_string());
    }
    first_bootstrap(now, now.boot)
}

/// Whether the response shows an existing cluster. A peer with an empty member list is either another initial
/// member that is starting now, or was admitted to an existing cluster, possibly one that this member bootstrapped
/// before it lost its disk.
fn is_of_a_cluster(now: &JoinInputs<'_>, answer: &SeedResponse) -> bool {
    !answer.is_empty() && (now.is_lone || answer.found.cluster != now.initial_member.0)
}

/// Decides when a cluster has existed and no responding member has its data.
fn formed(now: &JoinInputs<'_>, boot: &BootInputs, marker: &Marker) -> JoinAction {
    let used = format!(
        "the token was used by cluster {:x}, and no member with its data answers",
        marker.cluster.0
    );
    let is_forced = boot.policy == BootstrapPolicy::Force && !marker.is_forced;
    let may_recreate = now.may_bootstrap && (is_forced || boot.recovers);
    if !may_recreate {
        let reason = format!(
            "{used}; start its members, restore a backup (quoratectl backup restore), use a new token or \
             witness, or discard its data with --bootstrap-policy force (which works once)"
        );
        let was_member = marker.members.iter().any(|member| boot.agent.stands_for(member));
        return if was_member { JoinAction::Wait(reason) } else { JoinAction::UsedToken(reason) };
    }
    if boot.restore.is_some() && !boot.has_backup {
        return JoinAction::Wait(format!(
            "{used}; the initial data is older, and there is no backup of that cluster: restore one, or empty the \
             witness to start from the initial data again"
        ));
    }
    if let Some(absent) = absent_holder(now, boot, marker, is_forced) {
        return JoinAction::Wait(format!(
            "{used}; {absent} does not answer and may have the data; start it, or restore a backup"
        ));
    }
    let empty_peers = now.answers.iter().filter(|answer| answer.is_empty() && !answer.is_replica());
    let lowest_name = empty_peers.filter_map(SeedResponse::agent).map(|peer| &peer.name).min();
    if let Some(first) = lowest_name
        && *first <= boot.agent.name
    {
        return JoinAction::Wait(format!("{used}; waiting for {first} to recreate the cluster"));
    }
    if let Some(veto) = now.veto() {
        return JoinAction::Wait(veto.to_string());
    }
    JoinAction::Recreate
}

/// A member or seed that does not respond and may have the data of the marker's cluster.
fn absent_holder(
    now: &JoinInputs<'_>,
    boot: &BootInputs,
    marker: &Marker,
    is_forced: bool,
) -> Option<Absentee> {
    if let Some(member) = now.absentee(&marker.members, &boot.platform) {
        return Some(member);
    }
    if !is_forced {
        return absent_seed(boot.silent_seed.as_ref(), &boot.platform);
    }
    let knows_initial_members = boot.fault.is_none();
    if knows_initial_members {
        return now.absentee(&boot.initial_members, &boot.platform);
    }
    None
}

fn first_bootstrap(now: &JoinInputs<'_>, boot: &BootInputs) -> JoinAction {
    if let ClusterRecord::Unknown(reason) = &boot.memory {
        return JoinAction::Wait(format!("{reason}; check --witness and --restore-from"));
    }
    if let Some(fault) = &boot.fault {
        return JoinAction::Wait(format!(
            "no cluster answers, and this member cannot bootstrap one: {fault}"
        ));
    }
    let by_witness = matches!(boot.policy, BootstrapPolicy::Witness | BootstrapPolicy::Force);
    if by_witness && let ClusterRecord::Absent { is_durable } = boot.memory {
        if let Some(wait) = await_silent_pods(now, boot) {
            return wait;
        }
        return propose(now, boot, is_durable);
    }
    // The cluster may have grown beyond its initial members.
    if boot.policy == BootstrapPolicy::Unanimous
        && let Some(wait) = await_silent_pods(now, boot)
    {
        return wait;
    }
    JoinAction::Bootstrap
}

/// Volumes outlive a StatefulSet and its ConfigMap. After a reinstall, a pod that has not answered may therefore hold
/// the only copy of a cluster that the witness does not know.
pub(super) fn await_silent_pods(now: &JoinInputs<'_>, boot: &BootInputs) -> Option<JoinAction> {
    let mut silent: BTreeSet<&str> = BTreeSet::new();
    if boot.witness_may_be_new {
        silent.extend(boot.initial_members.iter().map(|member| member.name.as_str()));
    }
    // Only a StatefulSet has desired names, and pods that keep their volumes.
    if boot.platform.desired_names.is_some()
        && let Some(pods) = &boot.platform.existing_names
    {
        silent.extend(pods.iter().map(String::as_str));
    }
    for agent in now.answers.iter().filter_map(SeedResponse::agent).chain([&boot.agent]) {
        silent.remove(agent.name.as_str());
    }
    let names = Vec::from_iter(silent).join(", ");
    if names.is_empty() {
        return None;
    }
    Some(JoinAction::Wait(format!(
        "not bootstrapping: no response from {names}, which may have the data of an earlier \
         installation; start every pod, or lower the number of replicas if this is a new cluster"
    )))
}

/// Proposes the initial members to the witness. A durable witness needs a majority of them, a volatile one all.
fn propose(now: &JoinInputs<'_>, boot: &BootInputs, is_durable: bool) -> JoinAction {
    let offer_of = |initial_member: &ProcessIdentity| {
        if initial_member.name == boot.agent.name {
            return boot.offer;
        }
        let told = now.answers.iter().filter_map(|answer| answer.presence.as_ref());
        told.filter(|presence| presence.agent.name == initial_member.name).find_map(|presence| {
            match presence.holding {
                DiskState::Empty { offer } => offer,
                _ => None,
            }
        })
    };
    let ready: Vec<_> = boot
        .initial_members
        .iter()
        .filter_map(|member| Some((member.clone(), offer_of(member)?)))
        .collect();
    // Copies of one empty directory share an incarnation and would all take the same member ID.
    let distinct: BTreeSet<_> = ready.iter().map(|(_, offer)| offer).collect();
    if distinct.len() < ready.len() {
        return JoinAction::Wait("several initial members have copies of the same data directory; empty those directories".to_owned());
    }
    let all = boot.initial_members.len();
    let is_quorum_ready = ready.len() >= quorum_size(all);
    let are_all_ready = ready.len() == all;
    if is_quorum_ready && (is_durable || are_all_ready) {
        return JoinAction::Propose(ready);
    }
    let missing = boot.initial_members.iter().filter(|member| offer_of(member).is_none());
    let missing: Vec<&str> = missing.map(|member| member.name.as_str()).collect();
    JoinAction::Wait(format!(
        "waiting for initial members: {}; start them, or correct --initial-cluster",
        missing.join(", ")
    ))
}

fn nobody(now: &JoinInputs<'_>) -> String {
    if now.has_seeds {
        "no member of the cluster answers at the seeds yet; check that one is running and that --join-seeds \
         has its peer URL"
            .to_owned()
    } else {
        "there are no seeds yet; name peer URLs of members with --join-seeds".to_owned()
    }
}
