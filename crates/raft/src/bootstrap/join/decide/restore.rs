//! Decides for an empty data directory when this member or a peer was told to restore a snapshot or backup.
//!
//! One member restores, and the others join its cluster. That member needs the witness's record of the old cluster to
//! replace, or else a majority of the initial members without usable data. The ID of a restored cluster ends with the
//! fingerprint of its data, so a member that starts late can tell whether its own order has been carried out.

use std::collections::BTreeSet;

use super::empty_directory::await_silent_pods;
use super::{BootInputs, ClusterRecord, JoinAction, JoinInputs, no_quorum};
use crate::bootstrap::join::loss::absent_seed;
use crate::bootstrap::join::probe::SeedResponse;
use crate::model::controller_config::Platform;
use crate::model::marker::Marker;
use crate::peer::RestoreOffer;

/// The data that this member was told to restore.
#[derive(Clone, Debug, Default)]
pub(in crate::bootstrap::join) struct RestoreInputs {
    /// Names the source in a sentence.
    pub(in crate::bootstrap::join) name: String,
    pub(in crate::bootstrap::join) offer: RestoreOffer,
    /// See [`RestoreInputs::applies_to`].
    pub(in crate::bootstrap::join) is_due: bool,
}

impl RestoreInputs {
    /// Whether this data may begin a cluster. Initial data may only begin the first one, or repeat an attempt whose
    /// cluster has never served clients.
    pub(in crate::bootstrap::join) fn applies_to(&self, witness: &ClusterRecord) -> bool {
        match witness {
            _ if self.offer.is_requested => true,
            ClusterRecord::Absent { .. } => true,
            ClusterRecord::Formed(marker) => {
                marker.is_quarantined && self.has_begun(marker.cluster.0)
            }
            ClusterRecord::None | ClusterRecord::Unknown(_) => false,
        }
    }

    /// Whether `cluster` was restored from this data.
    fn has_begun(&self, cluster: u64) -> bool {
        self.offer.fingerprint == Some(cluster as u32)
    }
}

/// The ID of a cluster that is restored from data with this `fingerprint`. `random` tells one restore from the next.
pub(in crate::bootstrap::join) fn restored_cluster_id(random: u32, fingerprint: u32) -> u64 {
    (u64::from(random.max(1)) << 32) | u64::from(fingerprint)
}

/// `None` if the directory follows the rules of any empty one.
pub(super) fn decide(now: &JoinInputs<'_>) -> Option<JoinAction> {
    let boot = now.boot?;
    let has_cluster = clusters(now).next().is_some();
    let requester = offers(now).filter(|(_, offer)| offer.is_requested).map(|(name, _)| name).min();
    match boot.restore.as_ref().filter(|own| own.is_due) {
        Some(own) if own.offer.is_requested => {
            Some(join_or_refuse(now, own).unwrap_or_else(|| begin(now, boot, own)))
        }
        _ if has_cluster => None,
        Some(own) if requester.is_none() => Some(begin(now, boot, own)),
        _ => requester.or(offers(now).map(|(name, _)| name).min()).map(await_peer),
    }
}

/// The responses of members whose cluster has not been superseded.
fn clusters<'a>(now: &JoinInputs<'a>) -> impl Iterator<Item = &'a SeedResponse> {
    now.answers.iter().filter(|it| !it.found.members.is_empty() && !now.is_over(it.found.cluster))
}

/// The peers that were told to restore, by name.
fn offers<'a>(now: &JoinInputs<'a>) -> impl Iterator<Item = (&'a str, RestoreOffer)> {
    let presences = now.answers.iter().filter_map(|it| it.presence.as_ref());
    presences.filter_map(|it| Some((it.agent.name.as_str(), it.restores?)))
}

fn await_peer(name: &str) -> JoinAction {
    JoinAction::Wait(format!(
        "waiting for {name} to restore the cluster; if this lasts, see the status of {name}"
    ))
}

/// A running cluster is joined if it has the requested data, and is never replaced.
fn join_or_refuse(now: &JoinInputs<'_>, own: &RestoreInputs) -> Option<JoinAction> {
    let rank = |it: &&SeedResponse| {
        (own.has_begun(it.found.cluster), it.has_quorum(), it.found.members.len())
    };
    let best = clusters(now).max_by_key(rank)?;
    let (at, cluster, name) = (&best.address, best.found.cluster, &own.name);
    Some(match (own.has_begun(cluster), best.has_quorum()) {
        (true, true) => JoinAction::JoinRequest { cluster },
        (true, false) => no_quorum(now, cluster),
        // A request that stayed pending would replace that cluster as soon as it is unreachable for a moment.
        (false, true) => JoinAction::RefuseRestore(format!(
            "not restoring {name}: cluster {cluster:x} serves other data at {at}, and this member joins it; to \
             restore, stop all members and move their data away first"
        )),
        (false, false) => JoinAction::Wait(format!(
            "not restoring {name}: {at} has other data, of cluster {cluster:x}, which may be newer; delete the \
             file and run quorate recover there, or stop that member and move its data away"
        )),
    })
}

