//! Controls this unit's service through systemd.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::command::{self, CommandError};
use crate::error::Error;
use crate::{facts, files};

/// Timeout of a systemctl call. Stopping a member takes the longest (`TimeoutStopSec`).
const SYSTEMCTL_TIMEOUT: Duration = Duration::from_secs(90);

/// A systemd service, and the system tools that manage it.
#[derive(Debug, Clone)]
pub struct Service {
    name: String,
    programs: Option<PathBuf>,
}

impl Service {
    /// A handle for the service `name`.
    pub fn new(name: String) -> Self {
        Self { name, programs: None }
    }

    /// Looks for the system tools in `directory` instead of `PATH`.
    #[must_use]
    pub fn with_programs(self, directory: Option<PathBuf>) -> Self {
        Self { programs: directory, ..self }
    }

    /// Another service of the same machine.
    #[must_use]
    pub fn sibling(&self, name: String) -> Self {
        Self { name, programs: self.programs.clone() }
    }

    /// Returns the service's state.
    ///
    /// # Errors
    ///
    /// When systemctl cannot be run.
    pub fn state(&self) -> Result<facts::Service, CommandError> {
        let finished = command::run(self.systemctl(&["is-active", &self.name]), SYSTEMCTL_TIMEOUT)?;
        Ok(match finished.stdout.trim() {
            "active" | "activating" | "reloading" => facts::Service::Up,
            "failed" => facts::Service::Failed,
            _ => facts::Service::Down,
        })
    }

    /// Returns how often systemd has restarted the service automatically.
    ///
    /// # Errors
    ///
    /// When systemctl cannot be run.
    pub fn restarts(&self) -> Result<u64, CommandError> {
        let show = self.systemctl(&["show", "--property=NRestarts", "--value", &self.name]);
        let finished = command::run_checked(show, SYSTEMCTL_TIMEOUT)?;
        Ok(finished.stdout.trim().parse().unwrap_or(0))
    }

    /// Makes systemd reload its unit files.
    ///
    /// # Errors
    ///
    /// When systemctl fails.
    pub fn reload_manager(&self) -> Result<(), CommandError> {
        command::run_checked(self.systemctl(&["daemon-reload"]), SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Enables and starts the service. Does not wait for readiness, because joining can take a long time.
    ///
    /// # Errors
    ///
    /// When systemctl fails.
    pub fn start(&self) -> Result<(), CommandError> {
        command::run_checked(self.systemctl(&["enable", &self.name]), SYSTEMCTL_TIMEOUT)?;
        command::run_checked(
            self.systemctl(&["start", "--no-block", &self.name]),
            SYSTEMCTL_TIMEOUT,
        )
        .map(drop)
    }

    /// Stops the service and waits until it has exited.
    ///
    /// # Errors
    ///
    /// When systemctl fails.
    pub fn stop(&self) -> Result<(), CommandError> {
        command::run_checked(self.systemctl(&["stop", &self.name]), SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Sends SIGHUP, so that the member reloads its TLS files.
    ///
    /// # Errors
    ///
    /// When systemctl fails.
    pub fn send_sighup(&self) -> Result<(), CommandError> {
        let kill = self.systemctl(&["kill", "--signal=SIGHUP", &self.name]);
        command::run_checked(kill, SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Stops the service from starting at boot.
    ///
    /// # Errors
    ///
    /// When systemctl fails.
    pub fn disable(&self) -> Result<(), CommandError> {
        command::run_checked(self.systemctl(&["disable", &self.name]), SYSTEMCTL_TIMEOUT).map(drop)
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
            self.reset_failed();
        }
        Ok(())
    }

    /// Removes the service from systemd's list of failed units, where it can remain after being uninstalled.
    fn reset_failed(&self) {
        // Fails harmlessly if the service is not in that list.
        drop(command::run(self.systemctl(&["reset-failed", &self.name]), SYSTEMCTL_TIMEOUT));
    }

    /// Removes a system account and its group.
    ///
    /// # Errors
    ///
    /// When userdel fails.
    pub fn remove_account(&self, name: &str) -> Result<(), CommandError> {
        let mut command = self.program("userdel");
        command.arg(name);
        command::run_checked(command, SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Creates the account that `file` describes.
    ///
    /// # Errors
    ///
    /// When systemd-sysusers fails.
    pub fn make_accounts(&self, file: &Path) -> Result<(), CommandError> {
        let mut command = self.program("systemd-sysusers");
        command.arg(file);
        command::run_checked(command, SYSTEMCTL_TIMEOUT).map(drop)
    }

    /// Creates the directories that `file` describes and sets their owners.
    ///
    /// # Errors
    ///
    /// When systemd-tmpfiles fails.
    pub fn make_folders(&self, file: &Path) -> Result<(), CommandError> {
        let mut command = self.program("systemd-tmpfiles");
        command.arg("--create").arg(file);
        command::run_checked(command, SYSTEMCTL_TIMEOUT).map(drop)
    }

    fn systemctl(&self, words: &[&str]) -> Command {
        let mut command = self.program("systemctl");
        command.args(words);
        command
    }

    fn program(&self, name: &str) -> Command {
        match &self.programs {
            Some(directory) => Command::new(directory.join(name)),
            None => Command::new(name),
        }
    }
}
