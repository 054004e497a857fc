//! What watching needs to know of the member.

use std::ops::ControlFlow;
use std::sync::Arc;

use api::etcdserverpb::ResponseHeader;
use store::watch::WatchHistory;
use store::{History, HistoryError, Record, Revision, RowKind, SharedStore};

/// The member, as the watch service sees it.
pub trait WatchSource: Send + Sync + 'static {
    /// The history that lagging watchers catch up from.
    fn past(&self) -> &dyn WatchHistory;

    /// A response header with the store's current revision and the current term.
    fn header(&self) -> ResponseHeader;

    /// History could not be read: the member cannot go on.
    fn history_failed(&self, error: &HistoryError);
}

/// The store and its rows on disk as a [`WatchHistory`].
pub struct StorePast {
    store: Arc<SharedStore>,
    history: Arc<dyn History>,
}

impl StorePast {
    /// `history` must be the one the store was made with.
    pub fn new(store: Arc<SharedStore>, history: Arc<dyn History>) -> Self {
        Self { store, history }
    }

    /// The store.
    pub fn store(&self) -> &Arc<SharedStore> {
        &self.store
    }
}

impl WatchHistory for StorePast {
    fn compact_revision(&self) -> i64 {
        self.store.compact_revision()
    }

    fn retained_revision(&self) -> i64 {
        self.store.retained_revision()
    }

    fn load(&self, revision: Revision) -> Result<Option<Record>, HistoryError> {
        let loaded = self.history.load(revision);
        self.store.wait_for_replacement()?;
        match loaded {
            Ok(record) => Ok(Some(record)),
            // A compaction may have removed the row since the event; that is not an error.
            Err(HistoryError::Missing(_)) if revision.main <= self.compact_revision() => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn version_at(&self, key: &[u8], at: i64) -> Result<Option<Record>, HistoryError> {
        let row = self.store.read(|store| store.row_at(key, at));
        let Some(row) = row else { return Ok(None) };
        match self.load(row)? {
            None if at >= self.retained_revision() => Err(HistoryError::Missing(row)),
            found => Ok(found),
        }
    }

    fn scan(
        &self,
        first: Revision,
        to: i64,
        visit: &mut dyn FnMut(Revision, RowKind, Record) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        let scanned = self.history.scan_from(first, to, visit);
        // The rows may have come from a snapshot that is compacted further than the store says so far.
        self.store.wait_for_replacement()?;
        scanned
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use store::Store;

    use super::*;

    /// The database of a snapshot that has compacted every row. Reports each read.
    struct Compacted(mpsc::Sender<()>);

    impl History for Compacted {
        fn load(&self, revision: Revision) -> Result<Record, HistoryError> {
            self.0.send(()).unwrap();
            Err(HistoryError::Missing(revision))
        }

        fn scan_encoded(
            &self,
            _: Revision,
            _: i64,
            _: &mut store::EncodedRowVisitor<'_>,
        ) -> Result<(), HistoryError> {
            self.0.send(()).unwrap();
            Ok(())
        }
    }

    /// Runs `read` after a snapshot has replaced the database. Then the store follows, if the snapshot `loads`.
    fn during_installation<T: Send>(loads: bool, read: impl FnOnce(&StorePast) -> T + Send) -> T {
        let (sender, has_read) = mpsc::channel();
        let history = Arc::new(Compacted(sender));
        let store = Arc::new(SharedStore::new(Store::new(Default::default()), history.clone()));
        let past = StorePast::new(store.clone(), history);
        std::thread::scope(|scope| {
            let replacement = store.begin_replacement();
            let reader = scope.spawn(|| read(&past));
            has_read.recv().unwrap();
            if loads {
                let mut loader = Store::loader(Default::default());
                loader.compacted(9);
                loader.current_revision(9);
                store.replace(loader.finish());
            }
            drop(replacement);
            reader.join().unwrap()
        })
    }

    #[test]
    fn rows_that_an_incoming_snapshot_lacks_count_as_compacted() {
        let scan = |past: &StorePast| {
            past.scan(Revision::new(2, 0), 5, &mut |_, _, _| ControlFlow::Continue(()))
                .map(|()| past.compact_revision())
        };
        assert_eq!(during_installation(true, scan).unwrap(), 9);
        assert!(during_installation(false, scan).is_err());
        let loaded = during_installation(true, |past| past.load(Revision::new(2, 0)));
        assert!(matches!(loaded, Ok(None)));
    }
}
