//! Chooses members for automatic removal: pure functions of the leader's view.
//!
//! A member is never removed just for being down. It takes an alarm, the platform reporting the member as gone, or
//! more voters than desired. The other voters must then confirm, because the leader's own view may be wrong.

use std::collections::BTreeMap;
use std::time::Duration;

use health::VoterSet;

use super::admission::{ClusterView, Liveness, MemberView};
use super::probe::Reachability;
use super::quorum::check_removal;
use super::report::VoterReport;
use crate::model::operation::RemovalReason;

#[cfg(test)]
mod tests;

/// Why a member is due for automatic removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RemovalCause {
    /// The member's data differs from the majority's. The member rejoins and receives a fresh copy.
    Corrupt,
    /// The member is silent, and the platform reports that the member does not exist.
    Gone,
    /// There are more voters than desired.
    Surplus,
}

/// A removal that is due, once it [`is_confirmed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Removal {
    pub(super) member: u64,
    pub(super) cause: RemovalCause,
    pub(super) reason: RemovalReason,
}

/// The removals that are due, most urgent first. The caller performs at most one. `steady_for` is the time since
/// the leader, the members, the alarms or the desired state last changed.
pub(super) fn due(now: &ClusterView, steady_for: Duration) -> Vec<Removal> {
    let is_busy = now.operation.is_some() || now.is_changing;
    let is_steady = now.leads_for_certain && steady_for >= now.timers.steady_after();
    // A cluster scaled to zero is suspended: all its members are expected to come back with their disks.
    if now.is_paused || is_busy || !is_steady || now.platform.desired_size == Some(0) {
        return Vec::new();
    }
    let mut removals = Vec::new();
    let serving = || now.members.iter().filter(|member| member.votes || member.is_replica);
    for member in serving().filter(|member| is_to_rebuild(now, member)) {
        removals.push(removal_of(now, member, RemovalCause::Corrupt));
    }
    for member in serving().filter(|member| is_gone(now, member)) {
        removals.push(removal_of(now, member, RemovalCause::Gone));
    }
    if let Some(member) = surplus(now) {
        removals.push(removal_of(now, member, RemovalCause::Surplus));
    }
    let liveness: Vec<_> = voters(now).map(|member| (member.id, member.liveness)).collect();
    removals.retain(|removal| check_removal(&liveness, removal.member).is_ok());
    removals
}

/// The voters to remove before `leaver` leaves in a scale-in: those that are silent and that the platform no longer
/// desires either. They do not wait for [`due`], because the leaver's process exits within its grace period, and they
/// could then outnumber the live voters.
pub(super) fn due_before_leave(now: &ClusterView, leaver: u64) -> Vec<u64> {
    let is_undesired =
        |member: &&MemberView| !member.name.is_empty() && now.platform.excludes(&member.name);
    let is_scale_in = voters(now).filter(is_undesired).any(|member| member.id == leaver);
    if now.is_paused || !is_scale_in {
        return Vec::new();
    }
    let silent =
        voters(now).filter(is_undesired).filter(|member| member.liveness == Liveness::Silent);
    silent.map(|member| member.id).filter(|id| *id != leaver).collect()
}

/// Whether the other voters confirm a removal. `reach` is the result of their probes of the member, and `reports`
/// has their own settings and state.
pub(super) fn is_confirmed(
    removal: Removal,
    now: &ClusterView,
    reach: Reachability,
    reports: &BTreeMap<u64, VoterReport>,
) -> bool {
    if reports.values().any(|report| report.is_paused) {
        return false;
    }
    // A wrong size on the one member that happens to lead must not shrink the cluster.
    let size = now.platform.desired_size.map(|size| size as u64);
    let agrees = |voter: &MemberView| match reports.get(&voter.id) {
        Some(report) => report.desired_size == size,
        None => voter.liveness == Liveness::Silent,
    };
    match removal.cause {
        RemovalCause::Corrupt => reports.get(&removal.member).is_some_and(|report| report.rejoins),
        RemovalCause::Gone => reach == Reachability::Unreached,
        RemovalCause::Surplus => voters(now).all(agrees),
    }
}

fn voters(now: &ClusterView) -> impl Iterator<Item = &MemberView> {
    now.members.iter().filter(|member| member.votes)
}

fn has_surplus(now: &ClusterView) -> bool {
    let count = voters(now).filter(|member| member.fills_a_place()).count();
    now.platform.desired_size.is_some_and(|size| count > size)
}

/// Allows at most one vacancy, so that an outage cannot shrink the cluster step by step. If the desired size is
/// unknown, an even number of voters counts as a vacancy.
fn may_vacate(now: &ClusterView) -> bool {
    let count = voters(now).count();
    match now.platform.desired_size {
        Some(size) => count >= size,
        None => count % 2 == 1,
    }
}

fn removal_of(now: &ClusterView, member: &MemberView, cause: RemovalCause) -> Removal {
    let reason = if cause == RemovalCause::Corrupt || (member.is_replica && member.name.is_empty())
    {
        RemovalReason::Replaced
    } else if has_surplus(now) || now.platform.excludes(&member.name) {
        RemovalReason::ScaleIn
    } else {
        RemovalReason::Operator
    };
    Removal { member: member.id, cause, reason }
}

/// A corrupt member is rebuilt only if a majority of the voters is alive and not corrupt.
fn is_to_rebuild(now: &ClusterView, member: &MemberView) -> bool {
    let has_sound_quorum = VoterSet::new(voters(now))
        .is_quorum(|other| !other.is_corrupt && other.liveness == Liveness::Alive);
    member.is_corrupt && (member.is_replica || may_vacate(now)) && has_sound_quorum
}

fn is_gone(now: &ClusterView, member: &MemberView) -> bool {
    if member.is_replica {
        // A replica that was admitted and never reached has no name by which a platform could report it.
        let has_never_served = member.name.is_empty() && member.incarnation.is_some();
        return now.seems_dead(member) && (now.is_absent(member) || has_never_served);
    }
    now.is_absent(member) && now.seems_dead(member) && may_vacate(now)
}

/// Picks a surplus voter. If the desired names are known, only voters outside them are eligible. Unresponsive
/// voters go first and the leader last; ties go to the highest ordinal. If the names are unknown and a voter is
/// unresponsive, none is picked until that voter is back or counts as dead.
fn surplus(now: &ClusterView) -> Option<&MemberView> {
    if !has_surplus(now) {
        return None;
    }
    let knows_names = now.platform.desired_names.is_some();
    let eligible = voters(now).filter(|member| {
        member.fills_a_place() && (!knows_names || now.platform.excludes(&member.name))
    });
    let chosen = eligible.max_by_key(|member| {
        let ordinal = (member.name.len(), &member.name);
        (member.liveness != Liveness::Alive, member.id != now.leader, ordinal)
    })?;
    let is_excluded_by_name = knows_names && !chosen.name.is_empty();
    if is_excluded_by_name || chosen.liveness == Liveness::Alive || now.seems_dead(chosen) {
        return Some(chosen);
    }
    None
}
