//! Removes members from the cluster: this unit's own, and those whose unit is gone.

use std::time::Duration;

use json_types::error_code;
use juju::{Hook, Level, Status};

use super::decide::{self, ShutdownVerdict};
use super::execute::Executor;
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::error::{AgentError, CommandError, Error};
use crate::model::facts::ServiceState;
use crate::model::plan::Outcome;
use crate::model::status::MemberText;
use crate::model::stored_state::Leaving;

/// What follows one request to leave the cluster.
enum LeaveVerdict {
    /// Stop the member, and log this reason.
    Stop(String),
    /// Keep the member running, and repeat the request.
    Retry,
}

impl Executor<'_> {
    /// Leaves the cluster and stops the member. If it cannot leave, the Juju leader removes it later;
    /// if that would need this member's vote, it keeps serving and the hook fails, so Juju retries.
    pub(super) fn leave(&mut self, why: Leaving) -> Result<Outcome, Error> {
        self.unit.set_status(Status::Maintenance, MemberText::Leaving)?;
        self.remove_dead_members(self.facts.agent.as_ref());
        // The only member with the data leaves last, after joining members have replicated it. They catch up while this
        // unit's hooks run, so only its last hook waits for them.
        let others_stay = self.facts.others_stay();
        if others_stay && !self.is_last_chance() && self.is_last_voter() {
            let line = MemberText::HandingOver.to_string();
            self.unit.log(Level::Info, &line);
            return Ok(Outcome { pending: Some(line), ..self.as_found() });
        }
        let began = self.unit.host.elapsed();
        let reason_to_stop =
            self.unit.wait_for(self.unit.limits.leave_max, || match self.try_to_leave(began) {
                LeaveVerdict::Stop(reason) => Some(reason),
                LeaveVerdict::Retry => None,
            });
        if let Some(reason) = reason_to_stop {
            self.unit.log(Level::Info, &reason);
            return self.stay_stopped(why);
        }
        if let ShutdownVerdict::NeededForQuorum(line) = self.shutdown_verdict()? {
            self.unit.set_status(Status::Blocked, &line)?;
            return Err(Error::CannotLeave(line));
        }
        let line = "gave up leaving the cluster; the member remains in the member list";
        self.unit.log(Level::Info, line);
        self.stay_stopped(why)
    }

    /// Sends one request to leave. `began` is the host's elapsed time before the first attempt.
    fn try_to_leave(&self, began: Duration) -> LeaveVerdict {
        let Err(error) = self.unit.agent().leave() else {
            return LeaveVerdict::Stop("left the cluster".to_owned());
        };
        let waited = self.unit.host.elapsed() - began;
        let others_stay = self.facts.others_stay();
        if let AgentError::NotResponding(line) = &error {
            // After a reboot this hook may run before the member listens, and the member may have the only copy of the data.
            let may_be_starting =
                self.facts.service == ServiceState::Up && waited < self.unit.limits.ready_max;
            if others_stay && may_be_starting {
                return LeaveVerdict::Retry;
            }
            return LeaveVerdict::Stop(format!(
                "the agent is not responding, so its member remains in the member list: {line}"
            ));
        }
        if error.code() == error_code::LAST_VOTER && !others_stay {
            return LeaveVerdict::Stop("the last member keeps its data".to_owned());
        }
        // If the join completes after all, the cluster removes the joining member when it stays unreachable.
        if error.code() == error_code::NO_MEMBER
            && waited >= self.unit.limits.no_member_max
            && matches!(self.shutdown_verdict(), Ok(ShutdownVerdict::MayStop))
        {
            let line = "this unit is not a cluster member, so there is no member to remove";
            return LeaveVerdict::Stop(line.to_owned());
        }
        if let AgentError::Command(CommandError::NotRun { program, source }) = &error {
            return LeaveVerdict::Stop(format!(
                "cannot run {program}, so the member remains in the member list: {source}"
            ));
        }
        self.unit.log(Level::Warning, &format!("leaving: {error}"));
        self.remove_dead_members(self.unit.agent().status().ok().flatten().as_ref());
        LeaveVerdict::Retry
    }

    /// Judges the agent's current status. An agent that does not respond may stop.
    fn shutdown_verdict(&self) -> Result<ShutdownVerdict, AgentError> {
        let Some(agent) = self.unit.agent().status()? else { return Ok(ShutdownVerdict::MayStop) };
        Ok(decide::shutdown_verdict(self.facts, &agent))
    }

    /// Removes the unreachable members of other removed units, while this member's vote still helps.
    fn remove_dead_members(&self, agent: Option<&AgentStatus>) {
        let Some(agent) = agent else { return };
        if !agent.is_ready {
            return;
        }
        for member in &agent.members {
            if decide::is_dead_and_removed(self.facts, member) {
                remove_orphan(self.unit, &member.name);
            }
        }
    }

    /// True if no later hook can retry what this hook leaves undone.
    fn is_last_chance(&self) -> bool {
        matches!(self.facts.hook, Hook::Stop | Hook::Storage { .. })
    }

    /// Tries to leave, and returns whether that failed because this member is the only voter.
    fn is_last_voter(&self) -> bool {
        matches!(self.unit.agent().leave(), Err(error) if error.code() == error_code::LAST_VOTER)
    }

    pub(super) fn stay_stopped(&mut self, why: Leaving) -> Result<Outcome, Error> {
        if self.facts.paths.unit_file().exists() {
            self.unit.service().stop()?;
            self.unit.service().disable()?;
        }
        self.stored.leaving = Some(why);
        Ok(Outcome { service: Some(ServiceState::Down), ..Outcome::default() })
    }
}

/// Removes the member of a unit that is gone. A failed removal is retried in the next hook.
pub(crate) fn remove_orphan(unit: &Unit, name: &str) {
    match unit.agent().remove(name) {
        Ok(()) => unit.log(Level::Info, &format!("removed member {name}: its unit is gone")),
        Err(error) => unit.log(Level::Warning, &format!("cannot remove member {name}: {error}")),
    }
}
