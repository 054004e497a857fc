//! The store behind a read-write lock, with one writer and many readers that each hold the lock only briefly.
//!
//! The `read` and `write` layers add the methods that serve requests and apply commands.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};

use crate::model::history::{History, HistoryError, ReadError};
use crate::state::pins::{Pin, Pins};
use crate::state::store::{Options, Store};

/// While a snapshot is received, the old state keeps one part in this many of the value cache. The new state gets at
/// least as much, because eviction from an almost empty cache sweeps the whole index.
const REPLACED_CACHE_SHARE: u64 = 8;

/// A [`Store`] with one writing task and any number of readers.
pub struct SharedStore {
    pub(crate) store: RwLock<Store>,
    history: Arc<dyn History>,
    pins: Arc<Pins>,
    /// Copies of the store's fields, written under the exclusive lock, so that they can be read without locking.
    current: AtomicI64,
    compacted: AtomicI64,
    auth_enabled: AtomicBool,
    auth_revision: AtomicU64,
    limits_version: AtomicU64,
    /// See [`Self::retained_revision`]. Written under the exclusive lock, before any row is removed.
    retained: AtomicI64,
    /// The history may already be that of a snapshot, while `store` is still the old one.
    is_replacing: AtomicBool,
    /// Held from [`Self::begin_replacement`] until the replacement has succeeded or failed.
    replacement: Mutex<()>,
}

impl SharedStore {
    /// Wraps a store in a lock. `history` supplies the versions that are not in memory.
    pub fn new(store: Store, history: Arc<dyn History>) -> Self {
        Self {
            current: AtomicI64::new(store.current),
            compacted: AtomicI64::new(store.compacted),
            auth_enabled: AtomicBool::new(store.auth.is_enabled()),
            auth_revision: AtomicU64::new(store.auth.revision()),
            limits_version: AtomicU64::new(store.limits.version()),
            retained: AtomicI64::new(store.compacted),
            store: RwLock::new(store),
            history,
            pins: Arc::default(),
            is_replacing: AtomicBool::new(false),
            replacement: Mutex::default(),
        }
    }

    /// Updates the copies that are read without the lock. Call under the exclusive lock.
    pub(crate) fn publish(&self, store: &Store) {
        self.current.store(store.current, Ordering::Release);
        self.compacted.store(store.compacted, Ordering::Release);
        self.auth_revision.store(store.auth.revision(), Ordering::Release);
        self.limits_version.store(store.limits.version(), Ordering::Relaxed);
        self.auth_enabled.store(store.auth.is_enabled(), Ordering::Release);
    }

    /// Main revision of the last transaction that changed something; takes no lock.
    pub fn current_revision(&self) -> i64 {
        self.current.load(Ordering::Acquire)
    }

    /// Reads below this main revision are refused; -1 before the first compaction; takes no lock.
    pub fn compact_revision(&self) -> i64 {
        self.compacted.load(Ordering::Acquire)
    }

    /// The oldest main revision whose state and events are still complete; takes no lock. At most
    /// [`Self::compact_revision`], and below it until physical compaction begins, which running readers delay.
    pub fn retained_revision(&self) -> i64 {
        self.retained.load(Ordering::Acquire)
    }

    /// Gives up the revisions below `main`. Call under the exclusive lock.
    pub(crate) fn retain_from(&self, main: i64) {
        self.retained.fetch_max(main, Ordering::AcqRel);
    }

    /// Ends the readers that need a compacted revision below `main`, so that physical compaction can proceed. They fail
    /// with `Compacted`. The store has no clock, so the caller decides when readers have had enough time.
    pub fn expire_readers(&self, main: i64) {
        let store = self.store.write();
        let main = main.min(store.compacted);
        self.retain_from(main);
        self.pins.void_below(main);
    }

    /// Whether authentication is enabled, as of the last batch of commands; takes no lock.
    pub fn auth_is_enabled(&self) -> bool {
        self.auth_enabled.load(Ordering::Acquire)
    }

    /// Goes up with every change of users and roles; takes no lock.
    pub fn auth_revision(&self) -> u64 {
        self.auth_revision.load(Ordering::Acquire)
    }

    /// 0 while there is no limit. Otherwise a number that is new after every change of [`Store::limits`] and after
    /// [`Self::replace`]. Local to this process. Takes no lock; relaxed, because the table is read under the lock.
    pub fn limits_version(&self) -> u64 {
        self.limits_version.load(Ordering::Relaxed)
    }

    /// Calls `look` under the shared lock. Keep it short, because it blocks the apply path.
    pub fn read<R>(&self, look: impl FnOnce(&Store) -> R) -> R {
        look(&self.store.read())
    }

