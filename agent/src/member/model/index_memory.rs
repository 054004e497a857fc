//! Reports a key index that outgrows its share of memory. Every member holds the same keys, so the kernel would kill
//! them all, and again while they start.

use health::LargeIndex;
use host::memory::{self, Buffer};

/// Describes an index of `index_bytes` if it exceeds its share.
pub fn excess(index_bytes: u64) -> Option<LargeIndex> {
    let limit_bytes = memory::limit_bytes()?;
    let is_large = index_bytes > Buffer::KeyIndex.bytes_under(limit_bytes);
    is_large.then_some(LargeIndex { index_bytes, limit_bytes })
}

/// Logs a warning for an index that exceeds its share. The store calls it, also while it loads.
pub fn warn(index_bytes: u64) {
    if let Some(index) = excess(index_bytes) {
        tracing::warn!("{}", index.advice("this member"));
    }
}
