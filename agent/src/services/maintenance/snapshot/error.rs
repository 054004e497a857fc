//! Snapshot errors.

use std::io::{self, ErrorKind};

use backup::WriteError;
use storage::BackendError;
use thiserror::Error;
use tonic::Code;

/// Why a snapshot stream on the admin socket ended before its checksum.
#[derive(Debug, Error)]
pub enum SnapshotFileError {
    /// The member is stopping.
    #[error(transparent)]
    Stopped(api::Error),
    /// The sending thread gave up waiting for the client.
    #[error("the client stopped reading the snapshot")]
    ClientStalled,
    /// The snapshot cannot be made.
    #[error(transparent)]
    Failed(SnapshotError),
}

/// A snapshot cannot be made or sent.
#[derive(Debug, Error)]
pub enum SnapshotError {
    /// The scratch file would use disk space that the WAL and the database need. The snapshot is then sent without it.
    #[error("not enough disk space for the temporary snapshot file")]
    NoDiskSpace,
    /// The client disconnected; this error is not reported.
    #[error("the client disconnected")]
    ClientDisconnected,
    /// The database cannot be read.
    #[error(transparent)]
    Database(BackendError),
    /// The state cannot be written in etcd's form.
    #[error(transparent)]
    Form(bolt::WriteError),
    /// An I/O error on the scratch file.
    #[error(transparent)]
    Disk(io::Error),
}

impl SnapshotError {
    /// The gRPC status code for this error.
    pub fn code(&self) -> Code {
        match self {
            Self::NoDiskSpace => Code::ResourceExhausted,
            Self::ClientDisconnected => Code::Cancelled,
            Self::Database(_) | Self::Form(_) | Self::Disk(_) => Code::Internal,
        }
    }
}

impl From<BackendError> for SnapshotError {
    fn from(error: BackendError) -> Self {
        match error {
            BackendError::DiskFull { .. } => Self::NoDiskSpace,
            error => Self::Database(error),
        }
    }
}

impl From<WriteError> for SnapshotError {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Database(error) => error.into(),
            WriteError::Form(bolt::WriteError::Io(error)) => error.into(),
            WriteError::Form(error) => Self::Form(error),
        }
    }
}

/// Maps the error kinds that the scratch file uses for low disk space and cancellation.
impl From<io::Error> for SnapshotError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Self::NoDiskSpace,
            ErrorKind::BrokenPipe => Self::ClientDisconnected,
            _ => Self::Disk(error),
        }
    }
}
