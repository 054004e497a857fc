//! Why an archive was not unpacked.

use std::io;
use std::path::{Path, PathBuf};

/// Why [`unpack`](super::unpack) failed. Displays as one line.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ArchiveError {
    /// The archive is invalid or unsafe; retrying does not help.
    #[error("archive refused: {0}")]
    Refused(String),
    /// The archive is a release of etcd, not of Quorate.
    #[error(
        "archive refused: it is a release of etcd, not of quorate, which serves etcd's clients"
    )]
    OfEtcd,
    /// A file system operation failed.
    #[error("cannot {what} {path}: {error}")]
    Io {
        /// The failed operation, as a verb.
        what: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The I/O error.
        error: io::Error,
    },
}

impl ArchiveError {
    /// Rejects the archive for this reason.
    pub(super) fn refused(why: impl Into<String>) -> Self {
        Self::Refused(why.into())
    }

    /// An I/O error at a path we write, for `map_err`.
    pub(super) fn io(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_path_buf();
        move |error| Self::Io { what, path, error }
    }

    /// Classifies an error from reading the archive. One with an OS error code is an I/O error. Any other comes from
    /// the decompressor, the tar parser or the size limit, and means that the archive is bad.
    pub(super) fn reading(archive: &Path) -> impl Fn(io::Error) -> Self {
        let path = archive.to_path_buf();
        move |error| match error.kind() {
            _ if error.raw_os_error().is_some() => {
                Self::Io { what: "read", path: path.clone(), error }
            }
            io::ErrorKind::UnexpectedEof => Self::refused("it is cut short"),
            _ => Self::refused(error.to_string()),
        }
    }
}
