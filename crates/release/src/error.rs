//! Errors of the releases directory.

use std::io;
use std::path::{Path, PathBuf};

/// Why an operation on [`Releases`](crate::Releases) failed. Displays as one line.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReleaseError {
    /// The text is not a valid release ID.
    #[error(
        "release id {id:?} is not valid: use 1 to 64 of a-z, 0-9, '-', '_' and '.', starting with a letter or digit"
    )]
    BadId {
        /// The invalid ID.
        id: String,
    },
    /// No release of that name is unpacked here.
    #[error(
        "release {id} is not in {dir}: fetch it first (quorate-charm release list shows what is there)"
    )]
    NotFound {
        /// The release asked for.
        id: String,
        /// The `releases` folder.
        dir: PathBuf,
    },
    /// There is no release to roll back to: only one ever ran here, or the earlier one was removed.
    #[error("{dir} has no previous release to roll back to")]
    NoPrevious {
        /// The directory.
        dir: PathBuf,
    },
    /// `current` or `previous` is something this crate did not make; it is never overwritten.
    #[error("{path} is not a symlink to releases/<id>: move it elsewhere and try again")]
    ForeignLink {
        /// The link.
        path: PathBuf,
    },
    /// The source of a release has no executable `quorate`, or contains something other than files and directories.
    #[error("cannot install {path} as a release: {why}")]
    NotARelease {
        /// The rejected path.
        path: PathBuf,
        /// Why the path was rejected.
        why: String,
    },
    /// Another process kept the directory locked for longer than the caller wanted to wait.
    #[error("{dir} is in use by another process for more than {waited_s} s: try again later")]
    Busy {
        /// The locked directory.
        dir: PathBuf,
        /// How long the caller waited, in seconds.
        waited_s: u64,
    },
    /// A file system operation failed. No previously usable release is lost.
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

impl ReleaseError {
    /// An [`Io`](Self::Io) made from an [`io::Error`], for `map_err`.
    pub(crate) fn io(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_path_buf();
        move |error| Self::Io { what, path, error }
    }
}
