//! Why a backup or snapshot cannot be used. Each message includes its cause, so no variant adds a source.

use storage::DataDirError;
use thiserror::Error;
use tokio::task::JoinError;

use crate::bootstrap::error::StartError;
use crate::model::marker::MarkerError;
use crate::model::url::PeerAddress;
use crate::model::witness::ExternalError;

/// Why a call to the backup store or to a restore source failed.
#[derive(Debug, Error)]
pub(super) enum SourceError {
    #[error("no backup store is configured")]
    NoBackupStore,
    #[error("timed out")]
    TimedOut,
    /// The blocking task panicked or was cancelled.
    #[error(transparent)]
    Task(#[from] JoinError),
    #[error("{0}")]
    Failed(ExternalError),
}

/// Why the data of a new cluster could not be restored to the scratch directory.
#[derive(Debug, Error)]
pub(super) enum FetchError {
    #[error("cannot start from {name}: {cause}")]
    RestoreSource { name: String, cause: SourceError },
    #[error("cannot restore a backup: {0}")]
    NewestBackup(SourceError),
}

/// Why a recovery cannot use a backup that may be newer than this member's data.
#[derive(Debug, Error)]
pub(super) enum BackupCheckError {
    #[error(transparent)]
    Witness(#[from] MarkerError),
    #[error(transparent)]
    BackupStore(#[from] SourceError),
    #[error(transparent)]
    OpenDirectory(#[from] StartError),
    #[error(transparent)]
    ClearScratch(#[from] DataDirError),
    #[error(
        "an automatic restore needs --witness, or the list of initial members and --cluster-size"
    )]
    MembersUnknown,
    #[error("{address} is keeping corrupt data until there is a quorum")]
    CorruptPeer { address: PeerAddress },
}
