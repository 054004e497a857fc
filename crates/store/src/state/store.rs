//! The replicated state, and the write path that adds a new version of a key.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::etcdserverpb::{AlarmMember, AlarmType};

use crate::index::{Entry, Index, NewVersion, Replaced};
use crate::model::change::{Change, MemberAttributes, Previous, Row, RowKind};
use crate::model::history::{History, HistoryError};
use crate::model::ids::{LeaseId, MemberId, Revision};
use crate::model::record::Record;
use crate::model::row_buffer::RowBuffer;
use crate::state::alarm::Alarms;
use crate::state::auth::Auth;
use crate::state::budget::Budget;
use crate::state::compact::Trim;
use crate::state::lease::{LeaseInfo, Leases};
use crate::state::lease_checkpoint::LeaseCheckpoints;
use crate::state::ledger::UsageLedger;
use crate::state::limits::LimitTable;
use crate::state::prefix_counters::PrefixCounters;
use crate::state::skipped::SkippedValues;
use crate::state::v2;

/// Memory and request limits of the store.
#[derive(Clone, Debug)]
pub struct Options {
    /// Cache size for the newest records, in bytes. Above it, records that were not read recently are evicted and later
    /// loaded from the [`History`] on demand. May be exceeded by the writes of one batch of commands.
    pub value_bytes_max: u64,
    /// Memory for the deletions of one batch of commands as [`Change::Row`], in bytes. Further ones become
    /// [`Change::Tombstones`], and take their memory from the value cache.
    pub unpacked_deletion_bytes_max: usize,
    /// Maximum entries in one list of a transaction. Enforced by [`crate::check_txn`], not by the store itself.
    pub max_txn_ops: usize,
    /// Bytes for the row lists of all deferred and sorted responses in progress. Local to this
    /// member: it never decides whether a command is applied.
    pub response_bytes_max: usize,
    /// One response may exceed `response_bytes_max` up to this, while the others use at most half of that.
    pub single_response_bytes_max: usize,
    /// The [`Store::index_bytes`] above which `report_large_index` is called.
    pub large_index_bytes: u64,
    /// Gets the size of a large index, and again whenever that has grown by a quarter. Must not block or use the store.
    pub report_large_index: fn(u64),
}

impl Default for Options {
    /// 1 GiB of values, etcd's limit of 128 operations, 256 MiB for responses.
    fn default() -> Self {
        Self {
            value_bytes_max: 1 << 30,
            unpacked_deletion_bytes_max: 16 << 20,
            max_txn_ops: 128,
            response_bytes_max: 256 << 20,
            single_response_bytes_max: 0,
            large_index_bytes: u64::MAX,
            report_large_index: |_| {},
        }
    }
}

/// Never compacted; etcd shows the same number on the wire.
pub(crate) const NOT_COMPACTED: i64 = -1;

/// An empty store is at revision 1; the first write makes 2.
pub(crate) const FIRST_REVISION: i64 = 1;

/// What a deletion takes as a [`Change::Row`] besides its key, with its copies for the database and the watchers.
const UNPACKED_DELETION_BYTES: usize = 400;

/// All replicated state of one member; [`crate::SharedStore`] puts it behind a lock.
pub struct Store {
    pub(crate) options: Options,
    pub(crate) index: Index,
    /// Main revision of the last transaction that changed something.
    pub(crate) current: i64,
    /// The history below this main revision has been logically compacted.
    pub(crate) compacted: i64,
    pub(crate) trim: Trim,
    pub(crate) leases: Leases,
    pub(crate) lease_checkpoints: LeaseCheckpoints,
    pub(crate) alarms: Alarms,
    pub(crate) auth: Auth,
    /// Derived from the names of the roles in `auth`.
    pub(super) limits: LimitTable,
    /// The v3 share of the usage of each limited prefix.
    pub(super) prefixes: PrefixCounters,
    pub(crate) members: BTreeMap<MemberId, MemberAttributes>,
    pub(crate) cluster_version: Option<String>,
    /// The target version of the downgrade in progress.
    pub(crate) downgrade: Option<String>,
    pub(crate) ledger: UsageLedger,
    pub(crate) v2: v2::Tree,
    pub(crate) response_budget: Arc<Budget>,
    /// Rows of the last applied slice (batch) of commands, ascending. The caller may not have passed them to the
    /// database yet, so the history may lack them. Cleared when the next slice begins.
    fresh: RowBuffer,
    /// What the deletions of that slice would take if none were packed, in bytes.
    fresh_deletion_bytes: usize,
    /// What its packed deletions take, in bytes.
    fresh_packed_bytes: u64,
    /// The store's revision before the last slice of commands.
    slice_start: i64,
    /// Not replicated state.
    pub(super) skipped: Option<SkippedValues>,
    /// The size of the index at the last report; 0 before it. Not replicated state.
    reported_index_bytes: u64,
}

