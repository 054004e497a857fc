//! Rolls back to the previous release at the operator's request.

use health::PREVIOUS_RELEASE;
use release::{Release, Releases};

use super::decide::rejected_release;
use crate::machine::restart::{self, RestartLock, RestartPurpose, RestartVerdict};
use crate::machine::unit::Unit;
use crate::model::agent::{State, is_ready};
use crate::model::error::Error;

/// The result of a rollback.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RollbackOutcome {
    /// The member is ready with the previous release.
    Done {
        /// ID of the release that was rolled back.
        from: String,
        /// ID of the release that now runs.
        to: String,
    },
    /// Nothing changed. The message gives the reason and the remedy.
    Refused(String),
}

/// Starts the previous release, and returns to the current one if it does not become ready. The rolled-back release is
/// not used again until the options select another release.
pub fn roll_back_release(unit: &Unit) -> Result<RollbackOutcome, Error> {
    let releases = Releases::new(unit.paths.software());
    let (Some(current), Some(previous)) = (releases.current()?, releases.previous()?) else {
        return Ok(refused("there is no previous release on this unit to roll back to"));
    };
    let mut stored = unit.stored()?;
    if stored.leaving.is_some() {
        return Ok(refused("this unit has left the cluster: its service stays down"));
    }
    if rejected_release(&stored) == Some(previous.id.to_string()) {
        return Ok(RollbackOutcome::Refused(format!(
            "the previous release {} was rolled back itself, so this unit keeps {}: to run another \
             release, set bin-source and source-sum",
            previous.id, current.id
        )));
    }
    if let Some(version) = unit.outdated_version(&previous) {
        return Ok(RollbackOutcome::Refused(format!(
            "the previous release {} is Quorate {version}, and this charm needs {PREVIOUS_RELEASE} or \
             later: roll back with the charm of {PREVIOUS_RELEASE}",
            previous.id
        )));
    }
    if let Some(data_dir) = &stored.data_dir
        && let Some(version) = unit.version_older_than_data(&previous, data_dir)
    {
        return Ok(RollbackOutcome::Refused(format!(
            "the previous release {} is Quorate {version}, which cannot read this member's database: \
             set bin-source and source-sum to that release, then replace each unit with a new one",
            previous.id
        )));
    }
    let status = unit.agent().status()?;
    let has_other_members =
        status.is_some_and(|status| status.state == State::Member && status.members.len() > 1);
    let lock = if has_other_members { restart::take_lock(unit)? } else { RestartLock::NotNeeded };
    match lock {
        RestartLock::Held | RestartLock::NotNeeded => {}
        RestartLock::Taken => return Ok(postponed("another member is restarting")),
        RestartLock::Alarm => return Ok(postponed("an alarm is active: run action alarm-list")),
    }
    if lock == RestartLock::Held
        && let RestartVerdict::Postpone(fault) =
            restart::wait_for_voters(unit, RestartPurpose::Change)
    {
        restart::release_lock(unit);
        return Ok(RollbackOutcome::Refused(format!(
            "cannot restart without losing quorum, {fault}"
        )));
    }
    let outcome = switch_or_return(unit, &releases, &current, &previous);
    if lock == RestartLock::Held {
        restart::release_lock(unit);
    }
    if let Ok(RollbackOutcome::Done { from, to }) = &outcome {
        stored.held_back = Some(from.clone());
        stored.is_proven = true;
        if let Some(running) = &mut stored.running {
            running.release.clone_from(to);
        }
        unit.save(&stored)?;
    }
    outcome
}

/// Starts `previous`. If that fails for any reason, starts `current` again.
fn switch_or_return(
    unit: &Unit,
    releases: &Releases,
    current: &Release,
    previous: &Release,
) -> Result<RollbackOutcome, Error> {
    let service = unit.service();
    let becomes_ready = |release: &Release| -> Result<bool, Error> {
        service.stop()?;
        releases.switch(&release.id)?;
        service.start()?;
        let status = restart::wait_ready(unit, unit.limits.ready_max)?;
        Ok(is_ready(status.as_ref()))
    };
    let (from, to) = (current.id.to_string(), previous.id.to_string());
    let failure = match becomes_ready(previous) {
        Ok(true) => return Ok(RollbackOutcome::Done { from, to }),
        Ok(false) => "did not become ready".to_owned(),
        Err(error) => format!("did not start ({error})"),
    };
    let state = if becomes_ready(current)? { "is running again" } else { "is not ready either" };
    Ok(RollbackOutcome::Refused(format!(
        "release {to} {failure}, {from} {state}: see journalctl -u {}",
        unit.paths.service()
    )))
}

fn postponed(obstacle: &str) -> RollbackOutcome {
    RollbackOutcome::Refused(format!("cannot restart now, {obstacle}; run this again afterwards"))
}

fn refused(line: &str) -> RollbackOutcome {
    RollbackOutcome::Refused(line.to_owned())
}
