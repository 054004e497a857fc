//! Keeps a member that is to start from a snapshot from bootstrapping an empty cluster.
//!
//! A joining member writes the first marker only after it has ruled out an existing cluster: the witness knows none,
//! no peer has data, and every pod has responded. A restore needs the same proof, so the gate rejects that write and
//! reports the attempt.

use std::path::Path;
use std::sync::Arc;

use futures::future::BoxFuture;
use raft::{Backup, BackupOwner, Backups, Witness, WitnessReading};
use tokio::sync::Notify;

/// A witness that accepts no first marker.
pub struct BootstrapGate {
    pub witness: Arc<dyn Witness>,
    /// Wakes only a task that is already waiting: an earlier attempt proves nothing about the present.
    pub attempted: Notify,
}

impl Witness for BootstrapGate {
    fn place(&self) -> String {
        self.witness.place()
    }

    fn is_deleted_on_uninstall(&self) -> bool {
        self.witness.is_deleted_on_uninstall()
    }

    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, String>> {
        self.witness.read()
    }

    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, String>> {
        if seen.text.is_some() {
            return self.witness.swap(seen, text);
        }
        self.attempted.notify_waiters();
        let reason = "it records no cluster until the first member has restored the initial data";
        Box::pin(std::future::ready(Err(reason.to_owned())))
    }
}

/// A backup store that looks empty while the witness knows no cluster. A new cluster often starts from a backup in
/// the store that it will write to, and that backup would otherwise count as proof of an existing cluster.
pub struct WitnessedBackups(pub Arc<dyn Backups>);

impl Backups for WitnessedBackups {
    fn newest(&self, owner: &BackupOwner) -> Result<Option<Backup>, String> {
        if owner.witnessed.is_empty() { Ok(None) } else { self.0.newest(owner) }
    }

    fn restore(&self, owner: &BackupOwner, data_dir: &Path) -> Result<Backup, String> {
        self.0.restore(owner, data_dir)
    }

    fn reserve(&self, revision: i64, skip: i64) -> Result<i64, String> {
        self.0.reserve(revision, skip)
    }
}
