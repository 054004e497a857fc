//! The member's data directory: snapshots, archives and erasure.

use std::io::Write;
use std::path::Path;

use json_types::quoratectl::SnapshotStatus;

use super::admin::{STATUS_TIMEOUT_S, admin};
use super::backups::{DROP_IN, SPOOL};
use super::command::Command;
use super::files::in_etc;
use super::{DATA, ETC, Remote, SPARE_BYTES};
use crate::deploy::hosts::console::say;
use crate::deploy::hosts::file::Backups;
use crate::deploy::hosts::record;
use crate::deploy::tls::files::failed;
use crate::deploy::tls::host_files::LOCAL_STORE;
use crate::model::failure::Failure;

/// A snapshot that the member ignores.
pub(super) const STAGED_SNAPSHOT: &str = "/var/lib/quorate/restore.staged";
/// The member's `--restore-file`.
const RESTORE_FILE: &str = "/var/lib/quorate/restore.db";
const REFUSED_FILE: &str = "/var/lib/quorate/restore.db.refused";

/// Finds the entries of a directory.
fn entries(directory: &str) -> Command {
    Command::new(&["find", "-H", directory, "-mindepth", "1", "-maxdepth", "1"])
}

impl Remote {
    /// Stages and verifies a snapshot, and returns its revision.
    pub async fn upload_snapshot(&self, path: &Path) -> Result<u64, Failure> {
        let unreadable = |error| failed("read", path, &error);
        bounded::check_regular_file(path, u64::MAX).map_err(unreadable)?;
        let bytes = path.metadata().map_err(unreadable)?.len();
        self.check_space(DATA, bytes + SPARE_BYTES, "the snapshot").await?;
        self.upload(path, STAGED_SNAPSHOT, Command::unprivileged).await?;
        let status = Command::unprivileged(&["quoratectl", "snapshot", "status", STAGED_SNAPSHOT]);
        let status = status.args(&["--write-out=json"]).variable("TMPDIR", DATA).long_running();
        let status: SnapshotStatus =
            self.parse("the snapshot's status", &self.run(status).await?)?;
        Ok(status.revision)
    }

    /// Takes a snapshot of the running member, which needs no quorum.
    pub async fn download_snapshot(&self, to: &mut impl Write) -> Result<(), Failure> {
        self.run(admin(STATUS_TIMEOUT_S, &["snapshot", STAGED_SNAPSHOT]).long_running()).await?;
        self.take_snapshot(to).await
    }

    /// Moves the staged snapshot off the host.
    pub async fn take_snapshot(&self, to: &mut impl Write) -> Result<(), Failure> {
        let downloaded = self.download(STAGED_SNAPSHOT, to, Command::unprivileged).await;
        downloaded.and(self.discard_snapshot().await)
    }

    pub async fn snapshot_bytes(&self) -> Result<u64, Failure> {
        self.file_bytes(STAGED_SNAPSHOT).await
    }

    pub async fn discard_snapshot(&self) -> Result<(), Failure> {
        self.run(Command::new(&["rm", "-f", STAGED_SNAPSHOT])).await.map(drop)
    }

    pub async fn cancel_restore(&self) -> Result<(), Failure> {
        let remove = Command::new(&["rm", "-f", STAGED_SNAPSHOT, RESTORE_FILE, REFUSED_FILE]);
        self.run(remove).await.map(drop)
    }

    /// Switches the member off, and moves its data to a new directory. A member never restores a snapshot beside its
    /// own archives, so those move too, and it refuses to start empty if it finds data within three levels.
    pub async fn archive(&self) -> Result<(), Failure> {
        self.switch_off().await?;
        let found = self.run(entries(DATA).args(&["-name", "member*"])).await?;
        let found: Vec<&str> = found.lines().collect();
        if found.is_empty() {
            return Ok(());
        }
        let time = chrono::Utc::now().format("%Y%m%dT%H%M%S%.3fZ");
        let place = format!("{DATA}/archive/{time}/data");
        self.run_all(&[
            Command::unprivileged(&["mkdir", "-p", &place]),
            Command::unprivileged(&["mv", "-t", &place, "--"]).args(&found),
            Command::new(&["sync", DATA, &place]),
        ])
        .await?;
        say(&format!("  {} keeps its old data in {place}", self.host));
        Ok(())
    }

    /// Disables the member permanently, and deletes its keys. A failed or full data disk does not prevent that.
    pub async fn retire(&self) -> Result<(), Failure> {
        self.switch_off().await?;
        self.run_all(&[
            entries(&in_etc("tls")).args(&["-name", "*.key*", "-delete"]),
            Command::new(&["rm", "-f", &in_etc("backup.env"), &in_etc(record::NAME)]),
        ])
        .await?;
        if let Err(error) = self.cancel_restore().await.and(self.archive().await) {
            say(&format!("  {} keeps its old data in {DATA} ({error})", self.host));
        }
        Ok(())
    }

    /// Deletes the data, the local backups, the settings and the keys. The directories stay: they may be mount points.
    /// The certificates go last, because they show a repeated run that the host is ours.
    pub async fn erase(&self, backups: &Backups) -> Result<(), Failure> {
        self.switch_off().await?;
        self.discard_package().await?;
        self.discard_import().await?;
        self.run(Command::new(&["rm", "-f", DROP_IN])).await?;
        let kept = Vec::from_iter(
            backups.directory().into_iter().flat_map(|to| Path::new(to).ancestors()),
        );
        for directory in [DATA, SPOOL, LOCAL_STORE, ETC] {
            let mut delete = entries(directory).args(&["!", "-name", "lost+found"]);
            // The file may name a store of its own below one of these directories.
            for path in kept.iter().filter_map(|path| path.to_str()) {
                delete = delete.args(&["!", "-path", path.trim_end_matches('/')]);
            }
            delete = delete.args(&["-exec", "rm", "-rf"]);
            if directory == LOCAL_STORE {
                // Fails at a mounted share.
                delete = delete.args(&["--one-file-system", "--preserve-root=all"]);
            }
            delete = delete.args(&["--", "{}", "+"]);
            let [deleted] = self.query([delete.long_running()]).await?;
            if !deleted.is_success() && !deleted.is_not_found() {
                return Err(self.failure(deleted.cause()));
            }
        }
        Ok(())
    }
}
