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
        let reason = "it records no cluster until the member whose name sorts first has restored the initial data; \
                      if this lasts, see that member's log";
        Box::pin(std::future::ready(Err(reason.to_owned())))
    }
}

/// The store of `--restore-from`, as a member with initial data sees it.
pub struct GatedBackups {
    pub store: Arc<dyn Backups>,
    /// The initial data comes from this store, whose backups then do not count as proof of an existing cluster.
    pub is_source: bool,
    /// A lost cluster is recreated automatically.
    pub recovers: bool,
}

impl Backups for GatedBackups {
    fn newest(&self, owner: &BackupOwner) -> Result<Option<Backup>, String> {
        let is_new = owner.witnessed.is_empty();
        if is_new && self.is_source {
            return Ok(None);
        }
        match self.store.newest(owner)? {
            Some(_) if is_new => {
                Err("it has backups that may be newer than the initial data; to restore the \
                 newest backup, unset the initial data, or else use an empty backup store"
                    .to_owned())
            }
            None if !is_new && self.recovers => {
                Err("it has no backup of the lost cluster; to start from the \
                 initial data again, empty the witness"
                    .to_owned())
            }
            newest => Ok(newest),
        }
    }

    fn restore(&self, owner: &BackupOwner, data_dir: &Path) -> Result<Backup, String> {
        self.store.restore(owner, data_dir)
    }

    fn reserve(&self, revision: i64, skip: i64) -> Result<i64, String> {
        self.store.reserve(revision, skip)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKUP: Backup = Backup { cluster: 1, revision: 9, v2_index: None };

    struct Store(Option<Backup>);

    impl Backups for Store {
        fn newest(&self, _: &BackupOwner) -> Result<Option<Backup>, String> {
            Ok(self.0)
        }

        fn restore(&self, _: &BackupOwner, _: &Path) -> Result<Backup, String> {
            self.0.ok_or_else(|| "empty".to_owned())
        }

        fn reserve(&self, revision: i64, skip: i64) -> Result<i64, String> {
            Ok(revision + skip)
        }
    }

    #[test]
    fn initial_data_wins_neither_over_newer_backups_nor_loses_to_an_empty_cluster() {
        let revision = |stored, is_source, witnessed: &[u64]| {
            let backups =
                GatedBackups { store: Arc::new(Store(stored)), is_source, recovers: true };
            let owner = BackupOwner { witnessed: witnessed.to_vec(), ..BackupOwner::default() };
            backups.newest(&owner).map(|newest| newest.map(|it| it.revision))
        };
        assert_eq!(revision(None, false, &[]), Ok(None));
        assert_eq!(revision(Some(BACKUP), true, &[]), Ok(None));
        assert!(revision(Some(BACKUP), false, &[]).unwrap_err().contains("may be newer"));
        assert_eq!(revision(Some(BACKUP), false, &[1]), Ok(Some(9)));
        assert!(revision(None, false, &[1]).unwrap_err().contains("no backup"));
    }
}
