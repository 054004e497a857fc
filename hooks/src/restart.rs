//! Stopping and starting the member: one at a time by a lock, and waiting until it is ready.

use std::time::Duration;

use crate::agent::{Agent, AgentError, AgentStatus, State};
use crate::clock::wait_for;
use crate::command::CommandError;
use crate::health::{self, Reason};
use crate::limits::{LOCK_TTL, Limits};
use crate::service::Service;

/// The lock that a member holds while it restarts.
const RESTART: &str = "restart";

/// Restarts by the service manager after which a member is not waited for any longer. The pause
/// between two of them (`RestartSec`) makes this more than ten seconds: longer than a port or a lock
/// of the process before stays held.
const RESTARTS_MAX: u64 = 10;

/// Whether this member may restart now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartLock {
    /// It holds the lock.
    Held,
    /// There is no majority to keep the lock, so nobody is served that a restart could disturb.
    NotNeeded,
    /// Another member is restarting.
    Taken,
    /// There is a majority, and an alarm keeps it from writing the lock: writes are refused.
    Alarm,
}

impl RestartLock {
    /// What keeps this member from restarting now.
    pub fn obstacle(self) -> Option<&'static str> {
        match self {
            Self::Held | Self::NotNeeded => None,
            Self::Taken => Some("another member is restarting"),
            Self::Alarm => Some("an alarm is on: run action alarm-list"),
        }
    }
}

/// Waits for the lock for restarts.
///
/// # Errors
///
/// When the agent cannot be asked at all.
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
            // More space may be what the restart is for. An alarm that is taken back lets no client's
            // write through: one that has no space raises it again. A busy client can be faster.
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

/// The voters that do not answer, if there are any. One that has just had its turn is waited for.
pub fn silent_voters(agent: &Agent, limits: &Limits) -> Option<Reason> {
    let mut silent = None;
    wait_for(limits.settle_max, limits.poll, || {
        let (_, reasons) = health::judge(&agent.status().ok()??, None);
        silent = reasons.into_iter().find(|reason| matches!(reason, Reason::Silent(_)));
        silent.is_none().then_some(())
    });
    silent
}

/// Releases the lock. One that cannot be released expires.
pub fn release_lock(agent: &Agent) {
    drop(agent.release_lock(RESTART));
}

/// Stops the service, waits until it is gone, and starts it. Two steps instead of one: what answers
/// afterwards is the new process.
///
/// # Errors
///
/// As the service manager says.
pub fn restart(service: &Service) -> Result<(), CommandError> {
    service.stop()?;
    service.start()
}

/// Waits until the member is ready; what it said last otherwise. Does not wait for a service whose
/// process ends again and again.
///
/// # Errors
///
/// When the agent cannot be asked at all.
pub fn wait_ready(
    agent: &Agent,
    service: &Service,
    time_max: Duration,
    poll: Duration,
) -> Result<Option<AgentStatus>, AgentError> {
    // Counted from here: not every service manager forgets at a stop.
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

/// True for a member that has what [`wait_ready`] waits for.
pub fn is_ready(status: Option<&AgentStatus>) -> bool {
    status.is_some_and(|status| status.state == State::Member && status.is_ready)
}
