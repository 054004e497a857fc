//! One write transaction: changes that share a main revision.

use api::etcdserverpb::{DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse};
use bytes::Bytes;

use crate::index::{Bounds, Entry, NewVersion, Replaced};
use crate::model::change::{Change, RowKind};
use crate::model::history::{History, HistoryError};
use crate::model::ids::{LeaseId, Revision};
use crate::model::record::{Record, RecordView};
use crate::read::reply::header;
use crate::read::response::Collector;
use crate::state::store::Store;

/// A write transaction in which later operations see earlier ones. There is no rollback, so all checks must pass before
/// the first change.
pub(crate) struct Transaction<'a> {
    pub store: &'a mut Store,
    pub history: &'a dyn History,
    changes: &'a mut Vec<Change>,
    /// The revision the changes get.
    main: i64,
    /// Changes so far.
    sub: i64,
    /// The lengths of `changes` and of the store's fresh rows when the transaction began.
    changes_before: usize,
    fresh_before: usize,
}

impl<'a> Transaction<'a> {
    pub fn begin(
        store: &'a mut Store,
        history: &'a dyn History,
        changes: &'a mut Vec<Change>,
    ) -> Self {
        let main = store.current + 1;
        let changes_before = changes.len();
        let fresh_before = store.fresh_rows().1.len();
        Self { store, history, changes, main, sub: 0, changes_before, fresh_before }
    }

    /// Ends the transaction and returns the store's revision, which advances only if something changed.
    pub fn end(self) -> i64 {
        let emitted_rows = self.changes.len() - self.changes_before;
        let fresh_rows = self.store.fresh_rows().1.len() - self.fresh_before;
        assert_eq!(emitted_rows as i64, self.sub, "a written row is not passed to the database");
        assert_eq!(fresh_rows, emitted_rows, "a row has left memory before the database has it");
        let revision = self.revision();
        self.store.current = revision;
        revision
    }

    /// The revision as of now: one more than before once something has changed.
    pub fn revision(&self) -> i64 {
        self.main - i64::from(self.sub == 0)
    }

    /// Writes one key. The request has been checked against the state before the transaction; a
    /// key that an earlier operation of it deleted counts as empty and without lease.
    pub fn put(
        &mut self,
        request: &PutRequest,
        collector: &mut Collector,
    ) -> Result<PutResponse, HistoryError> {
        let kept = if request.ignore_value { self.newest(&request.key)? } else { None };
        let value = kept.as_ref().map_or(request.value.as_ref(), |kept| kept.view().value);
        let revision = self.next_revision();
        let written = self.store.set(&request.key, |entry| {
            let entry = entry.filter(|entry| entry.is_live());
            next_version(request, entry, value, revision)
        });
        let mut prev_kv = None;
        if request.prev_kv && collector.is_collecting() {
            let replaced = Vec::from_iter(written.replaced.clone());
            prev_kv =
                collector.previous(replaced, self.history, &self.store.response_budget)?.pop();
        }
        self.changes.push(Change::Row(written.into_row(revision, RowKind::Put)));
        Ok(PutResponse { header: header(self.revision()), prev_kv })
    }

    fn newest(&self, key: &[u8]) -> Result<Option<Record>, HistoryError> {
        let entry = self.store.live(key);
        entry.map(|entry| self.store.load(entry, self.history)).transpose()
    }

    /// Deletes the keys of a range, in order.
    pub fn delete_range(
        &mut self,
        request: &DeleteRangeRequest,
        collector: &mut Collector,
    ) -> Result<DeleteRangeResponse, HistoryError> {
        let keys = self.live_keys(&Bounds::new(&request.key, &request.range_end));
        let mut replaced = Vec::new();
        let returns_previous = request.prev_kv && collector.is_collecting();
        for key in &keys {
            let previous = self.delete(key);
            if returns_previous {
                replaced.extend(previous);
            }
        }
        let prev_kvs = collector.previous(replaced, self.history, &self.store.response_budget)?;
        Ok(DeleteRangeResponse {
            header: header(self.revision()),
            deleted: keys.len() as i64,
            prev_kvs,
        })
    }

    /// Deletes one key that exists, and returns its last version.
    pub fn delete(&mut self, key: &[u8]) -> Option<Replaced> {
        let revision = self.next_revision();
        let written = self.store.set(key, |_| NewVersion {
            revision,
            create: 0,
            version: 0,
            lease: LeaseId::NONE,
            record: Record::tombstone(key, revision.main),
            skipped_bytes: 0,
        });
        let replaced = written.replaced.clone();
        self.changes.push(Change::Row(written.into_row(revision, RowKind::Delete)));
        replaced
    }

    fn live_keys(&self, bounds: &Bounds) -> Vec<Bytes> {
        if bounds.single {
            return Vec::from_iter(self.store.exists(&bounds.start).then(|| bounds.start.clone()));
        }
        self.store
            .index
            .entries(bounds)
            .filter(|entry| entry.is_live())
            .map(|entry| Bytes::copy_from_slice(entry.key()))
            .collect()
    }

    fn next_revision(&mut self) -> Revision {
        let revision = Revision::new(self.main, self.sub);
        self.sub += 1;
        revision
    }
}

fn next_version(
    request: &PutRequest,
    entry: Option<&Entry>,
    value: &[u8],
    revision: Revision,
) -> NewVersion {
    let create = entry.map_or(revision.main, Entry::create);
    let version = entry.map_or(0, Entry::version) + 1;
    let lease = match entry {
        Some(entry) if request.ignore_lease => entry.lease(),
        _ => LeaseId(request.lease),
    };
    let record = Record::encode(&RecordView {
        key: &request.key,
        create_revision: create,
        mod_revision: revision.main,
        version,
        value,
        lease,
    });
    NewVersion { revision, create, version, lease, record, skipped_bytes: 0 }
}
