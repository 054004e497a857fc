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
    /// The client disconnected; this error is not reported.
    #[error("the client disconnected")]
    ClientDisconnected,
    /// The database cannot be read.
    #[error(transparent)]
    Database(BackendError),
    /// The state cannot be written in etcd's form.
    #[error(transparent)]
    Form(bolt::WriteError),
    /// The state cannot be frozen, or the file does not have the announced size.
    #[error(transparent)]
    Io(io::Error),
}

impl SnapshotError {
    /// The gRPC status code for this error.
    pub fn code(&self) -> Code {
        match self {
            Self::ClientDisconnected => Code::Cancelled,
            Self::Database(_) | Self::Form(_) | Self::Io(_) => Code::Internal,
        }
    }
}

impl From<WriteError> for SnapshotError {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Database(error) => Self::Database(error),
            WriteError::Form(bolt::WriteError::Io(error)) => error.into(),
            WriteError::Form(error) => Self::Form(error),
        }
    }
}

/// A write to the stream fails with `BrokenPipe` once the client is gone.
impl From<io::Error> for SnapshotError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::BrokenPipe => Self::ClientDisconnected,
            _ => Self::Io(error),
        }
    }
}
