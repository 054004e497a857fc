//! The temporary file that receives a download.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::FetchError;
use crate::Lock;

/// `DIR/.fetch.part`, removed on drop. It exists only under the fetch lock, so a fixed name is safe.
pub(super) struct PartialDownload {
    path: PathBuf,
    /// Released after the file is removed, so that another fetch's file is never removed.
    _lock: Lock,
}

impl PartialDownload {
    /// Creates the empty file, replacing any that a killed fetch left behind.
    pub(super) fn create(dir: &Path, lock: Lock) -> Result<Self, FetchError> {
        let path = dir.join(".fetch.part");
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(FetchError::disk("remove", &path)(error));
            }
            _ => {}
        }
        File::create_new(&path).map_err(FetchError::disk("create", &path))?;
        Ok(Self { path, _lock: lock })
    }

    /// The file's path.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for PartialDownload {
    fn drop(&mut self) {
        // The error cannot be reported from `drop`; the next fetch removes the file.
        let _ = fs::remove_file(&self.path);
    }
}
