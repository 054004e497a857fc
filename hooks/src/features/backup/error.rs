//! Errors of the backup location and of the operations on it.

use super::restore::RestoreError;
use super::{BackupOptionError, QuoratectlError};
use crate::model::error::{Error, FileError};

/// Why a backup cannot be created, listed or restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A later backup than the selected one was made before the requested time, and this unit's store lacks it.
    #[error(
        "{store} lacks the application's last backup, of revision {revision}; run the action on the unit that has it \
         (see action list-backups), or give backup-id to restore an older one"
    )]
    LacksLastBackup {
        /// This unit's store.
        store: String,
        /// The revision of the missing backup.
        revision: u64,
    },
    /// The related application has not published a key yet.
    #[error("waiting for {key} from relation {endpoint}")]
    Incomplete {
        /// The missing key of the databag or the secret.
        key: &'static str,
        /// This charm's endpoint of the relation.
        endpoint: &'static str,
    },
    /// Both a directory and a bucket are configured.
    #[error("two backup locations: reset option backup-directory, or remove relation {endpoint}")]
    DirectoryAndRelation {
        /// This charm's endpoint of the relation.
        endpoint: &'static str,
    },
    /// More than one integrator charm is related.
    #[error("two backup locations are configured: remove relation {first} or {second}")]
    TwoRelations {
        /// The endpoint of one relation.
        first: &'static str,
        /// The endpoint of another relation.
        second: &'static str,
    },
    /// The related application's secret cannot be read.
    #[error("relation {endpoint}: cannot read the secret with the keys: check the integrator")]
    UnreadableSecret {
        /// This charm's endpoint of the relation.
        endpoint: &'static str,
    },
    /// The related application has published an unusable value.
    #[error("relation {endpoint}: {error}: correct it there")]
    InvalidSetting {
        /// This charm's endpoint of the relation.
        endpoint: &'static str,
        /// What is wrong with the value.
        error: SettingError,
    },
    /// A `backup-*` option is invalid.
    #[error(transparent)]
    InvalidOption(#[from] BackupOptionError),
    /// A run of `quoratectl` failed.
    #[error(transparent)]
    Quoratectl(#[from] QuoratectlError),
    /// The file to restore cannot be delivered to the member.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// A file could not be read or written. Blocks the unit, but does not fail the hook.
    #[error("{0}; check the disk")]
    File(#[from] FileError),
    /// An unexpected failure, which fails the hook.
    #[error(transparent)]
    Hook(#[from] Error),
}

impl From<juju::Error> for BackupError {
    fn from(error: juju::Error) -> Self {
        Self::Hook(error.into())
    }
}

/// What is wrong with a value that an integrator charm has published.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SettingError {
    /// The value cannot be written to an environment file.
    #[error("a value has more than one line")]
    ControlCharacter,
    /// No URL of the Blob service follows from Azure's `endpoint`.
    #[error("endpoint is not an https, wasbs or abfss URL")]
    AzureEndpoint,
    /// GCS's `secret-key` is not JSON with a private key.
    #[error("secret-key is not a service account's JSON key")]
    GcsKey,
    /// S3's `tls-ca-chain` is not a JSON list of PEM certificates.
    #[error("tls-ca-chain is not a list of certificates")]
    S3CaChain,
}
