//! Rolls out release and option changes. One member tries a change first, and the others skip it if it fails.

use juju::{Status, UnitName};

use super::decide::Step;
use super::execute::Executor;
use super::read::ports_in_use;
use crate::machine::agent::Agent;
use crate::model::agent::is_ready;
use crate::model::error::Error;
use crate::model::plan::{Outcome, Run, StatusMessage};
use crate::model::settings::Settings;
use crate::model::stored_state::Generation;
use crate::model::trial::{self, TRIAL_TTL};

impl Executor<'_> {
    /// The reason not to try `wanted` at all, if any.
    pub(super) fn refusal(
        &self,
        settings: &Settings,
        wanted: &Generation,
    ) -> Result<Option<StatusMessage>, Error> {
        let change = self.change(settings, wanted);
        if let Some(refused) = &self.stored.refused
            && (refused.generation == *wanted || change.is_some() && refused.change == change)
            && (!refused.is_for_ports || !self.taken_ports(settings).is_empty())
            && !(refused.is_inconclusive && is_ready(self.facts.agent.as_ref()))
        {
            return Ok(Some((Status::Blocked, refused.message.clone())));
        }
        if self.stored.running.as_ref() == Some(wanted) {
            return Ok(None);
        }
        let peer = self.facts.peer.as_ref();
        match peer.zip(change).and_then(|(peer, change)| trial::failed_at(peer, &change)) {
            Some(unit) => {
                Ok(Some((Status::Blocked, self.failed_elsewhere(wanted, &unit.to_string()))))
            }
            None => self.check(settings, &wanted.release),
        }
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
        let is_change = last.release != wanted.release
            || self.stored.options.as_ref().is_some_and(|options| *options != settings.options);
        is_change.then(|| trial::name(&wanted.release, &settings.options))
    }

    /// The message for a change that is skipped because it failed on another unit.
    fn failed_elsewhere(&self, wanted: &Generation, unit: &str) -> String {
        let last = self.stored.running.as_ref().map(|last| last.release.as_str());
        match last.filter(|last| *last != wanted.release) {
            Some(last) => format!(
                "release {} did not become ready on {unit}, this unit keeps {last}: {}",
                wanted.release, self.release.remedy
            ),
            None => format!(
                "the member of {unit} did not become ready with this configuration, so this unit keeps the \
                 previous one: correct the changed options"
            ),
        }
    }

    /// Applies the change while this member holds the restart lock, unless the same change failed on another member.
    pub(super) fn try_change(
        &mut self,
        run: &Run,
        wanted: &Generation,
        step: Step,
        outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let Some(change) = self.change(&run.settings, wanted) else {
            return self.switch_generation(run, wanted, step, outcome);
        };
        if let Some(unit) = begin_trial(&self.unit.agent(), &change) {
            let problem = Some(self.failed_elsewhere(wanted, &unit));
            return Ok(Outcome { problem, settings: self.last_good(run), ..outcome });
        }
        let outcome = self.switch_generation(run, wanted, step, outcome)?;
        if is_ready(outcome.agent.as_ref()) && self.stored.refused.is_none() {
            end_trial(&self.unit.agent(), &change);
        }
        Ok(outcome)
    }
}

/// Begins the trial of a change. Returns the unit on which the change already failed, if any; it must not be tried here
/// then.
pub(super) fn begin_trial(agent: &Agent<'_>, change: &str) -> Option<String> {
    match agent.take_lock(&trial::lock_name(change), TRIAL_TTL) {
        Err(error) if error.code() == "taken" => {
            let holder = error.holder();
            let unit = UnitName::from_member_name(holder);
            Some(unit.map_or_else(|| holder.to_owned(), |unit| unit.to_string()))
        }
        // Proceed even if the request fails: this member still holds the restart lock.
        _ => None,
    }
}

/// Ends a trial that succeeded or may be repeated.
pub(super) fn end_trial(agent: &Agent<'_>, change: &str) {
    agent.release_lock(&trial::lock_name(change));
}
