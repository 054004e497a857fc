//! Reads a file's meta pages and buckets, and checks its consistency.

mod bucket;
mod check;
mod error;
mod open;
mod run;
#[cfg(test)]
mod tests;
mod walk;
mod window;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bucket::Entries;
pub use bucket::{Bucket, Names};
pub use check::PageCensus;
pub use error::ReadError;
use walk::{Root, Step, Walk};

use crate::format::{Meta, PageId};

/// A read-only bbolt file, such as a backup or a stopped member's database. The file must not change while it is open.
/// Pages are read on demand, without mmap. Memory use is 256 KiB, one page per tree level, and one pair, which cannot exceed the
/// file size. Calls block on I/O.
#[derive(Debug)]
pub struct Reader {
    file: File,
    path: PathBuf,
    meta: Meta,
    cipher: Option<Arc<dyn Cipher>>,
}

/// A stream cipher with random access, with which a temporary file was encrypted.
pub trait Cipher: std::fmt::Debug + Send + Sync {
    /// Encrypts or decrypts `bytes`, which are at offset `at` of the file.
    fn apply(&self, at: u64, bytes: &mut [u8]);
}

impl Reader {
    /// Opens a file with pages of 4096 to 65536 bytes, as of its newest valid meta.
    ///
    /// # Errors
    /// When it cannot be read, has no valid meta page, or is shorter than the meta page states.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, ReadError> {
        let path = path.as_ref();
        let file = File::open(path).map_err(|error| ReadError::io("opening", path, error))?;
        Self::from_file(file, path, None)
    }

    /// As [`Self::open`], for an open file that may be encrypted with `cipher`. `path` appears in errors.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn from_file(
        file: File,
        path: &Path,
        cipher: Option<Arc<dyn Cipher>>,
    ) -> Result<Self, ReadError> {
        let meta = open::newest_meta(&file, path, cipher.as_deref())?;
        Ok(Self { file, path: path.to_owned(), meta, cipher })
    }

    /// Whether bbolt has committed a transaction to the file, as opposed to [`crate::Writer`] having written all of it.
    pub fn has_commits(&self) -> bool {
        self.meta.transaction > 1
    }

    /// Bytes of the pages that the database has; the file may be longer.
    pub fn database_bytes(&self) -> u64 {
        self.meta.pages * u64::from(self.meta.page_bytes)
    }

    /// The pairs of a bucket; `None` when there is no bucket of that name.
    ///
    /// # Errors
    /// When the list of buckets cannot be read or is damaged.
    pub fn bucket(&self, name: &[u8]) -> Result<Option<Bucket<'_>>, ReadError> {
        let mut walk = self.buckets();
        while let Some(step) = walk.step()? {
            let Step::Entry { page, entry } = step else { continue };
            if entry.key == name && entry.is_bucket {
                let root = Root::from_value(self, page, entry.value)?;
                return Ok(Some(Bucket::new(self, name, Walk::new(self, root))));
            }
        }
        Ok(None)
    }

    /// The names of all buckets, in order.
    pub fn names(&self) -> Names<'_> {
        Names(Entries::new(self, self.buckets()))
    }

    /// Reads the whole file and verifies that every page is either in use or free, exactly once, and that all keys are
    /// in order. Needs one extra bit of memory per page.
    ///
    /// # Errors
    /// The first inconsistency found.
    pub fn check(&self) -> Result<PageCensus, ReadError> {
        self.check_and_visit(|_, _| {})
    }

    /// As [`Self::check`], and visits the name of each bucket followed by its pairs. A bucket is visited with an empty value,
    /// and what a nested bucket holds is not visited.
    ///
    /// # Errors
    /// As [`Self::check`].
    pub fn check_and_visit(
        &self,
        mut visit: impl FnMut(&[u8], &[u8]),
    ) -> Result<PageCensus, ReadError> {
        check::check(self, &mut visit)
    }

    fn buckets(&self) -> Walk<'_> {
        Walk::new(self, Root::Page(self.meta.root))
    }

    fn damaged(&self, page: PageId, reason: impl Into<String>) -> ReadError {
        ReadError::damaged(&self.path, page, reason)
    }
}