fn begin(now: &JoinInputs<'_>, boot: &BootInputs, own: &RestoreInputs) -> JoinAction {
    let rivals = || offers(now).filter(|(_, it)| it.is_requested == own.offer.is_requested);
    let objection = difference(own, rivals())
        .or_else(|| holder(now, own))
        .or_else(|| now.veto())
        .or_else(|| agreement(now, boot, own));
    if let Some(reason) = objection {
        return JoinAction::Wait(format!("not restoring {}: {reason}", own.name));
    }
    let silent_pods = await_silent_pods(now, boot).filter(|_| now.marker().is_none());
    // A member that cannot read the data goes last, and then reports why.
    let turn = |(name, offer): (&str, RestoreOffer)| (offer.fingerprint.is_none(), name.to_owned());
    let own_turn = turn((&boot.agent.name, own.offer));
    match rivals().map(turn).min().filter(|first| *first <= own_turn) {
        Some((_, first)) => await_peer(&first),
        None => silent_pods.unwrap_or(JoinAction::Restore),
    }
}

fn difference<'a>(
    own: &RestoreInputs,
    mut rivals: impl Iterator<Item = (&'a str, RestoreOffer)>,
) -> Option<String> {
    let own = own.offer.fingerprint?;
    let (name, other) =
        rivals.find_map(|(name, it)| Some((name, it.fingerprint.filter(|it| *it != own)?)))?;
    Some(format!(
        "{name} was told to restore other data (fingerprint {other:08x} there, {own:08x} here); give all members \
         the same data"
    ))
}

/// A peer that is starting with data. Only an operator's request replaces data that a peer cannot use.
fn holder(now: &JoinInputs<'_>, own: &RestoreInputs) -> Option<String> {
    let blocks = |it: &&SeedResponse| it.has_data() && !(own.offer.is_requested && it.is_damaged());
    let peer = now.answers.iter().find(blocks)?;
    Some(format!("{} has data that may be newer; see the status of that member", peer.address))
}

/// Why neither the witness nor the peers allow the restore.
fn agreement(now: &JoinInputs<'_>, boot: &BootInputs, own: &RestoreInputs) -> Option<String> {
    let Some(size) = boot.desired_size() else {
        let fault = boot.fault.as_deref().unwrap_or_default();
        return Some(format!("the cluster's size is unknown, because {fault}; set --cluster-size"));
    };
    // A cluster that has grown has members that only its seeds name.
    let is_list_whole = boot.fault.is_none() && boot.silent_seed.is_none();
    let listed = boot.initial_members.len();
    let listed = if is_list_whole { listed } else { listed.max(size) };
    let needed = match &boot.memory {
        ClusterRecord::Unknown(reason) => {
            return Some(format!("{reason}; check --witness and --restore-from"));
        }
        ClusterRecord::Formed(_) if boot.is_backup_only => {
            let reason = "the store of --restore-from has backups that may be newer than the initial data; to \
                          restore the newest backup, unset the initial data, or else use an empty backup store";
            return Some(reason.to_owned());
        }
        ClusterRecord::Formed(marker) => return unreplaceable(now, marker, boot, own),
        ClusterRecord::Absent { is_durable: false } => listed,
        ClusterRecord::Absent { is_durable: true } | ClusterRecord::None => listed / 2 + 1,
    };
    let silent_seed = boot.silent_seed.as_ref().filter(|_| own.offer.is_requested);
    if let Some(seed) = absent_seed(silent_seed, &boot.platform) {
        return Some(format!(
            "{seed} does not answer and may have the cluster's data; start it, or set --cluster-size"
        ));
    }
    let responding = now.present().into_iter().map(|it| it.name).collect::<BTreeSet<_>>().len();
    (responding < needed).then(|| {
        format!(
            "only {responding} of {listed} members respond, and the others may still have the cluster's data; \
             start at least {needed}, or correct --initial-cluster"
        )
    })
}

/// The old cluster at this member's addresses is replaced even if it is only hung. Any other must be known to be lost:
/// it may come from this very restore, or be another cluster whose settings were copied.
fn unreplaceable(
    now: &JoinInputs<'_>,
    marker: &Marker,
    boot: &BootInputs,
    own: &RestoreInputs,
) -> Option<String> {
    let (cluster, urls) = (marker.cluster.0, Vec::from_iter(marker.peer_urls()));
    let is_here = boot.initial_members.iter().chain([&boot.agent]).any(|it| it.is_at(&urls));
    let is_restored =
        marker.superseded.iter().chain([&marker.cluster]).any(|it| own.has_begun(it.0));
    let which = match (marker.is_quarantined || is_restored, is_here) {
        (true, _) => "was restored already",
        (false, false) => "has other addresses",
        (false, true) => return None,
    };
    let existing_names = boot.platform.existing_names.clone();
    let absent =
        now.absentee(&marker.members, &Platform { existing_names, ..Platform::default() })?;
    Some(format!(
        "the witness records cluster {cluster:x}, which {which}, and {absent} does not answer; start that member, \
         or use a new witness if that cluster is permanently lost or is not to be replaced"
    ))
}

impl BootInputs {
    /// How many members a restored cluster is going to have; `None` if that is unknown.
    pub(in crate::bootstrap::join) fn desired_size(&self) -> Option<usize> {
        let listed = self.initial_members.len();
        self.platform.admitted_size().or((self.fault.is_none() || listed > 1).then_some(listed))
    }
}
