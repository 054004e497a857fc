//! Removes members from the cluster: this unit's own, and those whose unit is gone.

use std::time::Duration;

use json_types::error_code;
use juju::{Hook, Level, Scope, Status};

use super::decide::{self, ShutdownVerdict};
use super::execute::Executor;
use crate::machine::unit::Unit;
use crate::model::agent::{AgentStatus, State};
use crate::model::error::{AgentError, CommandError, Error};
use crate::model::facts::{Facts, ServiceState};
use crate::model::plan::Outcome;
use crate::model::status::{MemberText, with_unit_prefix};
use crate::model::stored_state::Leaving;

/// The pause between two requests to leave. Each also calls the Juju controller.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// What follows one request to leave the cluster.
enum LeaveVerdict {
    /// Stop the member, and log this reason.
    Stop(String),
    /// The only member with the data leaves last, after a joining member has replicated it.
    AwaitHandOver,
    /// Keep the member running, and repeat the request.
    Retry,
}

impl Executor<'_> {
    /// Leaves the cluster and stops the member. If it cannot leave, the Juju leader removes it later;
    /// if that would need this member's vote, it keeps serving and the unit's last hook fails, so Juju retries.
    pub(super) fn leave(&mut self, why: Leaving) -> Result<Outcome, Error> {
        self.show_leaving(self.facts.agent.as_ref())?;
        self.remove_dead_members(self.facts.agent.as_ref());
        if !self.is_last_chance() {
            return self.leave_or_return(why);
        }
        // Juju removes the unit or its storage when this hook ends, so no deadline can replace this wait.
        let began = self.unit.host.elapsed();
        let reason_to_stop = self.unit.wait_for(self.unit.limits.leave_max, || {
            match self.try_to_leave(self.unit.host.elapsed() - began) {
                LeaveVerdict::Stop(reason) => Some(reason),
                LeaveVerdict::AwaitHandOver | LeaveVerdict::Retry => {
                    self.unit.host.sleep(RETRY_PAUSE);
                    None
                }
            }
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

    /// Tries once, in a hook that more hooks follow. Joining members catch up while those run.
    fn leave_or_return(&mut self, why: Leaving) -> Result<Outcome, Error> {
        let agent = self.facts.agent.as_ref();
        let problem = self.obstacle(agent);
        let is_unready = agent.is_some_and(|agent| {
            matches!(agent.state, State::Member | State::Leaving) && !agent.is_ready
        });
        // The agent would keep such a request for a minute, in each of the hooks.
        let verdict = if problem.is_some() || is_unready {
            LeaveVerdict::Retry
        } else {
            self.try_to_leave(Duration::ZERO)
        };
        match verdict {
            LeaveVerdict::Stop(reason) => {
                self.unit.log(Level::Info, &reason);
                self.stay_stopped(why)
            }
            LeaveVerdict::AwaitHandOver => {
                self.unit.log(Level::Info, &MemberText::HandingOver.to_string());
                Ok(self.as_found().waiting_for(MemberText::HandingOver))
            }
            LeaveVerdict::Retry => {
                let outcome = self.as_found().waiting_for(MemberText::Leaving);
                Ok(Outcome { problem, ..outcome })
            }
        }
    }

    /// Shows that the member is leaving, or why it cannot.
    fn show_leaving(&self, agent: Option<&AgentStatus>) -> Result<(), Error> {
        match self.obstacle(agent) {
            Some(line) => {
                self.unit.set_status(Status::Blocked, &line)?;
                // No other unit can set the application's status while this one leads.
                if self.facts.is_juju_leader {
                    let line = with_unit_prefix(&self.facts.unit, &line);
                    self.unit.tolerate(self.unit.tools.status_set(
                        Scope::App,
                        Status::Blocked,
                        &line,
                    ));
                }
            }
            None if agent.is_some_and(is_only_voter) && self.facts.others_stay() => {
                self.unit.set_status(Status::Maintenance, MemberText::HandingOver)?;
            }
            None => self.unit.set_status(Status::Maintenance, MemberText::Leaving)?,
        }
        Ok(())
    }

    /// The message if a fault of another voter keeps the member from leaving.
    fn obstacle(&self, agent: Option<&AgentStatus>) -> Option<String> {
        let agent = agent?;
        if is_only_voter(agent) {
            return None;
        }
        match decide::shutdown_verdict(self.facts, agent) {
            ShutdownVerdict::NeededForQuorum(line) => Some(line),
            ShutdownVerdict::MayStop => None,
        }
    }

    /// Sends one request to leave. `waited` is the time since this hook's first one.
    fn try_to_leave(&self, waited: Duration) -> LeaveVerdict {
        let Err(error) = self.unit.agent().leave() else {
            return LeaveVerdict::Stop("left the cluster".to_owned());
        };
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
        if error.code() == error_code::LAST_VOTER {
            if others_stay {
                return LeaveVerdict::AwaitHandOver;
            }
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
        let agent = self.unit.agent().status().ok().flatten();
        self.unit.tolerate(self.show_leaving(agent.as_ref()));
        self.remove_dead_members(agent.as_ref());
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
        // The operator may have followed the status, and removed a dead unit during this hook.
        let goal = self.facts.goal.as_ref().and_then(|_| self.unit.tools.goal_state().ok());
        let goal = goal.filter(|goal| goal.contains_key(&self.facts.unit));
        let facts = Facts { goal: goal.or_else(|| self.facts.goal.clone()), ..self.facts.clone() };
        for member in &agent.members {
            if decide::is_dead_and_removed(&facts, member) {
                remove_orphan(self.unit, &member.name);
            }
        }
    }

    /// True if no later hook can retry what this hook leaves undone.
    fn is_last_chance(&self) -> bool {
        matches!(self.facts.hook, Hook::Stop | Hook::Storage { .. })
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

fn is_only_voter(agent: &AgentStatus) -> bool {
    !agent.is_learner && agent.members.iter().filter(|member| !member.is_learner).count() == 1
}

/// Removes the member of a unit that is gone. A failed removal is retried in the next hook.
pub(crate) fn remove_orphan(unit: &Unit, name: &str) {
    match unit.agent().remove(name) {
        Ok(()) => unit.log(Level::Info, &format!("removed member {name}: its unit is gone")),
        Err(error) => unit.log(Level::Warning, &format!("cannot remove member {name}: {error}")),
    }
}
