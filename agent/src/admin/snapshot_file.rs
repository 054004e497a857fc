//! The client's side of `quorate admin snapshot`: writes the response to a file and verifies it.

use std::io::Write;
use std::path::{Path, PathBuf};

use backup::{BackupFile, Owner};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use linux::files::{directory_of, rename};
use serde_json::json;
use tempfile::NamedTempFile;

/// The snapshot could not be received, verified or written.
#[derive(Debug, thiserror::Error)]
#[error("cannot save the snapshot as {}: {cause}", path.display())]
pub(super) struct SaveError {
    path: PathBuf,
    cause: String,
}

/// A snapshot file that is not complete yet: private to its owner, and removed on drop.
pub(super) struct SnapshotFile<'a> {
    part: NamedTempFile,
    path: &'a Path,
}

impl<'a> SnapshotFile<'a> {
    /// Creates the temporary file beside `path`.
    pub(super) fn create(path: &'a Path) -> Result<Self, SaveError> {
        let owner = Owner::of(directory_of(path)).map_err(|error| failed(path, &error))?;
        let part =
            owner.run(|| tempfile::Builder::new().suffix(".part").tempfile_in(directory_of(path)));
        Ok(Self { part: part.map_err(|error| failed(path, &error.kind()))?, path })
    }

    /// Writes `body`, verifies its checksum and renames the file. Returns the JSON to print.
    pub(super) async fn fill(mut self, mut body: Incoming) -> Result<String, SaveError> {
        let (path, mut bytes) = (self.path, 0);
        while let Some(frame) = body.frame().await {
            let Ok(block) = frame.map_err(|error| failed(path, &error))?.into_data() else {
                continue;
            };
            self.part.as_file_mut().write_all(&block).map_err(|error| failed(path, &error))?;
            bytes += block.len();
        }
        let checked = BackupFile::open(self.part.path()).and_then(|file| file.sum(false));
        checked.map_err(|error| failed(path, &error))?;
        self.part.as_file().sync_all().map_err(|error| failed(path, &error))?;
        rename(self.part.path(), path).map_err(|error| failed(path, &error))?;
        Ok(json!({ "file": path.to_string_lossy(), "bytes": bytes }).to_string())
    }
}

fn failed(path: &Path, error: &dyn std::fmt::Display) -> SaveError {
    SaveError { path: path.to_owned(), cause: error.to_string() }
}
