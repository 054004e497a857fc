//! The backup service of a host, and the stores that the host can read.

use base64::prelude::{BASE64_STANDARD, Engine};
pub use json_types::quoratectl::Backup;

use super::Remote;
use super::command::Command;
use super::data::STAGED_SNAPSHOT;
use super::files::{Readers, in_etc, replace};
use super::package::Programs;
use super::services::{BACKUP_UNIT, systemctl};
use crate::data::backup::check_run_flags;
use crate::deploy::hosts::file::Backups;
use crate::deploy::tls::host_files::{LOCAL_STORE, Variables};
use crate::model::failure::Failure;

pub(super) const DROP_IN: &str = "/etc/systemd/system/quorate-backup.service.d/store.conf";
pub(super) const SPOOL: &str = "/var/lib/quorate-backup";

/// A store to read, and its credentials.
pub struct Store {
    pub backups: Backups,
    pub variables: Variables,
}

impl Store {
    fn command(&self, programs: Programs, verb: &str) -> Command {
        let command = Command::unprivileged(&[&programs.path("quoratectl"), "backup", verb])
            .args(&["--write-out=json", "--from", &self.backups.to])
            .variables(&self.variables);
        let access = self.backups.flags.iter().filter(|flag| flag.starts_with("--instance-cred"));
        command.args(&Vec::from_iter(access))
    }
}

impl Remote {
    /// The backups in the store, oldest first.
    pub async fn list_backups(
        &self,
        programs: Programs,
        store: &Store,
    ) -> Result<Vec<Backup>, Failure> {
        let list = store.command(programs, "list").args(&["--retry-for=10s"]);
        let [listed] = self.query([list]).await?;
        if !listed.is_success() {
            let cause = listed.cause();
            return Err(
                self.failure(format!("{cause}; check the backup store, and tls/backup.env"))
            );
        }
        self.parse("the list of backups", &listed.stdout)
    }

    /// Verifies the backup that the flags select, and stages it as the snapshot to restore.
    pub async fn export_backup(&self, store: &Store, flags: &[String]) -> Result<Backup, Failure> {
        self.discard_snapshot().await?;
        let export = store.command(Programs::Installed, "export").args(&[STAGED_SNAPSHOT]);
        self.parse("the exported backup", &self.run(export.args(flags).long_running()).await?)
    }

    pub async fn pause_backups(&self) -> Result<(), Failure> {
        self.run(systemctl(&["stop", BACKUP_UNIT])).await.map(drop)
    }

    pub async fn resume_backups(&self) -> Result<(), Failure> {
        self.run(systemctl(&["start", "--no-block", BACKUP_UNIT])).await.map(drop)
    }

    /// Checks what the workstation cannot: that the host's release knows the flags, and the files that they name.
    pub async fn check_backups(
        &self,
        programs: Programs,
        backups: &Backups,
    ) -> Result<(), Failure> {
        let wrong =
            |cause: String| self.failure(format!("the backup flags in cluster.yaml: {cause}"));
        if !backups.flags.is_empty() {
            let parse = Command::unprivileged(&[&programs.path("quoratectl"), "backup", "run"]);
            let [parsed] = self.query([parse.args(&backups.flags).args(&["--help"])]).await?;
            if !parsed.is_success() {
                return Err(wrong(parsed.cause()));
            }
        }
        for path in backups.key_files() {
            // As base64, because the relay carries only text and the file may be UTF-16.
            let read = Command::unprivileged(&["base64", "-w", "0", "--", path]);
            let [file] = self.query([read]).await?;
            if !file.is_success() {
                return Err(wrong(format!("--encrypt-to: {}", file.cause())));
            }
            let content = BASE64_STANDARD.decode(&file.stdout);
            let content = content
                .map_err(|error| wrong(format!("--encrypt-to: cannot read {path}: {error}")))?;
            let text = bounded::text::decode_lossy(&content);
            let lines = text.lines().map(str::trim);
            let keys = lines.filter(|line| line.starts_with("age1"));
            let flags = Vec::from_iter(keys.map(|key| format!("--encrypt-to={key}")));
            if flags.is_empty() || check_run_flags(&flags).is_err() {
                return Err(wrong(format!("--encrypt-to: {path} has no valid age public key")));
            }
        }
        let Some(directory) = backups.directory() else { return Ok(()) };
        if directory == LOCAL_STORE {
            let create = Command::new(&["install", "-d", "--mode=700", LOCAL_STORE]);
            self.query([create.args(&["--owner=quorate", "--group=quorate"])]).await?;
        }
        let [writable] = self.query([Command::unprivileged(&["test", "-w", directory])]).await?;
        if !writable.is_success() {
            return Err(self.failure(format!(
                "the user quorate cannot write to the backup store {directory}; create it with that owner"
            )));
        }
        Ok(())
    }

    /// Restarts the backup service with this `backup.env`. Removes root's key, which an adopted host may hold for its
    /// backups.
    pub async fn start_backups(&self, backups: &Backups, variables: &str) -> Result<(), Failure> {
        let mut commands = Vec::new();
        if let Some(path) = backups.directory() {
            let text =
                format!("[Unit]\nRequiresMountsFor={path}\n[Service]\nReadWritePaths={path}\n");
            commands.extend(replace(&[(DROP_IN.to_owned(), &text)], Readers::Root));
            commands.push(Command::new(&["chmod", "644", DROP_IN]));
        } else {
            commands.push(Command::new(&["rm", "-f", DROP_IN]));
        }
        commands.extend(replace(&[(in_etc("backup.env"), variables)], Readers::Root));
        commands.extend([
            Command::new(&["rm", "-f", &in_etc("tls/root.key"), &in_etc("tls/root.pem")]),
            // This also reloads the units.
            systemctl(&["enable", BACKUP_UNIT]),
            systemctl(&["reset-failed", BACKUP_UNIT]).optional(),
            systemctl(&["restart", BACKUP_UNIT]),
        ]);
        self.run_all(&commands).await.map(drop)
    }
}
