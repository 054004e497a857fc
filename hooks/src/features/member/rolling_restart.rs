//! Restarts a member that counts toward the quorum, one at a time. A hook that meets an obstacle returns, and a later
//! hook tries again.

use juju::Status;

use super::decide::Step;
use super::execute::Executor;
use crate::machine::restart::{self, RestartLock, RestartPurpose, RestartVerdict};
use crate::model::agent::AgentStatus;
use crate::model::error::Error;
use crate::model::health::Reason;
use crate::model::plan::{Outcome, Run};
use crate::model::status::{MemberText, TlsText};
use crate::model::stored_state::Generation;

impl Executor<'_> {
    pub(super) fn rolling_restart(
        &mut self,
        run: &Run,
        wanted: &Generation,
        outcome: Outcome,
    ) -> Result<Outcome, Error> {
        // The other members would reject this one at its new address. The issuer sees the CSR only after this hook.
        if self.facts.security.lacks_peer_address {
            let line = TlsText::AwaitingAnyCertificate.to_string();
            return Ok(outcome.hindered_by((Status::Waiting, line)));
        }
        // The voters do not depend on a replica, and must not wait for a lock that a distant one holds.
        if self.facts.agent.as_ref().is_some_and(|agent| agent.is_replica) {
            return self.switch_without_lock(run, wanted, Step::RollingRestart, outcome);
        }
        match restart::request_lock(self.unit, &mut self.stored.restart_wait)? {
            RestartLock::NotNeeded => {
                self.switch_without_lock(run, wanted, Step::RollingRestart, outcome)
            }
            RestartLock::Held => {
                let result = self.switch_with_lock(run, wanted, outcome);
                restart::release_lock(self.unit);
                result
            }
            // The holder may only be checking the same fault, which must stay in the status meanwhile.
            RestartLock::Taken => match self.fault_of_voter(self.facts.agent.as_ref(), wanted) {
                Some(fault) if self.is_postponement_lasting() => {
                    Ok(self.postponed(&fault, wanted, outcome))
                }
                _ => Ok(outcome.waiting_for(MemberText::AwaitingRestartLock)),
            },
            RestartLock::Alarm => Ok(outcome
                .hindered_by((Status::Blocked, MemberText::AlarmPreventsRestart.to_string()))),
        }
    }

    /// Restarts the member unless it must wait for another voter. The faulty unit itself does not wait, because the
    /// change may be what repairs it.
    fn switch_with_lock(
        &mut self,
        run: &Run,
        wanted: &Generation,
        outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let agent = self.unit.agent().status()?;
        let Some(fault) = self.fault_of_voter(agent.as_ref(), wanted) else {
            return self.try_change(run, wanted, outcome);
        };
        self.stored.restart_wait.postponed_since_s.get_or_insert(self.facts.now_s);
        if self.is_postponement_lasting() {
            return Ok(self.postponed(&fault, wanted, outcome));
        }
        // The previous holder of the lock has only just come back.
        Ok(outcome.waiting_for(MemberText::AwaitingRestartLock))
    }

    /// The fault of another voter that forbids this restart. A member whose agent does not respond may restart.
    fn fault_of_voter(&self, agent: Option<&AgentStatus>, wanted: &Generation) -> Option<Reason> {
        match restart::restart_verdict(agent?, self.purpose(wanted)) {
            RestartVerdict::Proceed => None,
            RestartVerdict::Postpone(fault) => Some(fault),
        }
    }

    fn is_postponement_lasting(&self) -> bool {
        let Some(since_s) = self.stored.restart_wait.postponed_since_s else { return false };
        self.facts.now_s.saturating_sub(since_s) >= self.unit.limits.settle_max.as_secs()
    }

    fn postponed(&self, fault: &Reason, wanted: &Generation, outcome: Outcome) -> Outcome {
        let status = if fault.is_transient() { Status::Waiting } else { Status::Blocked };
        let text = match self.purpose(wanted) {
            RestartPurpose::Upgrade => MemberText::UpgradePostponed(fault),
            RestartPurpose::Change => MemberText::RestartPostponed(fault),
        };
        outcome.hindered_by((status, text.to_string()))
    }

    fn purpose(&self, wanted: &Generation) -> RestartPurpose {
        let running = self.stored.running.as_ref();
        let is_release_new = running.is_some_and(|running| running.release != wanted.release);
        if is_release_new { RestartPurpose::Upgrade } else { RestartPurpose::Change }
    }
}
