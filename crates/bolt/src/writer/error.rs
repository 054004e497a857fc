//! Errors from writing a bolt file.

use std::io;

use thiserror::Error;

use super::BUCKETS_MAX;
use crate::format::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// Bytes of a key that a message shows.
const SHOWN_BYTES_MAX: usize = 48;

/// An I/O error or invalid input while writing a file.
#[derive(Debug, Error)]
pub enum WriteError {
    /// Writing to the sink failed. The writer cannot be used any more.
    #[error("writing the bolt file: {0}")]
    Io(#[from] io::Error),
    /// The key is not greater than the previous key. The bucket is unchanged.
    #[error(
        "key \"{key}\" does not sort after \"{previous}\"; write a bucket's keys in ascending order without \
         duplicates"
    )]
    Order {
        /// The rejected key, truncated for display.
        key: String,
        /// The previous key, truncated for display.
        previous: String,
    },
    /// A key or the name of a bucket is empty or too long; nothing has changed.
    #[error("key or bucket name has {bytes} bytes; a bolt file allows 1 to {KEY_BYTES_MAX}")]
    KeyLength {
        /// The length of the key or name, in bytes.
        bytes: usize,
    },
    /// A value is too long. The bucket is unchanged.
    #[error("value has {bytes} bytes; a bolt file allows at most {VALUE_BYTES_MAX}")]
    ValueLength {
        /// The length of the value, in bytes.
        bytes: usize,
    },
    /// There is a bucket of that name in the file; nothing has changed.
    #[error("bucket \"{name}\" was already written")]
    BucketTwice {
        /// The bucket name, truncated for display.
        name: String,
    },
    /// The file already has [`crate::BUCKETS_MAX`] buckets; nothing has changed.
    #[error("the file already has the maximum of {BUCKETS_MAX} buckets")]
    TooManyBuckets,
    /// A bucket was dropped without being finished, so the file has unreachable pages.
    #[error("bucket \"{name}\" was not finished; discard the file and write a new one")]
    Unfinished {
        /// The bucket name, truncated for display.
        name: String,
    },
}

/// A key as messages show it.
pub(super) fn shown(key: &[u8]) -> String {
    let dots = if key.len() > SHOWN_BYTES_MAX { "..." } else { "" };
    format!("{}{dots}", key[..key.len().min(SHOWN_BYTES_MAX)].escape_ascii())
}
