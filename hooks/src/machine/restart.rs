//! Restarts the member under a cluster-wide lock, and waits until it is ready.

use std::time::Duration;

use health::{StopVerdict, VoterState};
use juju::Level;

use super::unit::Unit;
use crate::model::agent::{AgentStatus, State, is_ready};
use crate::model::error::{AgentError, CommandError};
use crate::model::health::{Reason, may_restart, other_voters, own_member};
use crate::model::limits::LOCK_TTL;

/// The lock that a member holds while it restarts.
const RESTART: &str = "restart";

/// Number of systemd restarts after which the hook stops waiting for the member. With `RestartSec` this takes more than
/// ten seconds, longer than the previous process can hold a port or a file lock.
const RESTARTS_MAX: u64 = 10;

/// Whether this member may restart now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartLock {
    /// This member holds the lock.
    Held,
    /// There is no quorum to store the lock, so a restart cannot disturb any client. Or this member cannot write, and is
    /// the only impaired voter, for which the others wait anyway.
    NotNeeded,
    /// Another member is restarting.
    Taken,
    /// There is a quorum, but an alarm rejects writes, including the lock.
    Alarm,
}

impl RestartLock {
    /// Why this member cannot restart now, if so.
    pub fn obstacle(self) -> Option<&'static str> {
        match self {
            Self::Held | Self::NotNeeded => None,
            Self::Taken => Some("another member is restarting"),
            Self::Alarm => Some("an alarm is active: run action alarm-list"),
        }
    }
}

/// Waits for the restart lock.
pub fn take_lock(unit: &Unit) -> Result<RestartLock, AgentError> {
    let (agent, limits) = (unit.agent(), &unit.limits);
    let mut last = RestartLock::NotNeeded;
    let deadline = unit.host.elapsed() + limits.no_quorum_max;
    let is_over = || unit.host.elapsed() >= deadline;
    let held = unit.wait_for(limits.lock_max, || match agent.take_lock(RESTART, LOCK_TTL) {
        Ok(()) => Some(Ok(RestartLock::Held)),
        Err(error) if error.code() == "taken" => {
            last = RestartLock::Taken;
            None
        }
        Err(error) if error.code() == "no-space" && is_only_impaired_voter(unit) => {
            Some(Ok(RestartLock::NotNeeded))
        }
        // The restart may be meant to raise the quota. Clearing the alarm is safe, because a client write over the
        // quota raises it again. A busy client can win that race.
        Err(error) if error.code() == "no-space" => {
            last = RestartLock::Alarm;
            let is_held = agent.disarm().and_then(|_| agent.take_lock(RESTART, LOCK_TTL)).is_ok();
            is_held
                .then_some(Ok(RestartLock::Held))
                .or_else(|| is_over().then_some(Ok(RestartLock::Alarm)))
        }
        Err(error) if error.code() == "corrupt" => Some(Ok(RestartLock::Alarm)),
        Err(AgentError::Command(error @ CommandError::NotRun { .. })) => Some(Err(error.into())),
        Err(error) => (is_over() && last == RestartLock::NotNeeded).then(|| {
            unit.log(Level::Warning, &format!("restarting without the restart lock: {error}"));
            Ok(RestartLock::NotNeeded)
        }),
    });
    held.unwrap_or(Ok(last))
}

fn is_only_impaired_voter(unit: &Unit) -> bool {
    let Some(agent) = unit.tolerate(unit.agent().status()).flatten() else { return false };
    let others = other_voters(&agent, |voter| voter.is_alive == Some(true));
    own_member(&agent).is_some_and(|own| !own.impairments.is_empty())
        && others.iter().all(|(_, state)| *state == VoterState::Serving)
}

/// Why the member restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartPurpose {
    /// An upgrade, which can always wait until every other voter serves.
    Upgrade,
    /// A change of the configuration or a rollback. It waits only if the cluster would lose its quorum.
    Change,
}

/// The other voter's fault that this member's restart must wait for, if any. Waits briefly for a voter that has just
/// restarted.
pub fn obstacle_to_restart(unit: &Unit, purpose: RestartPurpose) -> Option<Reason> {
    let mut obstacle = None;
    unit.wait_for(unit.limits.settle_max, || {
        obstacle = obstacle_in(&unit.tolerate(unit.agent().status())??, purpose);
        obstacle.is_none().then_some(())
    });
    obstacle
}

pub(crate) fn obstacle_in(agent: &AgentStatus, purpose: RestartPurpose) -> Option<Reason> {
    let (unit, state) = match may_restart(agent) {
        StopVerdict::Safe | StopVerdict::Interrupts => return None,
        StopVerdict::OtherFault(..) if purpose == RestartPurpose::Change => return None,
        StopVerdict::OtherFault(unit, state) | StopVerdict::LosesQuorum(unit, state) => {
            (unit, state)
        }
    };
    match state {
        VoterState::Impaired(impairment) => Some(Reason::Impaired(unit, impairment)),
        VoterState::Absent | VoterState::Serving => Some(Reason::Unreachable(vec![unit])),
    }
}

/// Releases the restart lock.
pub fn release_lock(unit: &Unit) {
    unit.agent().release_lock(RESTART);
}

/// Waits until the member is ready, and returns its last status. Gives up early on a crash-looping service.
pub fn wait_ready(unit: &Unit, time_max: Duration) -> Result<Option<AgentStatus>, AgentError> {
    let (agent, service) = (unit.agent(), unit.service());
    // Count from the current value: not every systemd version resets the counter on stop.
    let before = unit.tolerate(service.restarts()).unwrap_or(0);
    let is_hopeless = || {
        unit.tolerate(service.restarts())
            .is_some_and(|now| now.saturating_sub(before) >= RESTARTS_MAX)
    };
    let mut last = Ok(None);
    unit.wait_for(time_max, || {
        last = agent.status();
        match &last {
            Ok(Some(status)) if is_ready(Some(status)) || status.state == State::Left => Some(()),
            Err(_) => Some(()),
            Ok(None) => is_hopeless().then_some(()),
            Ok(Some(_)) => None,
        }
    });
    last
}
