//! Writing a file: buckets one after the other, each in the order of its keys.

mod branch;
mod error;
mod leaf;
mod pages;
mod sequential;
mod tree;
mod value;

use std::collections::BTreeMap;
use std::io::{self, Empty, Seek, Write};

pub use error::WriteError;
use error::shown;
pub use pages::Outline;
use pages::Pages;
pub use sequential::Sequential;
use tree::Tree;
use value::Value;

use crate::format::{
    BucketHeader, ELEMENT_IS_BUCKET, KEY_BYTES_MAX, PAGE_BYTES, PageId, VALUE_BYTES_MAX,
};

/// Most buckets in one file; their names and roots are kept in memory. etcd has a dozen.
pub const BUCKETS_MAX: usize = 1024;

/// Target fill of a page: 90%, as etcd uses for ascending keys, so that a pair can grow slightly without a split.
const FILL_BYTES: usize = PAGE_BYTES / 10 * 9;

/// Writes a bbolt file sequentially into an empty sink. Holds in memory a 256 KiB buffer, about one page per tree level
/// of the current bucket, and the bucket names. Values larger than 64 KiB are written without being copied.
pub struct Writer<W: Write + Seek> {
    pages: Pages<W>,
    buckets: BTreeMap<Vec<u8>, PageId>,
    /// The bucket that was begun last, until it is finished.
    unfinished: Option<Vec<u8>>,
}

/// A file that is complete.
#[derive(Debug)]
pub struct Finished<W> {
    /// The sink, positioned at the end of the file; neither flushed nor synced.
    pub sink: W,
    /// Size of the file, a multiple of 4096.
    pub size_bytes: u64,
    /// The outline of the file.
    pub outline: Outline,
}

impl<W: Write + Seek> Writer<W> {
    /// Begins a file.
    ///
    /// # Errors
    /// When writing to the sink fails.
    pub fn new(sink: W) -> Result<Self, io::Error> {
        Ok(Self { pages: Pages::new(sink)?, buckets: BTreeMap::new(), unfinished: None })
    }

    /// Begins a bucket. Buckets may come in any order, each once, and only one at a time.
    ///
    /// # Errors
    /// When there is a bucket of that name, the name is empty or longer than [`KEY_BYTES_MAX`],
    /// there are [`BUCKETS_MAX`], or the one before was not finished.
    pub fn bucket(&mut self, name: &[u8]) -> Result<BucketWriter<'_, W>, WriteError> {
        self.check_finished()?;
        check_key(name)?;
        if self.buckets.contains_key(name) {
            return Err(WriteError::BucketTwice { name: shown(name) });
        }
        if self.buckets.len() == BUCKETS_MAX {
            return Err(WriteError::TooManyBuckets);
        }
        self.unfinished = Some(name.to_vec());
        Ok(BucketWriter { writer: self, tree: Tree::new(0), last_key: Vec::new() })
    }

    /// Completes the file. Writes the root bucket and finally the meta pages, without which the file is invalid.
    ///
    /// # Errors
    /// When writing to the sink fails or a bucket was not finished.
    pub fn finish(mut self) -> Result<Finished<W>, WriteError> {
        self.check_finished()?;
        let mut root = Tree::new(ELEMENT_IS_BUCKET);
        for (name, page) in &self.buckets {
            let bucket = BucketHeader { root: Some(*page), sequence: 0 };
            root.put(name, Value::of(&bucket.to_bytes()), &mut self.pages)?;
        }
        let root = root.finish(&mut self.pages)?;
        let outline = self.pages.outline(root);
        let sink = self.pages.finish(outline)?;
        Ok(Finished { sink, size_bytes: outline.size_bytes(), outline })
    }

    fn check_finished(&self) -> Result<(), WriteError> {
        match &self.unfinished {
            Some(name) => Err(WriteError::Unfinished { name: shown(name) }),
            None => Ok(()),
        }
    }
}

/// A bucket that is being written. Dropping it without calling `finish` makes the file unusable.
pub struct BucketWriter<'a, W: Write + Seek> {
    writer: &'a mut Writer<W>,
    tree: Tree,
    /// Empty before the first key, which is unambiguous because keys are never empty.
    last_key: Vec<u8>,
}

impl<W: Write + Seek> BucketWriter<'_, W> {
    /// Appends a pair. Keys must be strictly ascending.
    ///
    /// # Errors
    /// When the key does not come after the one before, it is empty or longer than [`KEY_BYTES_MAX`], the value is
    /// longer than [`VALUE_BYTES_MAX`], or writing to the sink fails.
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), WriteError> {
        self.put_value(key, Value::of(value))
    }

    fn put_value(&mut self, key: &[u8], value: Value<'_>) -> Result<(), WriteError> {
        check_key(key)?;
        if value.len() > VALUE_BYTES_MAX {
            return Err(WriteError::ValueLength { bytes: value.len() });
        }
        if key <= self.last_key.as_slice() {
            let (key, previous) = (shown(key), shown(&self.last_key));
            return Err(WriteError::Order { key, previous });
        }
        self.tree.put(key, value, &mut self.writer.pages)?;
        self.last_key.clear();
        self.last_key.extend_from_slice(key);
        Ok(())
    }

    /// Completes the bucket, which may be empty.
    ///
    /// # Errors
    /// When writing to the sink fails.
    pub fn finish(self) -> Result<(), WriteError> {
        let root = self.tree.finish(&mut self.writer.pages)?;
        let name = self.writer.unfinished.take().expect("set when the bucket was started");
        self.writer.buckets.insert(name, root);
        Ok(())
    }
}

impl BucketWriter<'_, Empty> {
    /// As [`Self::put`], for a file of which only the outline is wanted.
    ///
    /// # Errors
    /// As [`Self::put`].
    pub fn reserve(&mut self, key: &[u8], value_bytes: usize) -> Result<(), WriteError> {
        self.put_value(key, Value { bytes: &[], omitted_bytes: value_bytes })
    }
}

fn check_key(key: &[u8]) -> Result<(), WriteError> {
    match key.len() {
        1..=KEY_BYTES_MAX => Ok(()),
        bytes => Err(WriteError::KeyLength { bytes }),
    }
}