impl Store {
    /// An empty store.
    pub fn new(options: Options) -> Self {
        Self {
            response_budget: Budget::new(
                options.response_bytes_max,
                options.single_response_bytes_max,
            ),
            options,
            index: Index::new(),
            current: FIRST_REVISION,
            compacted: NOT_COMPACTED,
            trim: Trim::new(),
            leases: Leases::default(),
            lease_checkpoints: LeaseCheckpoints::default(),
            alarms: Alarms::default(),
            auth: Auth::default(),
            limits: LimitTable::default(),
            prefixes: PrefixCounters::default(),
            members: BTreeMap::new(),
            cluster_version: None,
            downgrade: None,
            ledger: UsageLedger::default(),
            v2: v2::Tree::default(),
            fresh: RowBuffer::default(),
            fresh_deletion_bytes: 0,
            fresh_packed_bytes: 0,
            slice_start: FIRST_REVISION,
            skipped: None,
            reported_index_bytes: 0,
        }
    }

    /// Main revision of the last transaction that changed something; 1 in an empty store.
    pub fn current_revision(&self) -> i64 {
        self.current
    }

    /// Reads below this main revision are refused; -1 before the first compaction.
    pub fn compact_revision(&self) -> i64 {
        self.compacted
    }

    /// Bytes of all uncompacted rows plus the v2 keys, for the quota. Equal on all members at the same log index,
    /// regardless of physical compaction or caching.
    pub fn bytes_in_use(&self) -> u64 {
        self.ledger.in_use() + self.v2.bytes_in_use()
    }

    /// The part of [`Self::bytes_in_use`] that is history: replaced versions and deletions of v3 keys.
    pub fn history_bytes(&self) -> u64 {
        self.ledger.history()
    }

    /// The oldest revision at which a compaction frees `wanted_bytes`. If that would free more than `bytes_max`, or there
    /// is too little history, the newest revision within `bytes_max`. `None` if no such compaction frees anything.
    pub fn revision_that_frees(&self, wanted_bytes: u64, bytes_max: u64) -> Option<i64> {
        self.ledger.revision_that_frees(wanted_bytes, bytes_max, self.current)
    }

    /// The keys of the v2 API.
    pub fn v2(&self) -> &v2::Tree {
        &self.v2
    }

    /// Bytes of records held in memory.
    pub fn hot_bytes(&self) -> u64 {
        self.index.hot_bytes()
    }

    /// The estimated memory that cannot be evicted: the index of all keys and their versions, and the v2 keys.
    pub fn index_bytes(&self) -> u64 {
        self.index.entry_bytes() + self.v2.bytes_in_use()
    }

    /// Keys that exist now.
    pub fn keys_total(&self) -> u64 {
        self.index.live()
    }

    /// The active alarms, ordered by type and member ID.
    pub fn alarms(&self) -> Vec<AlarmMember> {
        self.alarms.list(AlarmType::None as i32)
    }

    /// The published attributes of all members, ordered by member ID.
    pub fn members(&self) -> Vec<MemberAttributes> {
        self.members.values().cloned().collect()
    }

    /// The name and client URLs that member `id` has published.
    pub fn member(&self, id: MemberId) -> Option<&MemberAttributes> {
        self.members.get(&id)
    }

    /// The decided cluster version.
    pub fn cluster_version(&self) -> Option<&str> {
        self.cluster_version.as_deref()
    }

    /// The target version of the downgrade in progress, if any.
    pub fn downgrade_target(&self) -> Option<&str> {
        self.downgrade.as_deref()
    }

    /// Whether the lease exists.
    pub fn has_lease(&self, id: LeaseId) -> bool {
        self.leases.contains(id)
    }

    /// A lease with its keys.
    pub fn lease(&self, id: LeaseId) -> Option<LeaseInfo> {
        self.leases.info(id)
    }

    /// The keys of a lease in order, without a copy; none if the lease does not exist.
    pub fn lease_keys(&self, id: LeaseId) -> impl Iterator<Item = &[u8]> {
        self.leases.keys(id)
    }

    /// Every lease with its time to live in seconds, in order of id.
    pub fn leases(&self) -> Vec<(LeaseId, i64)> {
        self.leases.all()
    }

    /// Starts a new slice (batch) of commands. All earlier rows are now readable from the history, so their records may
    /// be evicted.
    pub(crate) fn begin_slice(&mut self) {
        self.fresh.clear();
        self.fresh_deletion_bytes = 0;
        self.fresh_packed_bytes = 0;
        self.slice_start = self.current;
        self.index.evict(self.options.value_bytes_max);
        self.report_index_growth();
    }

    fn report_index_growth(&mut self) {
        let (bytes, reported) = (self.index_bytes(), self.reported_index_bytes);
        if bytes > self.options.large_index_bytes.max(reported + reported / 4) {
            self.reported_index_bytes = bytes;
            (self.options.report_large_index)(bytes);
        }
    }