    /// Call before a snapshot replaces the history, and hold the result until [`Self::replace`] has returned.
    /// In between, the history lacks the rows that the snapshot has compacted, although the store still lists them.
    #[must_use]
    pub fn begin_replacement(&self) -> impl Sized + use<'_> {
        let guard = self.replacement.lock();
        self.is_replacing.store(true, Ordering::Release);
        guard
    }

    /// Changes the memory for cached values, and the size from which the index counts as large.
    pub fn resize(&self, cache_bytes: u64, large_index_bytes: u64) {
        let mut store = self.store.write();
        store.options.value_bytes_max = cache_bytes;
        store.options.large_index_bytes = large_index_bytes;
        store.index.evict(cache_bytes);
    }

    /// Evicts most cached values. A snapshot that is being received fills a cache of its own, and both together could
    /// exceed the memory limit.
    pub fn shrink_cache(&self) {
        let mut store = self.store.write();
        let kept_bytes = store.options.value_bytes_max / REPLACED_CACHE_SHARE;
        store.index.evict(kept_bytes);
        store.skipped.iter_mut().for_each(|skipped| skipped.fills_cache = false);
    }

    /// The size of the value cache for a snapshot that is being received. The member holds two indexes until
    /// [`Self::replace`], so the old one counts against that cache.
    pub fn incoming_cache_bytes(&self) -> u64 {
        let store = self.store.read();
        let cache_bytes = store.options.value_bytes_max;
        cache_bytes.saturating_sub(store.index_bytes()).max(cache_bytes / REPLACED_CACHE_SHARE)
    }

    /// The size up to which the index of an incoming snapshot fits beside the present one.
    pub fn incoming_index_bytes(&self) -> u64 {
        let store = self.store.read();
        store.options.large_index_bytes.saturating_mul(2).saturating_sub(store.index_bytes())
    }

    /// Blocks while a snapshot is being installed. Afterwards [`Self::compact_revision`] accounts for every row
    /// that an earlier read of the history did not find. Must not be called under the store's lock.
    ///
    /// # Errors
    /// When the installation has failed, which stops the member.
    pub fn wait_for_replacement(&self) -> Result<(), HistoryError> {
        let _guard = self.replacement.lock();
        if self.is_replacing() {
            return Err(HistoryError::Io("a snapshot could not be installed".to_owned()));
        }
        Ok(())
    }

    /// Ask this before asking whether a pin holds: a replacement voids the pins before it ends.
    pub(crate) fn is_replacing(&self) -> bool {
        self.is_replacing.load(Ordering::Acquire)
    }

    /// Classifies a failed load. A row that a snapshot or a compaction removed during the read is not corruption.
    pub(crate) fn read_error(&self, error: HistoryError, pin: Option<&Pin>) -> ReadError {
        match error {
            HistoryError::Missing(_) if self.is_replacing() => {
                let text = "this member is installing a snapshot; retry the request";
                api::Error::Unavailable(text.to_owned()).into()
            }
            HistoryError::Missing(_) if pin.is_some_and(|pin| !pin.holds()) => {
                api::Error::Compacted.into()
            }
            error => error.into(),
        }
    }

    /// Replaces the state with that of an installed snapshot, and keeps the sizes of [`Self::resize`]. Ranges in progress
    /// fail with `Compacted`.
    pub fn replace(&self, store: Store) {
        self.replace_with(|_| store);
    }

    /// As [`Self::replace`], but frees the old index before it calls `load` with the present options. All readers wait meanwhile.
    pub fn reload(&self, load: impl FnOnce(Options) -> Store) {
        self.replace_with(|current| {
            let old = std::mem::replace(current, Store::new(current.options.clone()));
            current.limits.continue_versions_of(&old.limits);
            drop(old);
            load(current.options.clone())
        });
    }

    fn replace_with(&self, make: impl FnOnce(&mut Store) -> Store) {
        let mut current = self.store.write();
        let mut store = make(&mut current);
        store.limits.continue_versions_of(&current.limits);
        store.options.value_bytes_max = current.options.value_bytes_max;
        store.options.large_index_bytes = current.options.large_index_bytes;
        *current = store;
        self.pins.void_all();
        self.retained.store(current.compacted, Ordering::Release);
        self.publish(&current);
        self.is_replacing.store(false, Ordering::Release);
    }

    /// The lowest revision that a running read protects from physical compaction.
    pub fn lowest_pinned_revision(&self) -> Option<i64> {
        self.pins.lowest()
    }

    pub(crate) fn pins(&self) -> &Arc<Pins> {
        &self.pins
    }

    pub(crate) fn history(&self) -> &dyn History {
        &*self.history
    }
}
