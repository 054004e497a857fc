//! The systemd units of a host.

use super::Remote;
use super::command::{Command, Output};
use super::files::{Readers, in_etc, replace};
use super::package::record_installed;
use crate::model::failure::Failure;

pub(super) const MEMBER_UNIT: &str = "quorate.service";
pub(super) const BACKUP_UNIT: &str = "quorate-backup.service";

/// The state of a unit. One that does not exist is stopped and disabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Service {
    pub activity: Activity,
    /// The unit starts at boot.
    pub is_enabled: bool,
    /// How often systemd has restarted the unit after a failure.
    pub restarts: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Activity {
    Running,
    /// Also while the unit waits for its restart after a failure.
    Starting,
    Stopping,
    #[default]
    Stopped,
    Failed,
}

impl Service {
    /// Parses the output of [`show`].
    pub(super) fn parse(text: &str) -> Option<Self> {
        let property = |name: &str| text.lines().find_map(|line| line.strip_prefix(name));
        let activity = match property("ActiveState=")? {
            "active" | "reloading" | "refreshing" => Activity::Running,
            "activating" => Activity::Starting,
            "deactivating" => Activity::Stopping,
            "inactive" | "maintenance" => Activity::Stopped,
            "failed" => Activity::Failed,
            _ => return None,
        };
        let is_enabled = property("UnitFileState=") == Some("enabled");
        Some(Self { activity, is_enabled, restarts: property("NRestarts=")?.parse().ok()? })
    }

    /// Whether the unit has no process, and gets none by itself before the next boot.
    pub fn is_stopped(self) -> bool {
        matches!(self.activity, Activity::Stopped | Activity::Failed)
    }

    /// Whether the unit runs, and will run after a reboot.
    pub fn is_in_service(self) -> bool {
        self.activity == Activity::Running && self.is_enabled
    }

    /// Whether the unit neither runs, nor will run after a reboot.
    pub fn is_off(self) -> bool {
        self.is_stopped() && !self.is_enabled
    }

    pub fn describe(self) -> String {
        let activity = match self.activity {
            Activity::Running => "running",
            Activity::Starting => "starting",
            Activity::Stopping => "stopping",
            Activity::Stopped => "stopped",
            Activity::Failed => "failed",
        };
        if self.is_enabled { activity.to_owned() } else { format!("{activity}, disabled") }
    }
}

pub(super) fn systemctl(words: &[&str]) -> Command {
    Command::new(&["systemctl"]).args(words)
}

pub(super) fn show(unit: &str) -> Command {
    systemctl(&["show", "--property=ActiveState,UnitFileState,NRestarts", unit])
}

fn start() -> [Command; 2] {
    [
        systemctl(&["reset-failed", MEMBER_UNIT]).optional(),
        systemctl(&["start", "--no-block", MEMBER_UNIT]),
    ]
}

impl Remote {
    pub(super) fn parse_service(&self, shown: &Output) -> Result<Service, Failure> {
        Service::parse(&shown.stdout).ok_or_else(|| {
            self.failure(format!(
                "it does not run systemd ({}); see the installation guide for other hosts",
                shown.cause()
            ))
        })
    }

    /// Enables and starts the member. Does not wait for it.
    pub async fn start_member(&self) -> Result<(), Failure> {
        self.run_all(&start()).await?;
        self.run(systemctl(&["enable", MEMBER_UNIT])).await.map(drop)
    }

    /// Restarts the member with these settings, and records the checksum of a newly installed `package`. Everything that
    /// needs disk space comes before the stop. Does not wait for the member.
    pub async fn restart_member(
        &self,
        settings: &str,
        package: Option<&str>,
    ) -> Result<(), Failure> {
        let mut commands = vec![systemctl(&["enable", MEMBER_UNIT])];
        commands.extend(replace(&[(in_etc("quorate.yaml"), settings)], Readers::Member));
        if let Some(checksum) = package {
            commands.extend(record_installed(checksum));
        }
        commands.push(systemctl(&["stop", MEMBER_UNIT]).optional());
        commands.extend(start());
        self.run_all(&commands).await.map(drop)
    }

    /// Stops the member until the next boot.
    pub async fn stop_member(&self) -> Result<(), Failure> {
        self.run(systemctl(&["stop", MEMBER_UNIT])).await.map(drop)
    }

    /// Stops and disables the member and the backups. The package need not be installed.
    pub async fn switch_off(&self) -> Result<(), Failure> {
        let disable = systemctl(&["disable", "--now", BACKUP_UNIT, MEMBER_UNIT]);
        let [disabled, shown] = self.query([disable, show(MEMBER_UNIT)]).await?;
        if self.parse_service(&shown)?.is_off() {
            return Ok(());
        }
        Err(self.failure(format!("cannot stop the member: {}", disabled.cause())))
    }

    /// Has the member read its certificates now. It must have responded before: a process that is still starting would
    /// exit on the signal.
    pub async fn signal_reload(&self) -> Result<(), Failure> {
        let signal = systemctl(&["kill", "--kill-who=main", "--signal=HUP", MEMBER_UNIT]);
        self.query([signal]).await.map(drop)
    }

    /// The member's last log lines, or why they are unavailable.
    pub async fn journal(&self) -> String {
        let journal = Command::new(&["journalctl", "--unit", MEMBER_UNIT, "--lines=8"]);
        let lines = self.run(journal.args(&["--output=cat", "--no-pager"])).await;
        lines.unwrap_or_else(|error| format!("{error}\n"))
    }
}
