//! The key-value hash (`HashKV`) that members compare to detect corruption.

use std::ops::ControlFlow;

use api::Error;
use api::etcdserverpb::{RangeRequest, RangeResponse, ResponseHeader};
use bytes::Bytes;
use prost::Message;

use crate::model::change::RowKind;
use crate::model::history::{History, ReadError, stored_record};
use crate::model::ids::Revision;
use crate::model::record::{Record, RecordView};
use crate::model::row_buffer::{HistoryRow, RowBuffer};
use crate::read::range::{Shared, Stop, View};
use crate::state::shared::SharedStore;

/// A hash and what it covers. Hashes are comparable between members when both revisions agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HashKv {
    /// etcd's checksum over all rows after the compaction revision, plus the older rows visible at `hash_revision`. The
    /// same write history gives the same hash in etcd and in a backup.
    pub hash: u32,
    /// The compaction revision at the time of hashing; -1 if never compacted.
    pub compact_revision: i64,
    /// Main revision of the last row covered.
    pub hash_revision: i64,
}

/// The name of etcd's bbolt bucket for rows, which is the first input to its hash.
const BUCKET: &[u8] = b"key";

/// Rows checked for reachability per lock acquisition, and the size from which fewer are. They wait in memory.
const CHECKED_ROWS_MAX: usize = 256;
const CHECKED_BYTES_MAX: usize = 1 << 20;

/// Hashes the rows up to `revision` (0 for the current revision). The result depends only on that revision and the
/// compaction revision: compacted rows are excluded even if they have not been physically removed yet.
///
/// Members of different releases compare this hash, so its definition must never change.
pub(crate) fn hash_kv(shared: &SharedStore, revision: i64) -> Result<HashKv, ReadError> {
    let view = Shared::new(shared, None);
    let hash = Scope::new(&view, revision, None)
        .and_then(|scope| scope.hash(&view, shared.history(), &mut || true));
    hash.map_err(Stop::into_error)
}

/// Like [`hash_kv`], but matches etcd's client responses: if no key exists at `revision`, all older rows that survived
/// the compaction are included.
pub(crate) fn hash_for_clients(shared: &SharedStore, revision: i64) -> Result<HashKv, ReadError> {
    let view = Shared::new(shared, None);
    let hash = Scope::new(&view, revision, None).and_then(|mut scope| {
        scope.nothing_is_kept = !has_keys(shared, scope.main);
        scope.hash(&view, shared.history(), &mut || true)
    });
    hash.map_err(Stop::into_error)
}

/// Computes the hash of a compaction at `revision`, where `before` is the previous compaction revision. etcd returns
/// this hash for `revision` from then on. Must run before the compaction removes any row. `row_taken` is called after
/// each row and returns whether to continue.
pub(crate) fn hash_compaction(
    shared: &SharedStore,
    before: i64,
    revision: i64,
    row_taken: &mut dyn FnMut() -> bool,
) -> Result<HashKv, ReadError> {
    let view = Shared::new(shared, None);
    let hash = Scope::new(&view, revision, Some(before)).and_then(|mut scope| {
        let history = shared.history();
        scope.nothing_is_kept =
            !has_keys(shared, revision) && !scope.ends_with_deletion(history)?;
        scope.hash(&view, history, row_taken)
    });
    hash.map_err(Stop::into_error)
}

/// Whether any key exists at `revision`. Returns `true` if the revision can no longer be read.
fn has_keys(shared: &SharedStore, revision: i64) -> bool {
    let everything = Bytes::from_static(b"\0");
    let request = RangeRequest {
        key: everything.clone(),
        range_end: everything,
        revision,
        count_only: true,
        ..Default::default()
    };
    let answer = shared.range(&request, &ResponseHeader::default());
    let answer = answer.ok().and_then(|encoded| RangeResponse::decode(encoded).ok());
    answer.is_none_or(|answer| answer.count > 0)
}

struct Scope {
    main: i64,
    compacted: i64,
    /// No key exists at `main`. etcd's set of revisions to keep is then empty, so etcd filters nothing and hashes every
    /// row it finds.
    nothing_is_kept: bool,
    /// The history has every row up to this main revision.
    settled: i64,
    /// The rows after `settled`, which the history may not have yet.
    fresh: RowBuffer,
}

impl Scope {
    /// Covers rows up to `revision`. `compacted` overrides the store's compaction revision with an earlier one.
    fn new(view: &Shared<'_>, revision: i64, compacted: Option<i64>) -> Result<Self, Stop> {
        view.with(|store| {
            let compacted = compacted.unwrap_or(store.compacted);
            let main = match revision {
                ..=0 => store.current,
                revision if revision > store.current => return Err(Error::FutureRevision.into()),
                revision if revision < compacted => return Err(Error::Compacted.into()),
                revision => revision,
            };
            // The pin blocks physical compaction beyond `compacted`, so the index keeps showing which rows survived
            // that compaction.
            view.pin(compacted)?;
            let (settled, fresh) = store.fresh_rows();
            Ok(Self { main, compacted, nothing_is_kept: false, settled, fresh: fresh.clone() })
        })
    }

