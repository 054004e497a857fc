//! The additional join settings of `quorate boot`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use host::task::{blocking, spawn_blocking};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::error::SourceError;
use super::probe::SeedFailure;
use crate::bootstrap::config::Config;
use crate::bootstrap::start::initial_member_identity;
use crate::model::hooks::SeedSource;
use crate::model::marker::Marker;
use crate::model::url::PeerAddress;
use crate::model::witness::{ExternalError, Witness};

/// How long a recovery waits for the backup store to record a reservation.
const RESERVE_TIMEOUT: Duration = Duration::from_secs(30);

/// The settings that let a member bootstrap and recover without an operator.
#[derive(Clone)]
pub struct BootSettings {
    /// The cluster's token, when one was given.
    pub token: Option<String>,
    /// The seeds that the operator has given, without those that the member has learned or derived.
    pub given_seeds: SeedSource,
    /// The witness, which records that the cluster exists.
    pub witness: Option<Arc<dyn Witness>>,
    /// The cluster's backup store.
    pub backups: Option<Arc<dyn Backups>>,
    /// The data from which an empty directory begins the cluster.
    pub restore: Option<Arc<dyn RestoreSource>>,
    /// Delay, before scaling, until automatic recovery from quorum loss. `None` leaves recovery to an operator.
    pub recovers_after: Option<Duration>,
    /// Set when the initial members no longer match the configuration. Joining then stops between two rounds with
    /// [`crate::StartError::Outdated`].
    pub is_outdated: Arc<AtomicBool>,
}

impl BootSettings {
    /// The first of the `silent` addresses that the operator has given as a seed.
    pub(super) fn silent_seed(&self, failures: &[SeedFailure]) -> Option<PeerAddress> {
        let given = blocking(|| (self.given_seeds)());
        let is_silent =
            |seed: &PeerAddress| failures.iter().any(|failure| failure.address == *seed);
        given.iter().filter_map(|url| PeerAddress::parse(url)).find(is_silent)
    }
}

/// The backup store may be slow and peers must get responses meanwhile, so it is called on another thread.
impl BootSettings {
    pub(super) async fn newest_backup(
        &self,
        owner: BackupOwner,
    ) -> Result<Option<Backup>, SourceError> {
        let Some(backups) = self.backups.clone() else { return Ok(None) };
        spawn_blocking(move || backups.newest(&owner)).await?.map_err(SourceError::Failed)
    }

    pub(super) async fn restore_backup(
        &self,
        owner: BackupOwner,
        to: PathBuf,
    ) -> Result<Backup, SourceError> {
        let backups = self.backups.clone().ok_or(SourceError::NoBackupStore)?;
        spawn_blocking(move || backups.restore(&owner, &to)).await?.map_err(SourceError::Failed)
    }

    /// See [`Backups::reserve`]. Without a backup store, nothing higher than `revision` is known.
    pub(super) async fn reserve(&self, revision: i64, skip: i64) -> Result<i64, SourceError> {
        let Some(backups) = self.backups.clone() else { return Ok(revision.saturating_add(skip)) };
        let reserving = spawn_blocking(move || backups.reserve(revision, skip));
        let outcome =
            timeout(RESERVE_TIMEOUT, reserving).await.map_err(|_| SourceError::TimedOut)?;
        outcome?.map_err(SourceError::Failed)
    }

    /// What identifies this cluster's backups. `marker` must come from the witness.
    pub(super) fn backup_owner(&self, config: &Config, marker: Option<&Marker>) -> BackupOwner {
        let ids =
            marker.into_iter().flat_map(|marker| marker.superseded.iter().chain([&marker.cluster]));
        let initial = config.initial_cluster.iter().flat_map(|(_, urls)| urls);
        BackupOwner {
            witnessed: ids.map(|id| id.0).collect(),
            lineage: marker.and_then(|marker| marker.lineage.clone()),
            bootstrap_id: initial_member_identity(config).0,
            peer_urls: initial
                .chain(&config.advertise_peer_urls)
                .cloned()
                .chain(marker.into_iter().flat_map(Marker::peer_urls))
                .collect(),
            token: self.token.clone(),
            line: None,
        }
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

/// A snapshot or backup that a member was told to restore. All calls block.
pub trait RestoreSource: Send + Sync {
    /// Names the source in a sentence, such as "the snapshot /backup.db".
    fn describe(&self) -> String;

    /// When the source is restored.
    fn kind(&self) -> RestoreKind;

    /// A checksum that is the same on all members that have the same data. Called in every round, so it must be quick.
    ///
    /// # Errors
    /// If the source cannot be read.
    fn fingerprint(&self) -> Result<u32, ExternalError>;

    /// Restores the data into `data_dir`, with this member as the only one.
    ///
    /// # Errors
    /// If the source cannot be read or `data_dir` cannot be written.
    fn restore(&self, data_dir: &Path) -> Result<(), ExternalError>;
}

/// When a [`RestoreSource`] is restored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RestoreKind {
    /// Now, in place of any cluster that does not respond.
    #[default]
    Requested,
    /// In place of the first bootstrap.
    Initial,
    /// As `Initial`, from [`BootSettings::backups`], whose backups then do not prove that the cluster has existed.
    InitialFromBackups,
}

/// A store of backups. All calls block.
pub trait Backups: Send + Sync {
    /// Returns the newest backup of `owner`; `None` if the store is empty.
    ///
    /// # Errors
    /// An error never means that there is no backup. A doubtful choice is an error too.
    fn newest(&self, owner: &BackupOwner) -> Result<Option<Backup>, ExternalError>;

    /// Restores the newest intact backup of `owner` into `data_dir` and returns which one that was.
    ///
    /// # Errors
    /// If no backup can be restored.
    fn restore(&self, owner: &BackupOwner, data_dir: &Path) -> Result<Backup, ExternalError>;

    /// Returns `skip` plus the highest of `revision` and the revisions that the store knows, and records the result.
    ///
    /// # Errors
    /// If the result cannot be recorded, for example because the store is read-only.
    fn reserve(&self, revision: i64, skip: i64) -> Result<i64, ExternalError>;
}

/// What tells a cluster's own backups from those of another cluster in the same store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupOwner {
    /// The cluster's current and former IDs according to the witness; empty without a marker.
    pub witnessed: Vec<u64>,
    /// The cluster's lineage according to the witness.
    #[serde(default)]
    pub lineage: Option<lineage::Ancestry>,
    /// The ID that the initial members get when they bootstrap without a witness.
    pub bootstrap_id: u64,
    /// The peer URLs of the initial members, of this member and of the witness's members.
    pub peer_urls: Vec<String>,
    /// `--initial-cluster-token`, if it is set.
    pub token: Option<String>,
    /// The timeline that an operator has chosen.
    pub line: Option<u64>,
}

/// Identifies a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backup {
    /// The cluster ID.
    pub cluster: u64,
    /// The last revision in the backup.
    pub revision: i64,
    /// The index of the last v2 write in the backup; `None` until the backup has been restored.
    pub v2_index: Option<u64>,
}
