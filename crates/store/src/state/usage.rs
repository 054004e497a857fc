//! The space that each key takes, read from the index alone: no value is loaded.

use api::etcdserverpb::PutRequest;
use bytes::Bytes;

use crate::index::{Bounds, Entry};
use crate::model::command::Op;
use crate::model::cost::sum_over_copying_puts;
use crate::model::ids::LeaseId;
use crate::model::key_range::KeyRange;
use crate::state::store::Store;

/// The space that one key takes. Over all keys, the bytes add up to [`Store::bytes_in_use`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyUsage<'a> {
    /// The key, or the path of a v2 node.
    pub key: &'a [u8],
    /// The size of the current version with its key and metadata; 0 if the key is deleted.
    pub live_bytes: u64,
    /// The size of the older versions and deletions that have not been compacted.
    pub history_bytes: u64,
    /// The versions and deletions that have not been compacted, including the current version.
    pub revisions: u64,
    /// Writes since the key was created; 0 if the key is deleted or belongs to v2.
    pub version: u64,
    /// The key is attached to a lease, or is a v2 node with a TTL.
    pub is_leased: bool,
}

impl Store {
    /// Visits the first keys of `range` in order, including deleted keys that have history. Stops once `rows_max`
    /// versions were read, so that the caller can release the lock, and returns the rest of the range.
    pub fn usage_step(
        &self,
        range: &KeyRange,
        rows_max: usize,
        mut visit: impl FnMut(KeyUsage<'_>),
    ) -> Option<KeyRange> {
        let bounds = Bounds { start: range.start.clone(), end: range.end.clone(), single: false };
        let mut rows = 0;
        for entry in self.index.entries(&bounds) {
            if rows >= rows_max {
                let start = Bytes::copy_from_slice(entry.key());
                return Some(KeyRange { start, end: range.end.clone() });
            }
            rows += 1 + entry.spare_rows() as usize;
            let usage = usage_of(entry, self.compacted);
            if usage.revisions > 0 {
                visit(usage);
            }
        }
        None
    }

    /// Bytes that the puts with `ignore_value` in `op` would copy from the current values, which
    /// [`put_cost`](crate::put_cost) and [`txn_cost`](crate::txn_cost) cannot know.
    pub fn copied_bytes(&self, op: &Op) -> u64 {
        let size = |put: &PutRequest| self.live(&put.key).map_or(0, |entry| entry.size().into());
        sum_over_copying_puts(op, &size)
    }
}

fn usage_of(entry: &Entry, compacted: i64) -> KeyUsage<'_> {
    let (history_rows, history_bytes) = entry.history(compacted);
    KeyUsage {
        key: entry.key(),
        live_bytes: entry.live_bytes(),
        history_bytes,
        revisions: history_rows + u64::from(entry.is_live()),
        version: entry.version().unsigned_abs(),
        is_leased: entry.lease() != LeaseId::NONE,
    }
}
