//! The unit that a hook or action runs for.

use std::ffi::OsString;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use juju::{Environment, Level, Tools, Version};

use super::host::Host;
use super::relations::RelationCache;
use crate::model::error::Error;
use crate::model::limits::Limits;
use crate::model::paths::{Paths, ROOT_VARIABLE};

/// The first Juju version with reliable secrets.
const SECRETS_SINCE: Version = Version::new(3, 0, 3);

/// The environment variable that marks a hook which the unit's watcher runs. The timer of the previous release sets the
/// same one, so either charm recognizes a command that was queued before a refresh.
pub(super) const WATCHER_VARIABLE: &str = "QUORATE_TIMER";

/// The unit that a hook or action runs for.
#[derive(Debug, Clone)]
pub struct Unit {
    /// The hook's environment variables.
    pub environment: Environment,
    /// Juju's hook tools.
    pub tools: Tools,
    /// The machine.
    pub host: Arc<dyn Host>,
    /// This unit's paths on the machine.
    pub paths: Paths,
    /// Timeouts of the hook's waits.
    pub limits: Limits,
    /// The relations that this hook has listed.
    pub(crate) relations: RelationCache,
    /// True if the unit's watcher runs this hook, under the name `update-status`.
    pub is_run_by_watcher: bool,
}

impl Unit {
    /// Builds the unit from a hook's environment variables.
    ///
    /// # Errors
    ///
    /// When they are not those that Juju sets.
    pub fn new(variables: Vec<(OsString, OsString)>, host: Arc<dyn Host>) -> Result<Self, Error> {
        let root =
            variables.iter().find(|(name, _)| name == ROOT_VARIABLE).map(|(_, root)| root.clone());
        let is_run_by_watcher = variables.iter().any(|(name, _)| name == WATCHER_VARIABLE);
        let environment = Environment::from_vars(variables)?;
        let paths = Paths::new(
            Paths::root_or_slash(root),
            &environment.charm_dir,
            &environment.unit.member_name(),
        );
        Ok(Self {
            environment,
            tools: Tools::new(host.clone()),
            host,
            paths,
            limits: Limits::default(),
            relations: RelationCache::default(),
            is_run_by_watcher,
        })
    }

    /// True when Juju's secrets can be relied on.
    pub(crate) fn has_secrets(&self) -> bool {
        self.environment.juju_version >= SECRETS_SINCE
    }

    /// Calls `condition` until it returns `Some`, for at most `time_max`. Calls it at least once.
    pub fn wait_for<T>(
        &self,
        time_max: Duration,
        mut condition: impl FnMut() -> Option<T>,
    ) -> Option<T> {
        let deadline = self.host.elapsed() + time_max;
        loop {
            let found = condition();
            if found.is_some() || self.host.elapsed() >= deadline {
                return found;
            }
            self.host.sleep(self.limits.poll.min(time_max));
        }
    }

    /// Writes to Juju's log, or else to standard error, which Juju logs too.
    pub fn log(&self, level: Level, line: &str) {
        if let Err(error) = self.tools.juju_log(level, line) {
            eprintln!("{line} ({error})");
        }
    }

    /// Shows the progress of an action to the operator.
    pub fn show_progress(&self, line: &str) {
        self.tolerate(self.tools.action_log(line));
    }

    /// Logs an error that the hook can continue after.
    pub fn tolerate<T>(&self, result: Result<T, impl fmt::Display>) -> Option<T> {
        result.inspect_err(|error| self.log(Level::Warning, &error.to_string())).ok()
    }
}
