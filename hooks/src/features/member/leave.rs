//! Removes members from the cluster: this unit's own, and those whose unit is gone.

use juju::{Hook, Level, Scope, Status};

use super::decide;
use super::execute::Executor;
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::error::{AgentError, CommandError, Error};
use crate::model::facts::ServiceState;
use crate::model::plan::Outcome;
use crate::model::stored_state::Leaving;

/// Status of the last member while it waits for joining units to become members.
const HANDING_OVER: &str = "leaving the cluster: waiting for another unit to replicate the data";

impl Executor<'_> {
    /// Leaves the cluster and stops the member. If it cannot leave, the Juju leader removes it later;
    /// if that would need this member's vote, it keeps serving and the hook fails, so Juju retries.
    pub(super) fn leave(&mut self, why: Leaving) -> Result<Outcome, Error> {
        self.unit.tools.status_set(Scope::Unit, Status::Maintenance, "leaving the cluster")?;
        self.remove_dead_members(self.facts.agent.as_ref());
        // The only member with the data leaves last, after joining members have replicated it. They catch up while this
        // unit's hooks run, so only its last hook waits for them.
        let others_stay = self.facts.others_stay();
        if others_stay && !self.is_last_chance() && self.is_last_voter() {
            self.unit.log(Level::Info, HANDING_OVER);
            let pending = Some(HANDING_OVER.to_owned());
            return Ok(Outcome { pending, ..self.as_found() });
        }
        let began = self.unit.host.elapsed();
        let waited = || self.unit.host.elapsed() - began;
        let is_starting = others_stay && self.facts.service == ServiceState::Up;
        let gone =
            self.unit.wait_for(self.unit.limits.leave_max, || match self.unit.agent().leave() {
                Ok(()) => Some("left the cluster".to_owned()),
                // After a reboot this hook may run before the member listens, and the member may have the only copy of the data.
                Err(AgentError::NotResponding(_))
                    if is_starting && waited() < self.unit.limits.ready_max =>
                {
                    None
                }
                Err(AgentError::NotResponding(line)) => Some(format!(
                    "the agent is not responding, so its member remains in the member list: {line}"
                )),
                Err(error) if error.code() == "last-voter" && !others_stay => {
                    Some("the last member keeps its data".to_owned())
                }
                // If the join completes after all, the cluster removes the joining member when it stays unreachable.
                Err(error)
                    if error.code() == "no-member"
                        && waited() >= self.unit.limits.no_member_max
                        && matches!(self.obstacle_to_stop(), Ok(None)) =>
                {
                    Some(
                        "this unit is not a cluster member, so there is no member to remove"
                            .to_owned(),
                    )
                }
                Err(AgentError::Command(CommandError::NotRun { program, source })) => {
                    Some(format!(
                        "cannot run {program}, so the member remains in the member list: {source}"
                    ))
                }
                Err(error) => {
                    self.unit.log(Level::Warning, &format!("leaving: {error}"));
                    self.remove_dead_members(self.unit.agent().status().ok().flatten().as_ref());
                    None
                }
            });
        if gone.is_none()
            && let Some(line) = self.obstacle_to_stop()?
        {
            self.unit.tools.status_set(Scope::Unit, Status::Blocked, &line)?;
            return Err(Error::CannotLeave(line));
        }
        let line = gone.unwrap_or_else(|| {
            "gave up leaving the cluster; the member remains in the member list".to_owned()
        });
        self.unit.log(Level::Info, &line);
        self.stay_stopped(why)
    }

    fn obstacle_to_stop(&self) -> Result<Option<String>, AgentError> {
        Ok(self
            .unit
            .agent()
            .status()?
            .and_then(|agent| decide::obstacle_to_stop(self.facts, &agent)))
    }

    /// Removes the unreachable members of other removed units, while this member's vote still helps.
    fn remove_dead_members(&self, agent: Option<&AgentStatus>) {
        let members = agent.filter(|agent| agent.is_ready).into_iter().flat_map(|one| &one.members);
        for member in members.filter(|member| decide::is_dead_and_removed(self.facts, member)) {
            remove_orphan(self.unit, &member.name);
        }
    }

    /// True if no later hook can retry what this hook leaves undone.
    fn is_last_chance(&self) -> bool {
        matches!(self.facts.hook, Hook::Stop | Hook::Storage { .. })
    }

    /// Tries to leave, and returns whether that failed because this member is the only voter.
    fn is_last_voter(&self) -> bool {
        matches!(self.unit.agent().leave(), Err(error) if error.code() == "last-voter")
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
