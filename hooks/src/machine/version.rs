//! The Quorate version of an unpacked release.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use release::Release;

use super::database;
use super::unit::Unit;

/// Timeout of `quorate --version`.
const VERSION_MAX: Duration = Duration::from_secs(20);

impl Unit {
    /// The version of `release` if it is too old for this charm. `None` also if the release prints no version: starting
    /// or checking such a release gives the better error.
    pub(crate) fn outdated_version(&self, release: &Release) -> Option<String> {
        self.version(release).filter(|version| health::is_outdated(version))
    }

    /// The version of `release` if it cannot read the database in `data_dir`.
    pub(crate) fn version_older_than_data(
        &self,
        release: &Release,
        data_dir: &Path,
    ) -> Option<String> {
        if !self.tolerate(database::has_history_files(data_dir))? {
            return None;
        }
        self.version(release).filter(|version| health::predates_history_files(version))
    }

    fn version(&self, release: &Release) -> Option<String> {
        let mut command = Command::new(release.executable());
        command.arg("--version").env_clear();
        let output = self.tolerate(self.host.output(command, VERSION_MAX))?;
        let version =
            output.stdout.lines().find_map(|line| line.strip_prefix("quorate Version: "))?;
        Some(version.to_owned())
    }
}
