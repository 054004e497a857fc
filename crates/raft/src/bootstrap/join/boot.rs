//! The additional join settings of `quorate boot`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use tokio::task::spawn_blocking;

use crate::model::witness::Witness;

/// The settings that let a member bootstrap and recover without an operator.
#[derive(Clone)]
pub struct BootSettings {
    /// The cluster's token, when one was given.
    pub token: Option<String>,
    /// The witness, which records that the cluster exists.
    pub witness: Option<Arc<dyn Witness>>,
    /// The cluster's backup store.
    pub backups: Option<Arc<dyn Backups>>,
    /// Delay, before scaling, until automatic recovery from quorum loss. `None` leaves recovery to an operator.
    pub recovers_after: Option<Duration>,
    /// Set when the initial members no longer match the configuration. Joining then stops between two rounds with
    /// [`crate::StartError::Outdated`].
    pub is_outdated: Arc<AtomicBool>,
}

/// The backup store may be slow and peers must get responses meanwhile, so it is called on another thread.
impl BootSettings {
    pub(super) async fn newest_backup(&self) -> Result<Option<Backup>, String> {
        let Some(backups) = self.backups.clone() else { return Ok(None) };
        spawn_blocking(move || backups.newest()).await.map_err(|error| error.to_string())?
    }

    pub(super) async fn restore_backup(&self, to: PathBuf) -> Result<Backup, String> {
        let backups = self.backups.clone().ok_or("no backup store is configured")?;
        spawn_blocking(move || backups.restore(&to)).await.map_err(|error| error.to_string())?
    }
}

/// Why the member's previous run stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RestartCause {
    /// The log or the database is corrupt. Holds the description.
    Corrupt(String),
    /// A majority has lost its data, and this member has the best copy.
    QuorumLost,
}

/// A store of backups. Both calls block.
pub trait Backups: Send + Sync {
    /// Returns the newest backup, if any.
    ///
    /// # Errors
    /// A one-line message. An error never means that there is no backup.
    fn newest(&self) -> Result<Option<Backup>, String>;

    /// Restores the newest intact backup into `data_dir` and returns which one that was.
    ///
    /// # Errors
    /// A one-line message.
    fn restore(&self, data_dir: &Path) -> Result<Backup, String>;
}

/// Identifies a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backup {
    /// The cluster ID.
    pub cluster: u64,
    /// The last revision in the backup.
    pub revision: i64,
}