    /// Makes a version the newest of its key and keeps leases and counters in step. Returns the
    /// version it replaced and the new row's record.
    pub(crate) fn set(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<&Entry>) -> NewVersion,
    ) -> Written {
        let mut made = None;
        let replaced = self.index.set(key, |entry| {
            let new = make(entry);
            made =
                Some((new.record.clone(), new.lease, new.revision, new.version == 0, new.size()));
            new
        });
        let (record, lease, revision, deleted, size) =
            made.expect("the index requests the new version exactly once");
        let before = replaced.as_ref().map_or(LeaseId::NONE, |replaced| replaced.lease);
        self.leases.move_key(key, before, lease);
        self.count(size as u64, revision.main, deleted, replaced.as_ref());
        let old_bytes = replaced.as_ref().map(|replaced| u64::from(replaced.size));
        self.prefixes.record(key, old_bytes, (!deleted).then_some(size as u64));
        Written { record, replaced }
    }

    fn count(&mut self, bytes: u64, main: i64, deleted: bool, replaced: Option<&Replaced>) {
        self.ledger.written(bytes);
        if let Some(replaced) = replaced {
            let passed = main.max(replaced.revision.main + 1);
            self.ledger.free_at_compaction(passed, u64::from(replaced.size));
        }
        if deleted {
            self.ledger.free_at_compaction(main + 1, bytes);
        }
    }

    /// Counts the deletion of `key` in this slice of commands. Returns whether its row must be packed, as must those of
    /// all later deletions of the slice then.
    pub(crate) fn count_deletion(&mut self, key: &[u8]) -> bool {
        self.fresh_deletion_bytes += UNPACKED_DELETION_BYTES + key.len();
        self.fresh_deletion_bytes > self.options.unpacked_deletion_bytes_max
    }

    /// Keeps the rows of `change` readable until the next slice of commands begins.
    pub(crate) fn keep_fresh(&mut self, change: &Change) {
        self.fresh.push(change);
        if let Change::Tombstones(rows) = change {
            self.fresh_packed_bytes += rows.memory_bytes() as u64;
            self.index.evict(self.options.value_bytes_max.saturating_sub(self.fresh_packed_bytes));
        }
    }

    /// The record of the put at `revision`, if it was written in the last slice of commands.
    pub(crate) fn fresh(&self, revision: Revision) -> Option<&Record> {
        self.fresh.get_put(revision)
    }

    /// Returns the main revision up to which the history is complete, and the newer rows that it may still lack.
    pub(crate) fn fresh_rows(&self) -> (i64, &RowBuffer) {
        (self.slice_start, &self.fresh)
    }

    /// The newest record of a key, if it is in memory. Shrinking the cache may evict a row that the history still lacks.
    pub(crate) fn newest_in_memory<'a>(&'a self, entry: &'a Entry) -> Option<&'a Record> {
        entry.read().or_else(|| self.fresh(entry.revision()))
    }

    /// The newest record of a key, from memory or the history.
    pub(crate) fn load(
        &self,
        entry: &Entry,
        history: &dyn History,
    ) -> Result<Record, HistoryError> {
        match self.newest_in_memory(entry) {
            Some(record) => Ok(record.clone()),
            None => history.load(entry.revision()),
        }
    }

    /// The row that holds the value of `key` at `main`; `None` if the key did not exist then. Unreliable if `main` is
    /// below [`crate::SharedStore::retained_revision`] after the call.
    pub fn row_at(&self, key: &[u8], main: i64) -> Option<Revision> {
        self.index.get(key)?.at_revision(main)
    }

    /// Whether a row is the one that a read of its key at `main` finds. `main` must not be below what
    /// has been trimmed already.
    pub(crate) fn is_found_at(&self, key: &[u8], revision: Revision, main: i64) -> bool {
        self.row_at(key, main) == Some(revision)
    }

    /// Whether a key exists now.
    pub(crate) fn exists(&self, key: &[u8]) -> bool {
        self.live(key).is_some()
    }

    /// The entry of a key that exists now.
    pub(crate) fn live(&self, key: &[u8]) -> Option<&Entry> {
        self.index.get(key).filter(|entry| entry.is_live())
    }

    /// Deletes the published attributes of all members that are not in `keep`.
    pub(crate) fn members_retain(&mut self, keep: &[MemberId], changes: &mut Vec<Change>) {
        let gone: Vec<MemberId> =
            self.members.keys().copied().filter(|member| !keep.contains(member)).collect();
        for member in gone {
            self.members.remove(&member);
            changes.push(Change::MemberRemoved(member));
        }
    }
}

/// What [`Store::set`] did.
pub(crate) struct Written {
    /// The new row.
    pub record: Record,
    /// The live version before.
    pub replaced: Option<Replaced>,
}

impl Written {
    /// Converts the write into the row that goes to the database and to the watchers.
    pub fn into_row(self, revision: Revision, kind: RowKind) -> Row {
        let previous = match self.replaced {
            None => Previous::None,
            Some(Replaced { record: Some(record), .. }) => Previous::Hot(record),
            Some(Replaced { revision, .. }) => Previous::Cold(revision),
        };
        Row { revision, kind, record: self.record, previous }
    }
}
