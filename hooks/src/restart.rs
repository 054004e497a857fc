//! Restarts the member under a cluster-wide lock, and waits until it is ready.

use std::time::Duration;

use crate::agent::{Agent, AgentError, AgentStatus, State};
use crate::clock::wait_for;
use crate::command::CommandError;
use crate::health::{self, Reason};
use crate::limits::{LOCK_TTL, Limits};
use crate::service::Service;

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
    /// There is no quorum to store the lock, so a restart cannot disturb any client.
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
///
/// # Errors
///
/// When `quorate admin` cannot be run.
pub fn take_lock(agent: &Agent, limits: &Limits) -> Result<RestartLock, AgentError> {
    let mut last = RestartLock::NotNeeded;
    let deadline = std::time::Instant::now() + limits.no_quorum_max;
    let is_over = || std::time::Instant::now() >= deadline;
    let held =
        wait_for(limits.lock_max, limits.poll, || match agent.take_lock(RESTART, LOCK_TTL) {
            Ok(()) => Some(Ok(RestartLock::Held)),
            Err(error) if error.code() == "taken" => {
                last = RestartLock::Taken;
                None
            }
            // The restart may be meant to raise the quota. Clearing the alarm is safe, because a client write over the
            // quota raises it again. A busy client can win that race.
            Err(error) if error.code() == "no-space" => {
                last = RestartLock::Alarm;
                let is_held =
                    agent.disarm().and_then(|_| agent.take_lock(RESTART, LOCK_TTL)).is_ok();
                is_held
                    .then_some(Ok(RestartLock::Held))
                    .or_else(|| is_over().then_some(Ok(RestartLock::Alarm)))
            }
            Err(error) if error.code() == "corrupt" => Some(Ok(RestartLock::Alarm)),
            Err(AgentError::Command(error @ CommandError::NotRun { .. })) => {
                Some(Err(error.into()))
            }
            Err(_) => {
                (is_over() && last == RestartLock::NotNeeded).then_some(Ok(RestartLock::NotNeeded))
            }
        });
    held.unwrap_or(Ok(last))
}

/// The unreachable voters, if any. Waits briefly for a voter that has just restarted.
pub fn unreachable_voters(agent: &Agent, limits: &Limits) -> Option<Reason> {
    let mut silent = None;
    wait_for(limits.settle_max, limits.poll, || {
        let (_, reasons) = health::judge(&agent.status().ok()??, None);
        silent = reasons.into_iter().find(|reason| matches!(reason, Reason::Unreachable(_)));
        silent.is_none().then_some(())
    });
    silent
}

/// Releases the lock. If that fails, the lock expires after its TTL.
pub fn release_lock(agent: &Agent) {
    drop(agent.release_lock(RESTART));
}

/// Stops the service, waits until it has exited, and starts it. Two separate steps ensure that later responses come
/// from the new process.
///
/// # Errors
///
/// When systemctl fails.
pub fn restart(service: &Service) -> Result<(), CommandError> {
    service.stop()?;
    service.start()
}

/// Waits until the member is ready, and returns its last status. Gives up early on a crash-looping service.
///
/// # Errors
///
/// When `quorate admin` cannot be run.
pub fn wait_ready(
    agent: &Agent,
    service: &Service,
    time_max: Duration,
    poll: Duration,
) -> Result<Option<AgentStatus>, AgentError> {
    // Count from the current value: not every systemd version resets the counter on stop.
    let before = service.restarts().unwrap_or(0);
    let is_hopeless =
        || service.restarts().is_ok_and(|now| now.saturating_sub(before) >= RESTARTS_MAX);
    let mut last = Ok(None);
    wait_for(time_max, poll, || {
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

/// True if the status is the one that [`wait_ready`] waits for.
pub fn is_ready(status: Option<&AgentStatus>) -> bool {
    status.is_some_and(|status| status.state == State::Member && status.is_ready)
}
