//! What `quorate boot` gives a member beyond seeds.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use tokio::task::spawn_blocking;

use crate::witness::Witness;

/// What a member decides by when nobody is there to tell it.
#[derive(Clone)]
pub struct BootSettings {
    /// The cluster's token, when one was given.
    pub token: Option<String>,
    /// Who remembers that the cluster exists.
    pub witness: Option<Arc<dyn Witness>>,
    /// Where its backups are.
    pub backups: Option<Arc<dyn Backups>>,
    /// After how long, unscaled, a lost majority is recovered from; `None` leaves that to a person.
    pub recovers_after: Option<Duration>,
    /// Set when the founders are no longer those of the configuration: joining then ends between two
    /// rounds, with [`crate::StartError::Outdated`].
    pub is_outdated: Arc<AtomicBool>,
}

/// The store may be slow, and peers are to be answered meanwhile: it is asked on another thread.
impl BootSettings {
    pub(super) async fn newest_backup(&self) -> Result<Option<Backup>, String> {
        let Some(backups) = self.backups.clone() else { return Ok(None) };
        spawn_blocking(move || backups.newest()).await.map_err(|error| error.to_string())?
    }

    pub(super) async fn restore_backup(&self, to: PathBuf) -> Result<Backup, String> {
        let backups = self.backups.clone().ok_or("there is no store")?;
        spawn_blocking(move || backups.restore(&to)).await.map_err(|error| error.to_string())?
    }
}

/// What ended the member's last attempt to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// Its log or database is wrong in this way.
    Corrupt(String),
    /// A majority has lost its data, and this member has the best copy.
    QuorumLost,
}

/// A store of backups. Both calls block.
pub trait Backups: Send + Sync {
    /// The newest one.
    ///
    /// # Errors
    /// One line; it never means that there is none.
    fn newest(&self) -> Result<Option<Backup>, String>;

    /// Makes a data directory of the newest one that is whole, and says which that was.
    ///
    /// # Errors
    /// One line.
    fn restore(&self, data_dir: &Path) -> Result<Backup, String>;
}

/// What a backup is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backup {
    /// The cluster.
    pub cluster: u64,
    /// Its last revision.
    pub revision: i64,
}
