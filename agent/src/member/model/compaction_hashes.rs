//! Keeps the HashKV result from just before each compaction, as etcd does. A request for the last compacted
//! revision then gets the same hash before, during and after the compaction, and the same as from an etcd
//! with this history.
//!
//! That hash reads every row before any is deleted, so a large store goes without it. HashKV then covers the remaining
//! rows, as in an etcd that has restarted since.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use store::{HashKv, SharedStore};

/// Maximum number of stored hashes, and of compactions waiting to be hashed. Same as in etcd.
const COMPACTIONS_MAX: usize = 10;

/// A larger store is not hashed before a compaction.
const STORE_BYTES_MAX: u64 = 128 << 20;

/// Stands for no compaction.
const NONE: i64 = -1;

/// A compaction and the one before it.
#[derive(Clone, Copy, Debug)]
struct Compaction {
    before: i64,
    revision: i64,
}

/// The hashes of the last compactions.
#[derive(Debug, Default)]
pub struct CompactionHashes {
    /// Compactions not hashed yet, whose rows have not been removed.
    due: Mutex<VecDeque<Compaction>>,
    made: Mutex<VecDeque<HashKv>>,
}

impl CompactionHashes {
    /// Queues a compaction at `revision` for hashing; `before` is the previous compaction, 0 for none.
    /// `store_bytes` is the size in use before it.
    pub fn compacted(&self, before: i64, revision: i64, store_bytes: u64) {
        if store_bytes > STORE_BYTES_MAX {
            return;
        }
        let before = if before == 0 { NONE } else { before };
        push(&mut self.due.lock(), Compaction { before, revision });
    }

    /// Clears all state after a snapshot has replaced the store.
    pub fn forget(&self) {
        self.due.lock().clear();
        self.made.lock().clear();
    }

    /// Hashes the queued compactions up to the revision `upto`, after which their rows may be removed. Sleeps for `pause`
    /// after every `rows_max` rows, and stops early if `goes_on` returns false. Blocks.
    ///
    /// Compactions may come faster than their hashes. So after a hash that had to pause, only the last one is hashed.
    pub fn make(
        &self,
        store: &SharedStore,
        upto: i64,
        rows_max: usize,
        pause: Duration,
        goes_on: impl Fn() -> bool,
    ) {
        let mut has_paused = false;
        while let Some(Compaction { before, revision }) = self.take_due(upto, has_paused) {
            let mut rows = 0;
            let mut row_taken = || {
                rows += 1;
                if rows % rows_max.max(1) == 0 {
                    has_paused = true;
                    host::thread::sleep(pause);
                    return goes_on();
                }
                true
            };
            match store.hash_compaction(before, revision, &mut row_taken) {
                Ok(hash) => push(&mut self.made.lock(), hash),
                // HashKV then hashes the remaining rows instead.
                Err(error) => {
                    tracing::debug!(revision, ?error, "cannot compute the hash for a compaction")
                }
            }
        }
    }

    /// The first queued compaction up to `upto`; with `skips` the last one, and the earlier ones are dropped.
    fn take_due(&self, upto: i64, skips: bool) -> Option<Compaction> {
        let mut due = self.due.lock();
        let count = due.iter().take_while(|it| it.revision <= upto).count();
        due.drain(..if skips { count } else { count.min(1) }).next_back()
    }

    /// The hash at the revision of a compaction.
    pub fn at(&self, revision: i64) -> Option<HashKv> {
        self.made.lock().iter().find(|hash| hash.hash_revision == revision).copied()
    }
}

/// Appends `item`, dropping the oldest entry if the queue is full.
fn push<T>(queue: &mut VecDeque<T>, item: T) {
    if queue.len() == COMPACTIONS_MAX {
        queue.pop_front();
    }
    queue.push_back(item);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compaction_of_a_large_store_is_not_queued_for_hashing() {
        let hashes = CompactionHashes::default();
        hashes.compacted(0, 5, STORE_BYTES_MAX);
        hashes.compacted(5, 9, STORE_BYTES_MAX + 1);
        let due: Vec<_> = hashes.due.lock().iter().map(|it| (it.before, it.revision)).collect();
        assert_eq!(due, [(NONE, 5)]);
    }

    #[test]
    fn later_compactions_wait_for_the_next_round_and_slow_hashes_are_skipped() {
        let hashes = CompactionHashes::default();
        (1..=6).for_each(|revision| hashes.compacted(revision - 1, revision, 0));
        let take = |upto, skips| hashes.take_due(upto, skips).map(|it| it.revision);
        let round = [false, false, true, true].map(|skips| take(5, skips));
        assert_eq!(round, [Some(1), Some(2), Some(5), None]);
        assert_eq!(take(6, false), Some(6));
    }
}
