//! The unit's watcher: a service outside Juju's machine lock that runs the reconcile through `juju-exec` when the
//! member has news or a deadline is due. This module is the hooks' side, and [`process`] is the service.
//!
//! The service is transient, so that a charm that does not know it leaves nothing behind. Each hook starts it unless it
//! runs, which includes the `start` hook after a reboot. It exits when Juju replaces or deletes the charm's program,
//! and systemd then starts the new program, until one is missing or has no `watch` command.

pub mod process;

use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;
use std::process::Command;
use std::time::Duration;

use juju::Version;
use serde::{Deserialize, Serialize};

use super::files::{self, PRIVATE_MODE};
use super::service::Service;
use super::unit::Unit;
use crate::model::error::{CommandError, Error, FileError};
use crate::model::facts::ServiceState;
use crate::model::paths::Paths;
use crate::model::watch::Watch;

/// The Juju version that renamed `juju-run` to `juju-exec`.
const EXEC_SINCE: Version = Version::new(3, 0, 0);

/// Timeout of `systemd-run`.
const SYSTEMD_TIMEOUT: Duration = Duration::from_secs(30);

/// The service's restart policy. The charm's program exits with 1 for an unknown command, and 203 is systemd's code for
/// a missing program.
const PROPERTIES: [&str; 3] = ["Restart=always", "RestartSec=5s", "RestartPreventExitStatus=1 203"];

/// The file that the last completed reconcile wrote for the watcher. A failed hook leaves it in force.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct WatchRecord {
    /// The name of `juju-exec`, which can change under a running watcher when Juju is upgraded.
    exec_program: String,
    watch: Watch,
}

impl WatchRecord {
    /// `None` also for the format of another release. The hook that follows a refresh replaces that file.
    fn read(paths: &Paths) -> Result<Option<Self>, FileError> {
        let text = files::read(&paths.watch_record())?;
        Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
    }
}

/// Opens the lock file, which is private: whoever can read it can hold up every hook.
fn open_hook_lock(paths: &Paths) -> Result<File, FileError> {
    let path = paths.hook_lock();
    let opened = File::options().append(true).create(true).mode(PRIVATE_MODE).open(&path);
    opened.map_err(FileError::of("open", &path))
}

/// The watcher of one unit, as a hook controls it.
#[derive(Debug, Clone, Copy)]
pub struct Watcher<'a>(&'a Unit);

impl Unit {
    /// This unit's watcher.
    pub fn watcher(&self) -> Watcher<'_> {
        Watcher(self)
    }
}

impl<'a> Watcher<'a> {
    /// Tells the watcher that a hook or action runs, until the returned file is closed or the process dies. The watcher
    /// would otherwise take the hook's own restart of the member for news.
    ///
    /// # Errors
    ///
    /// When the file cannot be locked.
    pub fn announce_hook(self) -> Result<File, FileError> {
        let file = open_hook_lock(&self.0.paths)?;
        file.lock_shared().map_err(FileError::of("lock", &self.0.paths.hook_lock()))?;
        Ok(file)
    }

    /// Starts the service unless it runs.
    pub(crate) fn start(self) -> Result<(), CommandError> {
        if self.service().state()? == ServiceState::Up {
            return Ok(());
        }
        let Unit { environment, host, paths, .. } = self.0;
        let mut command = Command::new("systemd-run");
        command.args(["--quiet", "--collect"]);
        command.arg(format!("--unit={}", paths.watcher_service()));
        command.arg(format!("--description=Quorate charm, watcher of {}", environment.unit));
        command.args(PROPERTIES.map(|property| format!("--property={property}")));
        command.arg(paths.program()).arg("watch").arg(environment.unit.to_string());
        command.arg(paths.charm()).arg(paths.root());
        host.checked(command, SYSTEMD_TIMEOUT).map(drop)
    }

    /// Replaces what the watcher waits for.
    pub(crate) fn set(self, watch: Watch) -> Result<(), FileError> {
        let is_renamed = self.0.environment.juju_version >= EXEC_SINCE;
        let exec_program = if is_renamed { "juju-exec" } else { "juju-run" }.to_owned();
        let text = serde_json::to_string(&WatchRecord { exec_program, watch })
            .expect("the record always serializes to JSON");
        files::write(&self.0.paths.watch_record(), &text, PRIVATE_MODE).map(drop)
    }

    /// True from the unit's first completed reconcile until its removal.
    pub(crate) fn is_set(self) -> Result<bool, FileError> {
        Ok(WatchRecord::read(&self.0.paths)?.is_some())
    }

    /// Stops the service. Juju still runs a command that it has queued, which then finds the watcher not set.
    pub(crate) fn remove(self) -> Result<(), Error> {
        files::remove(&self.0.paths.watch_record())?;
        if self.service().state()? == ServiceState::Up {
            self.service().stop()?;
        }
        Ok(())
    }

    fn service(self) -> Service<'a> {
        self.0.service_named(self.0.paths.watcher_service())
    }
}
