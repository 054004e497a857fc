//! The unit's timer: a transient systemd timer that runs the reconcile through `juju-exec` at the next deadline.
//!
//! A reboot deletes the timer, and the `start` hook that follows sets a new one. After a refresh to an earlier charm, the
//! last timer runs that charm's `update-status`.
//!
//! Juju runs such a command even on a unit that is in error, where it would not know that the failed hook was detaching
//! the storage or ending a relation. So each hook of Juju's suspends the timer until the hook has succeeded.

use std::fs;
use std::process::Command;
use std::time::Duration;

use juju::Version;
use serde::{Deserialize, Serialize};

use super::files::{self, PRIVATE_MODE};
use super::unit::{TIMER_VARIABLE, Unit};
use crate::model::error::{CommandError, FileError};

/// The Juju version that renamed `juju-run` to `juju-exec`.
const EXEC_SINCE: Version = Version::new(3, 0, 0);

/// Timeout of `systemd-run`, and of stopping a timer.
const SYSTEMD_TIMEOUT: Duration = Duration::from_secs(30);

/// Juju does not retry a command that fails, or that finds the unit's agent down. systemd does, this often and this many
/// seconds apart. After that the unit waits for its next hook.
const STARTS_MAX: u32 = 30;
const RETRY_S: u32 = 10;

/// What the last completed reconcile left for the timer's hook.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TimerRecord {
    /// Since when the unit has been waiting for a change that Juju does not report, in Unix seconds.
    pub(crate) watching_since_s: Option<u64>,
}

/// The timer of one unit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Timer<'a>(&'a Unit);

impl Unit {
    /// This unit's timer.
    pub(crate) fn timer(&self) -> Timer<'_> {
        Timer(self)
    }
}

impl Timer<'_> {
    /// Makes the timer's hooks do nothing. The marker need not be durable, because Juju repeats a hook after a power loss.
    pub(crate) fn suspend(self) -> Result<(), FileError> {
        let (folder, marker) = (self.0.paths.charm_state(), self.0.paths.unfinished_hook());
        let written = fs::create_dir_all(folder).and_then(|()| fs::write(&marker, ""));
        written.map_err(FileError::of("write", &marker))
    }

    pub(crate) fn resume(self) -> Result<(), FileError> {
        files::remove(&self.0.paths.unfinished_hook())
    }

    pub(crate) fn is_suspended(self) -> bool {
        self.0.paths.unfinished_hook().exists()
    }

    /// `None` if the last hook needed no timer.
    pub(crate) fn record(self) -> Result<Option<TimerRecord>, FileError> {
        let text = files::read(&self.0.paths.timer_record())?;
        Ok(text.map(|text| serde_json::from_str(&text).unwrap_or_default()))
    }

    pub(crate) fn write_record(self, record: TimerRecord) -> Result<(), FileError> {
        let text = serde_json::to_string(&record).expect("a number always serializes to JSON");
        files::write(&self.0.paths.timer_record(), &text, PRIVATE_MODE).map(drop)
    }

    pub(crate) fn delete_record(self) -> Result<(), FileError> {
        files::remove(&self.0.paths.timer_record())
    }

    /// Runs a hook after `delay_s`.
    pub(crate) fn start(self, delay_s: u64) -> Result<(), CommandError> {
        let Unit { environment, host, .. } = self.0;
        let exec = if environment.juju_version < EXEC_SINCE { "juju-run" } else { "juju-exec" };
        let mut command = Command::new("systemd-run");
        command.args(["--quiet", "--collect"]);
        // Each timer has a name of its own, because the service of the previous one may be running this hook.
        command.arg(format!("--unit={}{}", self.name_prefix(), host.now().as_millis()));
        command.arg(format!("--description=Quorate charm, next hook of {}", environment.unit));
        command.arg(format!("--on-active={delay_s}s"));
        command.arg("--timer-property=AccuracySec=100ms");
        command.arg("--property=Restart=on-failure");
        command.arg(format!("--property=RestartSec={RETRY_S}s"));
        command.arg(format!("--property=StartLimitBurst={STARTS_MAX}"));
        command.arg("--property=StartLimitIntervalSec=infinity");
        command.arg(exec).arg(environment.unit.to_string());
        command.arg(format!(
            "{TIMER_VARIABLE}=1 JUJU_DISPATCH_PATH=hooks/update-status hooks/update-status"
        ));
        host.checked(command, SYSTEMD_TIMEOUT).map(drop)
    }

    /// Stops the timer that has not elapsed yet, if any.
    pub(crate) fn stop(self) -> Result<(), CommandError> {
        self.stop_units("*.timer")
    }

    /// Also stops the services that elapsed timers have started, which would retry for a unit that is gone.
    pub(crate) fn uninstall(self) -> Result<(), CommandError> {
        self.stop_units("*")
    }

    fn stop_units(self, pattern: &str) -> Result<(), CommandError> {
        let mut command = Command::new("systemctl");
        command.arg("stop").arg(self.name_prefix() + pattern);
        self.0.host.checked(command, SYSTEMD_TIMEOUT).map(drop)
    }

    fn name_prefix(self) -> String {
        format!("quorate-{}-timer-", self.0.paths.unit())
    }
}
