//! Why a fetch failed.

use std::io;
use std::path::{Path, PathBuf};

use crate::{ReleaseError, Sum, SumError};

/// Why a fetch failed. Displays as one line; sources are shown without passwords.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FetchError {
    /// The request is invalid; retrying does not help.
    #[error("{0}")]
    Usage(String),
    /// The download or copy failed.
    #[error("cannot fetch {source_shown}: {why}")]
    Unreachable {
        /// The source, without credentials.
        source_shown: String,
        /// The error of the last attempt.
        why: String,
    },
    /// The data does not match the expected checksum.
    #[error(
        "checksum mismatch: the {} of {source_shown} differs: expected {expected}, found {found}", expected.function()
    )]
    SumDiffers {
        /// The source, without credentials.
        source_shown: String,
        /// The expected checksum.
        expected: Sum,
        /// The checksum of the fetched data.
        found: Sum,
    },
    /// The archive was rejected as invalid or unsafe.
    #[error("{0}")]
    Refused(String),
    /// The archive is a release of etcd, so the configuration was probably written for an etcd deployment.
    #[error("{0}")]
    OfEtcd(String),
    /// A file system operation failed.
    #[error("cannot {what} {path}: {error}")]
    Disk {
        /// The failed operation, as a verb.
        what: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The I/O error.
        error: io::Error,
    },
    /// An operation on the releases directory failed.
    #[error(transparent)]
    Releases(ReleaseError),
}

impl FetchError {
    /// The exit code of `quorate-charm release`: 2 bad usage, 3 fetch failed, 4 checksum mismatch, 5 archive rejected,
    /// 6 disk error (or directory locked by another process), 7 a release of etcd.
    #[must_use]
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_) => 2,
            Self::Unreachable { .. } => 3,
            Self::SumDiffers { .. } => 4,
            Self::Refused(_) => 5,
            Self::Disk { .. } | Self::Releases(_) => 6,
            Self::OfEtcd(_) => 7,
        }
    }

    /// An I/O error at a path of ours, for `map_err`.
    pub(super) fn disk(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_path_buf();
        move |error| Self::Disk { what, path, error }
    }
}

impl From<ReleaseError> for FetchError {
    fn from(error: ReleaseError) -> Self {
        match error {
            ReleaseError::Io { what, path, error } => Self::Disk { what, path, error },
            ReleaseError::NotARelease { .. } => Self::Refused(format!("archive refused: {error}")),
            other => Self::Releases(other),
        }
    }
}

impl From<SumError> for FetchError {
    fn from(error: SumError) -> Self {
        Self::Usage(error.to_string())
    }
}
