//! Whom the leader takes out without having been asked: pure functions of what it knows.
//!
//! Nobody goes merely for being dead. It takes an alarm, the platform's word, or more voters than are
//! desired; and then the other voters are heard, because the leader's own view may be the wrong one.

use std::collections::BTreeMap;
use std::time::Duration;

use super::admission::{Candidate, Circumstances, Life};
use super::operation::RemovalReason;
use super::probe::Reach;
use super::quorum::check_removal;
use super::report::Report;

#[cfg(test)]
mod tests;

/// Why a member is to go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// Its data differ from the majority's; it comes back with a copy of theirs.
    Corrupt,
    /// It is silent, and the platform says that it does not exist.
    Gone,
    /// There are more voters than desired.
    Surplus,
}

/// A removal that is due, once it [`is_confirmed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Removal {
    pub(super) member: u64,
    pub(super) cause: Cause,
    pub(super) reason: RemovalReason,
}

/// The removals that are due, the most urgent first; only one of them is to be done. `steady_for` is the
/// time since leader, members, alarms or the desired state have changed.
pub(super) fn due(now: &Circumstances, steady_for: Duration) -> Vec<Removal> {
    let is_busy = now.operation.is_some() || now.is_changing;
    let is_steady = now.leads_for_certain && steady_for >= now.timers.steady_after();
    // Scaled to nothing, a cluster sleeps: all its members are to come back with their disks.
    if now.is_paused || is_busy || !is_steady || now.platform.desired_size == Some(0) {
        return Vec::new();
    }
    let removal = |cause| {
        move |member: &Candidate| Removal {
            member: member.id,
            cause,
            reason: reason(now, member, cause),
        }
    };
    let corrupt =
        voters(now).filter(|member| is_to_rebuild(now, member)).map(removal(Cause::Corrupt));
    let gone = voters(now).filter(|member| is_gone(now, member)).map(removal(Cause::Gone));
    let all = corrupt.chain(gone).chain(surplus(now).map(removal(Cause::Surplus)));
    let lives: Vec<_> = voters(now).map(|member| (member.id, member.life)).collect();
    all.filter(|removal| check_removal(&lives, removal.member).is_ok()).collect()
}

/// Whether the others bear a removal out: `reach` is what they find of the member, `reports` what they say
/// of themselves.
pub(super) fn is_confirmed(
    removal: Removal,
    now: &Circumstances,
    reach: Reach,
    reports: &BTreeMap<u64, Report>,
) -> bool {
    // A wrong size on the one member that happens to lead must not shrink the cluster.
    let size = now.platform.desired_size.map(|size| size as u64);
    let agrees = |voter: &Candidate| match reports.get(&voter.id) {
        Some(report) => report.desired_size == size,
        None => voter.life == Life::Silent,
    };
    let is_borne_out = match removal.cause {
        Cause::Corrupt => reports.get(&removal.member).is_some_and(|report| report.rejoins),
        Cause::Gone => reach == Reach::Unreached,
        Cause::Surplus => voters(now).all(agrees),
    };
    is_borne_out && !reports.values().any(|report| report.is_paused)
}

fn voters(now: &Circumstances) -> impl Iterator<Item = &Candidate> {
    now.members.iter().filter(|member| member.votes)
}

fn has_surplus(now: &Circumstances) -> bool {
    now.platform.desired_size.is_some_and(|size| voters(now).count() > size)
}

/// One vacancy at most, so that an outage cannot shrink the cluster step by step. Where no size is known, an
/// even number of voters is taken for one.
fn may_vacate(now: &Circumstances) -> bool {
    let count = voters(now).count();
    now.platform.desired_size.map_or(count % 2 == 1, |size| count >= size)
}

fn reason(now: &Circumstances, member: &Candidate, cause: Cause) -> RemovalReason {
    match cause {
        Cause::Corrupt => RemovalReason::Replaced,
        _ if has_surplus(now) || now.platform.excludes(&member.name) => RemovalReason::ScaleIn,
        _ => RemovalReason::Operator,
    }
}

/// Only from a majority of sound copies.
fn is_to_rebuild(now: &Circumstances, member: &Candidate) -> bool {
    let sound = voters(now).filter(|other| !other.is_corrupt && other.life == Life::Alive).count();
    member.is_corrupt && may_vacate(now) && sound > voters(now).count() / 2
}

fn is_gone(now: &Circumstances, member: &Candidate) -> bool {
    now.is_absent(member) && now.seems_dead(member) && may_vacate(now)
}

/// One that is not desired, where names are known; the dead first, the leader last, else the highest
/// ordinal. Where they are not known and somebody is silent, nobody goes until that one is back or dead.
fn surplus(now: &Circumstances) -> Option<&Candidate> {
    let knows_names = now.platform.desired_names.is_some();
    let eligible = voters(now).filter(|member| !knows_names || now.platform.excludes(&member.name));
    let chosen = eligible.max_by_key(|member| {
        let ordinal = (member.name.len(), &member.name);
        (member.life != Life::Alive, member.id != now.leader, ordinal)
    })?;
    let is_certain = chosen.life == Life::Alive
        || now.seems_dead(chosen)
        || (knows_names && !chosen.name.is_empty());
    (has_surplus(now) && is_certain).then_some(chosen)
}
