//! The store behind a read-write lock, with one writer and many readers that each hold the lock only briefly.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{
    RangeRequest, RequestOp, ResponseHeader, ResponseOp, TxnRequest, TxnResponse,
};
use bytes::Bytes;
use parking_lot::{Mutex, RwLock};

use crate::apply::{Outcome, Reply};
use crate::change::Change;
use crate::command::{Command, Op};
use crate::hash::HashKv;
use crate::history::{History, HistoryError};
use crate::ids::MemberId;
use crate::pins::{Pin, Pins};
use crate::range::{self, Direct, QuickReadLimits, RangeChunks, RangePieces, Shared, Stop, View};
use crate::read_error::ReadError;
use crate::response::{Collector, Delivery};
use crate::store::Store;
use crate::txn::{Path, branch};

/// While a snapshot is received, the old state keeps one part in this many of the value cache.
const REPLACED_CACHE_SHARE: u64 = 8;

/// A [`Store`] with one writing task and any number of readers.
pub struct SharedStore {
    store: RwLock<Store>,
    history: Arc<dyn History>,
    pins: Arc<Pins>,
    /// Copies of the store's fields, written under the exclusive lock, so that they can be read without locking.
    current: AtomicI64,
    compacted: AtomicI64,
    auth_enabled: AtomicBool,
    auth_revision: AtomicU64,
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
            store: RwLock::new(store),
            history,
            pins: Arc::default(),
            is_replacing: AtomicBool::new(false),
            replacement: Mutex::default(),
        }
    }

    /// Applies commands in log order under one exclusive lock. One outcome per command is appended
    /// to `outcomes`; what the commands changed is appended to `changes`, in order.
    ///
    /// The rows in `changes` must be readable from the history before the next call. Until then the store keeps them in
    /// memory; afterwards it may load them from the history.
    ///
    /// # Errors
    /// When a version that is not in memory cannot be loaded. The state is then half changed and the member must exit.
    pub fn apply(
        &self,
        commands: &[Command],
        outcomes: &mut Vec<Outcome>,
        changes: &mut Vec<Change>,
    ) -> Result<(), HistoryError> {
        let whole = |_: &Command| Delivery::Send { inline_bytes_max: usize::MAX };
        self.apply_each(commands, outcomes, changes, whole, || {})
    }

    /// As [`Self::apply`], which builds every response whole, but with bounded memory: `delivery`
    /// says what to do with the response of a command that can return stored data. `applied` is
    /// called after every command. Both run under the lock.
    ///
    /// # Errors
    /// As [`Self::apply`].
    pub fn apply_each(
        &self,
        commands: &[Command],
        outcomes: &mut Vec<Outcome>,
        changes: &mut Vec<Change>,
        delivery: impl Fn(&Command) -> Delivery,
        mut applied: impl FnMut(),
    ) -> Result<(), HistoryError> {
        let mut store = self.store.write();
        store.begin_slice();
        for command in commands {
            let returns_data = command.op().returns_stored_data();
            let delivery = if returns_data { delivery(command) } else { Delivery::Discard };
            let mut collector = Collector::new(delivery, store.current);
            let outcome = store.apply(command, &*self.history, changes, &mut collector)?;
            let outcome = outcome.map(|reply| collector.finish(reply, |main| self.pins.pin(main)));
            if matches!((&outcome, command.op()), (Ok(_), Op::Compact(_))) {
                self.pins.compacted();
            }
            outcomes.push(outcome);
            applied();
        }
        self.publish(&store);
        Ok(())
    }

    fn publish(&self, store: &Store) {
        self.current.store(store.current, Ordering::Release);
        self.compacted.store(store.compacted, Ordering::Release);
        self.auth_revision.store(store.auth.revision(), Ordering::Release);
        self.auth_enabled.store(store.auth.is_enabled(), Ordering::Release);
    }

    /// After a membership change, deletes the published attributes of all members that are not in `keep`.
    pub fn members_retain(&self, keep: &[MemberId], changes: &mut Vec<Change>) {
        self.store.write().members_retain(keep, changes);
    }

    /// Tells the store that the next log entry is the first of a new term.
    pub fn begin_term(&self, changes: &mut Vec<Change>) {
        self.store.write().lease_checkpoints.begin_term(changes);
    }

    /// Main revision of the last transaction that changed something; takes no lock.
    pub fn current_revision(&self) -> i64 {
        self.current.load(Ordering::Acquire)
    }

    /// Reads below this main revision are refused; -1 before the first compaction; takes no lock.
    pub fn compact_revision(&self) -> i64 {
        self.compacted.load(Ordering::Acquire)
    }

    /// Whether authentication is enabled, as of the last batch of commands; takes no lock.
    pub fn auth_is_enabled(&self) -> bool {
        self.auth_enabled.load(Ordering::Acquire)
    }

    /// Goes up with every change of users and roles; takes no lock.
    pub fn auth_revision(&self) -> u64 {
        self.auth_revision.load(Ordering::Acquire)
    }

    /// Calls `look` under the shared lock. Keep it short, because it blocks the apply path.
    pub fn read<R>(&self, look: impl FnOnce(&Store) -> R) -> R {
        look(&self.store.read())
    }

    /// Serves a Range and returns the encoded response. The header has the store's revision and the other fields of
    /// `header`. A long range releases the lock between batches but still reads a single revision. May block on the
    /// history, so do not call it on an async executor thread.
    ///
    /// # Errors
    /// `Compacted`, `FutureRevision`, `Corrupt`; `TooManyRequests` when thousands of long ranges are in progress; and
    /// when reading the history fails.
    pub fn range(
        &self,
        request: &RangeRequest,
        header: &ResponseHeader,
    ) -> Result<Bytes, ReadError> {
        range::respond(&Shared::new(self, None), request, header).map_err(Stop::into_error)
    }

    /// Like [`Self::range`], but blocks only on the lock. Returns `None` if the response exceeds `quick` or needs a row
    /// that is not in memory; the caller then falls back to [`Self::range`] or [`Self::range_pieces`].
    ///
    /// # Errors
    /// As [`Self::range`].
    pub fn range_quick(
        &self,
        request: &RangeRequest,
        header: &ResponseHeader,
        quick: QuickReadLimits,
    ) -> Result<Option<Bytes>, ReadError> {
        let store = self.store.read();
        match range::respond(&Direct::new(&store, None, quick), request, header) {
            Ok(encoded) => Ok(Some(encoded)),
            Err(Stop::NotQuick) => Ok(None),
            Err(Stop::Failed(error)) => Err(error),
        }
    }

    /// Like [`Self::range`], but encodes the response while it is sent. Computing its length may block on the history,
    /// so do not call this on an async executor thread.
    ///
    /// # Errors
    /// As [`Self::range`].
    pub fn range_pieces(
        self: &Arc<Self>,
        request: &RangeRequest,
        header: &ResponseHeader,
    ) -> Result<RangePieces, ReadError> {
        RangePieces::start(self, request, header).map_err(Stop::into_error)
    }

    /// Serves a RangeStream: messages of about `chunk_bytes_max` bytes, all read at one revision.
    ///
    /// # Errors
    /// As [`Self::range`]; `Unimplemented` for a custom sort order or revision filters.
    pub fn range_stream(
        self: &Arc<Self>,
        request: RangeRequest,
        header: ResponseHeader,
        chunk_bytes_max: usize,
    ) -> Result<RangeChunks, ReadError> {
        RangeChunks::start(self, &request, header, chunk_bytes_max)
    }

    /// Serves a transaction that has only ranges, at one revision, with [`Reply::Txn`] or, past `inline_bytes_max`,
    /// [`Reply::Deferred`]. May wait for the history.
    ///
    /// # Errors
    /// As [`Self::range`]; `Internal` when the branch taken contains anything but ranges: such a transaction must go
    /// through the raft log.
    pub fn txn_read_only(
        &self,
        request: &TxnRequest,
        header: &ResponseHeader,
        inline_bytes_max: usize,
    ) -> Result<Reply, ReadError> {
        let view = Shared::new(self, None);
        let (now, succeeded) = view
            .with(|store| {
                store.alarms.check_read()?;
                let mut path = Path::new();
                store
                    .choose(request, &*self.history, &mut path)
                    .map_err(|error| Stop::Failed(self.read_error(error, None)))?;
                let mut lowest = store.current;
                for range in ranges(branch(request, path[0])) {
                    store.check_range_in_txn(range)?;
                    if range.revision > 0 {
                        lowest = lowest.min(range.revision);
                    }
                }
                view.pin(lowest)?;
                Ok((store.current, path[0]))
            })
            .map_err(Stop::into_error)?;
        let mut collector = Collector::new(Delivery::Send { inline_bytes_max }, now);
        let mut responses = Vec::new();
        for op in branch(request, succeeded) {
            let Some(Request::RequestRange(range)) = &op.request else {
                let text = "a transaction with writes was given to the read path".to_owned();
                return Err(api::Error::Internal(text).into());
            };
            let response = collector.range(&view, range, now)?;
            collector.next_op();
            responses.push(ResponseOp { response: Some(Response::ResponseRange(response)) });
        }
        let header = Some(ResponseHeader { revision: now, ..*header });
        let reply = Reply::Txn(TxnResponse { header, succeeded, responses });
        Ok(collector.finish(reply, |_| view.into_pin()))
    }

    /// One step of physical compaction: drops from the index at most `rows_max` rows compacted at or below `upto`, and
    /// lists them in `changes` for the database to delete. Returns `false` when nothing is left to do for now. Call
    /// from the task that calls `apply`, so that the deletion reaches the database after the rows themselves.
    pub fn compact_step(&self, upto: i64, rows_max: usize, changes: &mut Vec<Change>) -> bool {
        let mut store = self.store.write();
        // The exclusive lock prevents a reader from pinning a revision between this check and the removal.
        let upto = self.pins.lowest().map_or(upto, |pin| pin.min(upto));
        store.compact_step(upto, rows_max, changes)
    }

    /// The hash over everything readable at `revision`, 0 for now. Scans the history.
    ///
    /// # Errors
    /// `Compacted`, `FutureRevision`; and when the history fails.
    pub fn hash_kv(&self, revision: i64) -> Result<HashKv, ReadError> {
        crate::hash::hash_kv(self, revision)
    }

    /// Like [`Self::hash_kv`], but returns the value that etcd gives its clients.
    ///
    /// # Errors
    /// As [`Self::hash_kv`].
    pub fn hash_for_clients(&self, revision: i64) -> Result<HashKv, ReadError> {
        crate::hash::hash_for_clients(self, revision)
    }

    /// Computes the hash of a compaction at `revision`, where `before` is the previous compaction revision. Must be
    /// called before the compaction removes any row. `row_taken` is called after each row and returns whether to
    /// continue.
    ///
    /// # Errors
    /// As [`Self::hash_kv`]; `Stopped` when `row_taken` returns false.
    pub fn hash_compaction(
        &self,
        before: i64,
        revision: i64,
        row_taken: &mut dyn FnMut() -> bool,
    ) -> Result<HashKv, ReadError> {
        crate::hash::hash_compaction(self, before, revision, row_taken)
    }

    /// Call before a snapshot replaces the history, and hold the result until [`Self::replace`] has returned.
    /// In between, the history lacks the rows that the snapshot has compacted, although the store still lists them.
    #[must_use]
    pub fn begin_replacement(&self) -> impl Sized + use<'_> {
        let guard = self.replacement.lock();
        self.is_replacing.store(true, Ordering::Release);
        guard
    }

    /// Evicts most cached values. A snapshot that is being received fills a cache of its own, and both together could
    /// exceed the memory limit.
    pub fn shrink_cache(&self) {
        let mut store = self.store.write();
        let kept_bytes = store.options.value_bytes_max / REPLACED_CACHE_SHARE;
        store.index.evict(kept_bytes);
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

    /// Replaces the state with that of an installed snapshot. Ranges in progress fail with `Compacted`.
    pub fn replace(&self, store: Store) {
        let mut current = self.store.write();
        *current = store;
        self.pins.void_all();
        self.publish(&current);
        self.is_replacing.store(false, Ordering::Release);
    }

    pub(crate) fn pins(&self) -> &Arc<Pins> {
        &self.pins
    }

    pub(crate) fn history(&self) -> &dyn History {
        &*self.history
    }
}

fn ranges(ops: &[RequestOp]) -> impl Iterator<Item = &RangeRequest> {
    ops.iter().filter_map(|op| match &op.request {
        Some(Request::RequestRange(range)) => Some(range),
        _ => None,
    })
}
