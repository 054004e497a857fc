//! Controls this unit's service through systemd.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use super::files;
use super::host::Host;
use super::unit::Unit;
use crate::model::error::{CommandError, Error};
use crate::model::facts::ServiceState;
use crate::model::paths::Paths;

/// Timeout of a systemctl call. Stopping a member takes the longest (`TimeoutStopSec`).
const SYSTEMCTL_TIMEOUT: Duration = Duration::from_secs(90);

/// A systemd service, and the system tools that manage it.
#[derive(Debug, Clone)]
pub struct Service<'a> {
    host: &'a (dyn Host + 'static),
    name: String,
}

impl Unit {
    /// The member's service.
    pub fn service(&self) -> Service<'_> {
        self.service_named(self.paths.service())
    }

    /// Any service of this machine.
    pub fn service_named(&self, name: String) -> Service<'_> {
        Service { host: &*self.host, name }
    }

    /// Removes the backup service of the unit with `paths`, if any, and its credentials.
    pub(crate) fn uninstall_backups(&self, paths: &Paths) -> Result<(), Error> {
        self.service_named(paths.backup_service()).uninstall(&paths.backup_unit_file())?;
        files::remove(&paths.quoratectl())?;
        Ok(files::remove(&paths.backup_settings())?)
    }
}

impl Service<'_> {
    /// Returns the service's state.
    pub fn state(&self) -> Result<ServiceState, CommandError> {
        let finished =
            self.host.output(systemctl(&["is-active", &self.name]), SYSTEMCTL_TIMEOUT)?;
        Ok(match finished.stdout.trim() {
            "active" | "activating" | "reloading" => ServiceState::Up,
            "failed" => ServiceState::Failed,
            _ => ServiceState::Down,
        })
    }

    /// Returns how often systemd has restarted the service automatically.
    pub fn restarts(&self) -> Result<u64, CommandError> {
        let finished = self.host.checked(
            systemctl(&["show", "--property=NRestarts", "--value", &self.name]),
            SYSTEMCTL_TIMEOUT,
        )?;
        Ok(finished.stdout.trim().parse().unwrap_or(0))
    }

    /// Makes systemd reload its unit files.
    pub fn reload_manager(&self) -> Result<(), CommandError> {
        self.ask(&["daemon-reload"])
    }

    /// Enables and starts the service. Does not wait for readiness, because joining can take a long time.
    pub fn start(&self) -> Result<(), CommandError> {
        self.ask(&["enable", &self.name])?;
        self.ask(&["start", "--no-block", &self.name])
    }

    /// Stops the service and waits until it has exited.
    pub fn stop(&self) -> Result<(), CommandError> {
        self.ask(&["stop", &self.name])
    }

    /// Sends SIGHUP, so that the member reloads its TLS files.
    pub fn send_sighup(&self) -> Result<(), CommandError> {
        self.ask(&["kill", "--signal=SIGHUP", &self.name])
    }

    /// Stops the service from starting at boot.
    pub fn disable(&self) -> Result<(), CommandError> {
        self.ask(&["disable", &self.name])
    }

    /// Stops the service and removes its unit file, if any.
    ///
    /// # Errors
    ///
    /// When systemctl fails or the file cannot be removed.
    pub fn uninstall(&self, unit_file: &Path) -> Result<(), Error> {
        if unit_file.exists() {
            self.stop()?;
            self.disable()?;
            files::remove(unit_file)?;
            self.reload_manager()?;
            // The service can remain in the list of failed units. This fails harmlessly if it is not there.
            self.host.output(systemctl(&["reset-failed", &self.name]), SYSTEMCTL_TIMEOUT)?;
        }
        Ok(())
    }

    fn ask(&self, words: &[&str]) -> Result<(), CommandError> {
        self.host.checked(systemctl(words), SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Removes a system account and its group.
    pub fn remove_account(&self, name: &str) -> Result<(), CommandError> {
        let mut command = Command::new("userdel");
        command.arg(name);
        self.host.checked(command, SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Creates the account that `file` describes.
    pub fn make_accounts(&self, file: &Path) -> Result<(), CommandError> {
        let mut command = Command::new("systemd-sysusers");
        command.arg(file);
        self.host.checked(command, SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Creates the directories that `file` describes and sets their owners.
    pub fn make_folders(&self, file: &Path) -> Result<(), CommandError> {
        let mut command = Command::new("systemd-tmpfiles");
        command.arg("--create").arg(file);
        self.host.checked(command, SYSTEMCTL_TIMEOUT).map(drop)
    }
}

fn systemctl(words: &[&str]) -> Command {
    let mut command = Command::new("systemctl");
    command.args(words);
    command
}