    /// The rows of `fresh` that the hash covers.
    fn fresh_rows(&self) -> impl Iterator<Item = HistoryRow> {
        let main = self.main;
        let rows = self.fresh.rows_after(Revision::default());
        rows.take_while(move |(revision, ..)| revision.main <= main)
    }

    /// Whether a key was deleted at the last revision: a compaction keeps that row.
    fn ends_with_deletion(&self, history: &dyn History) -> Result<bool, Stop> {
        let is_last =
            |(revision, kind, _): HistoryRow| revision.main == self.main && kind == RowKind::Delete;
        let mut found = self.fresh_rows().any(is_last);
        let first = Revision::new(self.main, 0);
        history.scan_encoded(first, self.main.min(self.settled), &mut |_, kind, _| {
            found |= kind == RowKind::Delete;
            if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        Ok(found)
    }

    fn hash(
        self,
        view: &Shared<'_>,
        history: &dyn History,
        row_taken: &mut dyn FnMut() -> bool,
    ) -> Result<HashKv, Stop> {
        let mut hasher = Hasher {
            view,
            main: self.main,
            compacted: self.compacted,
            nothing_is_kept: self.nothing_is_kept,
            unchecked: vec![],
            unchecked_bytes: 0,
            crc: crc32c::crc32c(BUCKET),
        };
        let mut outcome = Ok(());
        let last = self.main.min(self.settled);
        history.scan_encoded(Revision::default(), last, &mut |revision, kind, encoded| {
            outcome = hasher.row(revision, kind, encoded);
            if outcome.is_ok() && !row_taken() {
                outcome = Err(Error::Stopped.into());
            }
            if outcome.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        outcome?;
        for (revision, kind, record) in self.fresh_rows() {
            hasher.row(revision, kind, record.as_bytes())?;
        }
        Ok(HashKv {
            hash: hasher.finish()?,
            compact_revision: self.compacted,
            hash_revision: self.main,
        })
    }
}

struct Hasher<'a> {
    view: &'a Shared<'a>,
    main: i64,
    compacted: i64,
    nothing_is_kept: bool,
    /// Rows at or below the compaction revision that still need a reachability check.
    unchecked: Vec<HistoryRow>,
    unchecked_bytes: usize,
    crc: u32,
}

impl Hasher<'_> {
    /// Takes the next row in order of revision.
    fn row(&mut self, revision: Revision, kind: RowKind, encoded: &[u8]) -> Result<(), Stop> {
        if revision.main > self.compacted {
            self.check()?;
            return self.add(revision, kind, encoded);
        }
        let record = stored_record(revision, encoded)?;
        self.unchecked_bytes += record.memory_bytes();
        self.unchecked.push((revision, kind, record));
        if self.unchecked.len() < CHECKED_ROWS_MAX && self.unchecked_bytes < CHECKED_BYTES_MAX {
            return Ok(());
        }
        self.check()
    }

    fn check(&mut self) -> Result<(), Stop> {
        if self.unchecked.is_empty() {
            return Ok(());
        }
        let mut rows = std::mem::take(&mut self.unchecked);
        self.view.with(|store| {
            self.view.check()?;
            rows.retain(|(revision, kind, record)| {
                let key = record.view().key;
                if self.nothing_is_kept {
                    let is_last = *kind == RowKind::Delete && revision.main == self.compacted;
                    return is_last || store.is_found_at(key, *revision, self.compacted);
                }
                store.is_found_at(key, *revision, self.main)
            });
            Ok::<_, Stop>(())
        })?;
        for (revision, kind, record) in rows.drain(..) {
            self.add(revision, kind, record.as_bytes())?;
        }
        (self.unchecked, self.unchecked_bytes) = (rows, 0);
        Ok(())
    }

    /// Hashes the row as etcd's database stores it: the revision (with a `t` suffix for a tombstone), then the
    /// `KeyValue` (only the key for a tombstone).
    fn add(&mut self, revision: Revision, kind: RowKind, encoded: &[u8]) -> Result<(), Stop> {
        let mut name = [b'_'; 18];
        name[..8].copy_from_slice(&revision.main.to_be_bytes());
        name[9..17].copy_from_slice(&revision.sub.to_be_bytes());
        name[17] = b't';
        match kind {
            RowKind::Delete => {
                let record = stored_record(revision, encoded)?;
                let key = RecordView { key: record.view().key, ..RecordView::default() };
                self.append(&name);
                self.append(Record::encode(&key).as_bytes());
            }
            RowKind::Put => {
                self.append(&name[..17]);
                self.append(encoded);
            }
        }
        Ok(())
    }

    fn append(&mut self, bytes: &[u8]) {
        self.crc = crc32c::crc32c_append(self.crc, bytes);
    }

    fn finish(mut self) -> Result<u32, Stop> {
        self.check()?;
        self.view.check_scans()?;
        Ok(self.crc)
    }
}
