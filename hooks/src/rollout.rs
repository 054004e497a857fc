//! Rolls out release and option changes. One member tries a change first, and the others skip it if it fails.

use crate::apply::Charm;
use crate::decide::{Run, Step};
use crate::error::Error;
use crate::report::Outcome;
use crate::restart;
use crate::settings::Settings;
use crate::stored_state::Generation;
use crate::{ports, refresh, software, trial};

impl Charm<'_> {
    /// The reason not to try `wanted` at all, if any.
    pub(crate) fn refusal(
        &self,
        settings: &Settings,
        wanted: &Generation,
    ) -> Result<Option<String>, Error> {
        let change = self.change(settings, wanted);
        if let Some(refused) = &self.stored.refused
            && (refused.generation == *wanted || change.is_some() && refused.change == change)
            && (!refused.is_for_ports || !self.taken_ports(settings).is_empty())
        {
            return Ok(Some(refused.message.clone()));
        }
        if self.stored.running.as_ref() == Some(wanted) {
            return Ok(None);
        }
        let peer = self.facts.peer.as_ref();
        match peer.zip(change).and_then(|(peer, change)| trial::failed_at(peer, &change)) {
            Some(unit) => Ok(Some(self.failed_elsewhere(wanted, &unit.to_string()))),
            None => self.check(settings, &wanted.release),
        }
    }

    /// The release to keep and the status message, while the change to `release` is paused. A release that failed on
    /// another unit is refused instead, because resuming would not help.
    pub(crate) fn pause(&self, run: &Run, release: &str) -> Option<(String, String)> {
        let change = trial::name(release, &run.settings.options);
        if trial::failed_at(self.facts.peer.as_ref()?, &change).is_some() {
            return None;
        }
        let message = refresh::pause_message(self.facts, release)?;
        Some((self.stored.running.as_ref()?.release.clone(), message))
    }

    /// Newly configured ports that another program is using.
    pub(crate) fn taken_ports(&self, settings: &Settings) -> Vec<u16> {
        let last = self.stored.options.as_ref();
        let is_own =
            |port: &u16| last.is_some_and(|last| [last.port, last.management_port].contains(port));
        let mut taken = ports::taken(&self.facts.addresses, &settings.options);
        taken.retain(|port| !is_own(port));
        taken
    }

    /// Name of the release or option change that `wanted` represents; `None` for a first start or a change local to
    /// this unit.
    pub(crate) fn change(&self, settings: &Settings, wanted: &Generation) -> Option<String> {
        let last = self.stored.running.as_ref()?;
        let is_change = last.release != wanted.release
            || self.stored.options.as_ref().is_some_and(|options| *options != settings.options);
        is_change.then(|| trial::name(&wanted.release, &settings.options))
    }

    /// The message for a release that failed on another unit before this unit ran any. This unit then starts with a
    /// working release.
    pub(crate) fn failed_before_first_start(&self, run: &Run, release: &str) -> Option<String> {
        let is_carried = self.stored.carried.as_ref().is_some_and(|carried| carried.id == release);
        if self.stored.running.is_some() || is_carried {
            return None;
        }
        let peer = self.facts.peer.as_ref()?;
        let unit = trial::failed_at(peer, &trial::name(release, &run.settings.options))?;
        Some(format!(
            "release {release} did not become ready on {unit} and is not tried here: {}",
            software::remedy(self.facts)
        ))
    }

    /// The message for a change that is skipped because it failed on another unit.
    fn failed_elsewhere(&self, wanted: &Generation, unit: &str) -> String {
        let last = self.stored.running.as_ref().map(|last| last.release.as_str());
        match last.filter(|last| *last != wanted.release) {
            Some(last) => format!(
                "release {} did not become ready on {unit}, this unit keeps {last}: {}",
                wanted.release,
                software::remedy(self.facts)
            ),
            None => format!(
                "the member of {unit} did not become ready with this configuration, so this unit keeps the \
                 previous one: correct the changed options"
            ),
        }
    }

    /// Applies the change while this member holds the restart lock, unless the same change failed on another member.
    pub(crate) fn try_change(
        &mut self,
        run: &Run,
        wanted: &Generation,
        step: Step,
        outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let Some(change) = self.change(&run.settings, wanted) else {
            return self.switch_generation(run, wanted, step, outcome);
        };
        if let Some(unit) = trial::begin(&self.agent, &change) {
            let problem = Some(self.failed_elsewhere(wanted, &unit));
            return Ok(Outcome { problem, settings: self.last_good(run), ..outcome });
        }
        let outcome = self.switch_generation(run, wanted, step, outcome)?;
        if restart::is_ready(outcome.agent.as_ref()) && self.stored.refused.is_none() {
            trial::end(&self.agent, &change);
        }
        Ok(outcome)
    }
}
