//! Rolls out release and option changes. One member tries a change first, and the others skip it if it fails.

use json_types::error_code;
use juju::UnitName;

use super::decide::Step;
use super::execute::Executor;
use super::read::ports_in_use;
use crate::machine::agent::Agent;
use crate::model::agent::is_ready;
use crate::model::error::Error;
use crate::model::plan::{Outcome, Run};
use crate::model::settings::Settings;
use crate::model::status::MemberText;
use crate::model::stored_state::{Generation, RefusedGeneration};
use crate::model::trial::{self, TRIAL_TTL};

/// Whether the member may be started with the wanted generation. If not, it keeps the last good one.
pub(super) enum ChangeVerdict {
    Proceed,
    /// A later hook decides. Carries the status message.
    Wait(String),
    /// The operator must act. Carries the status message.
    Refuse(String),
}

/// Whether this member may begin the trial of a change.
enum TrialVerdict {
    Proceed,
    /// This other unit began the same trial and has not ended it.
    FailedOn(String),
}

impl Executor<'_> {
    /// Judges `wanted` before the service is touched.
    pub(super) fn change_verdict(
        &self,
        settings: &Settings,
        wanted: &Generation,
    ) -> Result<ChangeVerdict, Error> {
        if let Some(line) = self.outdated_release(wanted)? {
            return Ok(ChangeVerdict::Refuse(line));
        }
        if let Some(version) = self.version_older_than_data(&wanted.release, settings)? {
            let text = MemberText::ReleaseOlderThanData { version: &version };
            return Ok(ChangeVerdict::Refuse(text.to_string()));
        }
        if let Some(refused) = &self.stored.refused
            && self.is_still_refused(refused, settings, wanted)
        {
            return Ok(ChangeVerdict::Refuse(refused.message.clone()));
        }
        if self.stored.running.as_ref() == Some(wanted) {
            return Ok(ChangeVerdict::Proceed);
        }
        if let Some(peer) = &self.facts.peer
            && let Some(change) = self.change(settings, wanted)
            && let Some(unit) = trial::failed_at(peer, &change, |it| self.facts.is_replica(it))
        {
            return Ok(ChangeVerdict::Refuse(self.failed_elsewhere(wanted, &unit.to_string())));
        }
        self.check(settings, &wanted.release)
    }

    /// True if `wanted` repeats what failed on this unit, and nothing justifies another trial.
    fn is_still_refused(
        &self,
        refused: &RefusedGeneration,
        settings: &Settings,
        wanted: &Generation,
    ) -> bool {
        let change = self.change(settings, wanted);
        let is_same_change = change.is_some() && refused.change == change;
        let is_repetition = refused.generation == *wanted || is_same_change;
        if !is_repetition {
            return false;
        }
        if refused.is_for_ports && self.taken_ports(settings).is_empty() {
            return false;
        }
        if refused.is_inconclusive && is_ready(self.facts.agent.as_ref()) {
            return false;
        }
        true
    }

    /// Newly configured ports that another program is using.
    pub(super) fn taken_ports(&self, settings: &Settings) -> Vec<u16> {
        let last = self.stored.options.as_ref();
        let is_own =
            |port: &u16| last.is_some_and(|last| [last.port, last.management_port].contains(port));
        let mut taken = ports_in_use(self.unit, &self.facts.addresses, &settings.options);
        taken.retain(|port| !is_own(port));
        taken
    }

    /// Name of the release or option change that `wanted` represents; `None` for a first start or a change local to
    /// this unit.
    pub(super) fn change(&self, settings: &Settings, wanted: &Generation) -> Option<String> {
        let last = self.stored.running.as_ref()?;
        let is_release_new = last.release != wanted.release;
        let are_options_new =
            self.stored.options.as_ref().is_some_and(|options| *options != settings.options);
        if is_release_new || are_options_new {
            return Some(trial::name(&wanted.release, &settings.options));
        }
        None
    }

    /// The message for a change that is skipped because it failed on another unit.
    fn failed_elsewhere(&self, wanted: &Generation, unit: &str) -> String {
        let last = self.stored.running.as_ref().map(|last| last.release.as_str());
        let (release, remedy) = (wanted.release.as_str(), self.release.remedy);
        let text = if last.is_some_and(|last| last != release) {
            MemberText::ReleaseFailedOn { release, unit, remedy }
        } else {
            MemberText::OptionsFailedOn { unit }
        };
        text.to_string()
    }

    /// Applies the change while this member holds the restart lock, unless the same change failed on another member.
    pub(super) fn try_change(
        &mut self,
        run: &Run,
        wanted: &Generation,
        outcome: Outcome,
    ) -> Result<Outcome, Error> {
        // The quorum that stored the lock takes the member back without another hook.
        let (step, ready_max) = (Step::RollingRestart, self.unit.limits.ready_max);
        let Some(change) = self.change(&run.settings, wanted) else {
            return self.switch_generation(run, wanted, step, ready_max, outcome);
        };
        if let TrialVerdict::FailedOn(unit) = begin_trial(&self.unit.agent(), &change) {
            let problem = Some(self.failed_elsewhere(wanted, &unit));
            return Ok(Outcome { problem, settings: self.last_good(run), ..outcome });
        }
        let outcome = self.switch_generation(run, wanted, step, ready_max, outcome)?;
        if is_ready(outcome.agent.as_ref()) && self.stored.refused.is_none() {
            end_trial(&self.unit.agent(), &change);
        }
        Ok(outcome)
    }
}

/// Begins the trial of a change, unless the change already failed on another unit.
fn begin_trial(agent: &Agent<'_>, change: &str) -> TrialVerdict {
    match agent.take_lock(&trial::lock_name(change), TRIAL_TTL) {
        Err(error) if error.code() == error_code::TAKEN => {
            let holder = error.holder();
            match UnitName::from_member_name(holder) {
                Some(unit) => TrialVerdict::FailedOn(unit.to_string()),
                None => TrialVerdict::FailedOn(holder.to_owned()),
            }
        }
        // Proceed even if the request fails: this member still holds the restart lock.
        _ => TrialVerdict::Proceed,
    }
}

/// Ends a trial that succeeded or may be repeated.
pub(super) fn end_trial(agent: &Agent<'_>, change: &str) {
    agent.release_lock(&trial::lock_name(change));
}
