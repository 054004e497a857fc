//! A release may convert the database at its first start. The charm gives the conversion time, and never starts a
//! release on a database that the release cannot read.

use std::time::Duration;

use juju::Level;
use release::{ReleaseId, Releases};

use super::execute::Executor;
use crate::machine::database::converted_bytes;
use crate::model::agent::{AgentStatus, is_ready};
use crate::model::error::Error;
use crate::model::settings::Settings;

/// How often a conversion that makes progress extends the wait for readiness.
const EXTENSIONS_MAX: usize = 30;

impl Executor<'_> {
    /// The version of the release `id` if it cannot read the member's database.
    pub(super) fn version_older_than_data(
        &self,
        id: &str,
        settings: &Settings,
    ) -> Result<Option<String>, Error> {
        let releases = Releases::new(self.facts.paths.software());
        let is_running = self.stored.running.as_ref().is_some_and(|running| running.release == id);
        if is_running && releases.current()?.is_some_and(|current| current.id.as_str() == id) {
            return Ok(None);
        }
        let Some(release) = releases.get(&ReleaseId::new(id)?)? else { return Ok(None) };
        Ok(self.unit.version_older_than_data(&release, &settings.data_dir))
    }

    /// A hook that was killed during an upgrade has left the old release in the stored state. If the new release has
    /// written to the database since, it becomes the one to fall back to.
    pub(super) fn keep_release_of_data(&mut self, settings: &Settings) -> Result<(), Error> {
        if !self.is_last_release_older_than_data(settings)? {
            return Ok(());
        }
        let current = Releases::new(self.facts.paths.software()).current()?;
        if let (Some(running), Some(current)) = (&mut self.stored.running, current) {
            running.release = current.id.to_string();
            self.stored.is_proven = false;
        }
        Ok(())
    }

    /// Waits until the member is ready, and for another `time_max` whenever a conversion has made progress. The restart
    /// lock may expire meanwhile, but no other unit upgrades while this voter is down.
    pub(super) fn wait_converted_and_ready(
        &self,
        settings: &Settings,
        time_max: Duration,
    ) -> Result<Option<AgentStatus>, Error> {
        let restarts = || self.unit.tolerate(self.unit.service().restarts());
        let restarts_before = restarts();
        for _ in 0..EXTENSIONS_MAX {
            let bytes_before = converted_bytes(&settings.data_dir);
            let status = self.wait_ready(time_max)?;
            let has_progressed = converted_bytes(&settings.data_dir) != bytes_before;
            if is_ready(status.as_ref()) || !has_progressed || restarts() != restarts_before {
                return Ok(status);
            }
        }
        self.wait_ready(time_max)
    }

    /// Stops the member for a rollback and returns true, unless the last good release cannot read the database any more.
    pub(super) fn stop_for_rollback(&self, settings: &Settings) -> Result<bool, Error> {
        if !self.is_last_release_older_than_data(settings)? {
            self.unit.service().stop()?;
            // The member may have made its first write while it stopped.
            if !self.is_last_release_older_than_data(settings)? {
                return Ok(true);
            }
            self.unit.service().start()?;
        }
        self.unit.log(
            Level::Error,
            "the member is not ready, but is not rolled back: the previous release cannot read its converted database",
        );
        Ok(false)
    }

    fn is_last_release_older_than_data(&self, settings: &Settings) -> Result<bool, Error> {
        let Some(last) = &self.stored.running else { return Ok(false) };
        Ok(self.version_older_than_data(&last.release, settings)?.is_some())
    }
}
