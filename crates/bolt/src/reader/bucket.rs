//! Iterators over the pairs of a bucket and over the bucket names.

use super::Reader;
use super::error::ReadError;
use super::walk::{Entry, Step, Walk};

/// The pairs of a bucket in the order of their keys. It ends after the first error.
pub struct Bucket<'a> {
    entries: Entries<'a>,
    name: Vec<u8>,
}

/// The names of the buckets in order. It ends after the first error.
pub struct Names<'a>(pub(super) Entries<'a>);

/// The entries of a walk, until it ends or fails.
pub(super) struct Entries<'a> {
    walk: Option<Walk<'a>>,
    reader: &'a Reader,
}

impl<'a> Entries<'a> {
    pub fn new(reader: &'a Reader, walk: Walk<'a>) -> Self {
        Self { walk: Some(walk), reader }
    }

    /// Converts the next entry with `take`. Any error ends the iteration.
    fn next<T>(
        &mut self,
        take: impl FnOnce(&Reader, Entry) -> Result<T, ReadError>,
    ) -> Option<Result<T, ReadError>> {
        let entry = self.entry().transpose()?;
        let taken = entry.and_then(|entry| take(self.reader, entry));
        if taken.is_err() {
            self.walk = None;
        }
        Some(taken)
    }

    fn entry(&mut self) -> Result<Option<Entry>, ReadError> {
        let Some(walk) = &mut self.walk else { return Ok(None) };
        loop {
            match walk.step()? {
                Some(Step::Pages { .. }) => {}
                Some(Step::Entry { entry, .. }) => return Ok(Some(entry)),
                None => return Ok(None),
            }
        }
    }
}

impl<'a> Bucket<'a> {
    pub(super) fn new(reader: &'a Reader, name: &[u8], walk: Walk<'a>) -> Self {
        Self { entries: Entries::new(reader, walk), name: name.to_vec() }
    }
}

impl Iterator for Bucket<'_> {
    type Item = Result<(Vec<u8>, Vec<u8>), ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        let name = &self.name;
        self.entries.next(|reader, entry| {
            if entry.is_bucket {
                Err(ReadError::Nested {
                    path: reader.path.clone(),
                    bucket: name.escape_ascii().to_string(),
                })
            } else {
                Ok((entry.key, entry.value))
            }
        })
    }
}

impl Iterator for Names<'_> {
    type Item = Result<Vec<u8>, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next(|_, entry| Ok(entry.key))
    }
}
