//! Counters of key and lease operations, updated where an operation is applied or answered.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::histogram::Histogram;

/// What the state machine has done since the process started.
#[derive(Debug)]
pub struct StoreMetrics {
    pub(crate) puts: AtomicU64,
    pub(crate) put_bytes: AtomicU64,
    pub(crate) deletes: AtomicU64,
    pub(crate) ranges: AtomicU64,
    pub(crate) txns: AtomicU64,
    /// Seconds, of the leases granted.
    pub(crate) lease_ttls: Histogram,
}

impl Default for StoreMetrics {
    fn default() -> Self {
        Self {
            puts: AtomicU64::new(0),
            put_bytes: AtomicU64::new(0),
            deletes: AtomicU64::new(0),
            ranges: AtomicU64::new(0),
            txns: AtomicU64::new(0),
            lease_ttls: Histogram::numbers(1, 24),
        }
    }
}

impl StoreMetrics {
    /// A version of a key was written, `bytes` long encoded.
    pub fn put(&self, bytes: usize) {
        self.puts.fetch_add(1, Relaxed);
        self.put_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// A key was deleted.
    pub fn delete(&self) {
        self.deletes.fetch_add(1, Relaxed);
    }

    /// A range was answered by this member.
    pub fn range(&self) {
        self.ranges.fetch_add(1, Relaxed);
    }

    /// A transaction was answered by this member.
    pub fn txn(&self) {
        self.txns.fetch_add(1, Relaxed);
    }

    /// A lease was granted.
    pub fn lease(&self, ttl_s: i64) {
        self.lease_ttls.observe(ttl_s.unsigned_abs());
    }
}
