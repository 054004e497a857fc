//! etcd's WAL and raft snapshot, as an import reads them, and the replay of the pending entries.
//!
//! [`backup::fuzzing`] defines the pieces.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use backup::BackupFile;
use parking_lot::Mutex;
use store::{
    Change, Command, Delivery, History, HistoryError, Options, Record, Revision, RowKind,
    SharedStore, Store,
};

use crate::{Target, bolt_file, input, sample};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

/// The same for all inputs. Its file is unlinked once it is open.
static DATABASE: LazyLock<BackupFile> = LazyLock::new(|| {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let bytes = bolt_file::write(&bolt_file::etcd_buckets()).expect("valid buckets");
    std::fs::write(file.path(), bytes).expect("the file is writable");
    BackupFile::open(file.path()).expect("a database of etcd")
});

fn run(input: &[u8]) -> bool {
    let member = tempfile::tempdir().expect("a temporary directory");
    backup::fuzzing::write(member.path(), &input::pieces(input))
        .expect("the directory is writable");
    backup::fuzzing::read(member.path(), &DATABASE).map(|commands| replay(&commands)).is_some()
}

fn replay(commands: &[Command]) {
    let history = Arc::new(MemoryHistory::default());
    let store = SharedStore::new(Store::new(Options::default()), history.clone());
    for command in commands.chunks(1) {
        let mut changes = Vec::new();
        store
            .apply_each(command, &mut Vec::new(), &mut changes, |_| Delivery::Discard, || {})
            .expect("the history has every row");
        for (revision, kind, encoded) in changes.iter().flat_map(Change::rows) {
            let record = Record::from_encoded(encoded).expect("the store has encoded it");
            let replaced = history.0.lock().insert(revision, (kind, record));
            assert!(replaced.is_none(), "revision {revision} was written twice");
        }
    }
}

fn seeds() -> Vec<Vec<u8>> {
    backup::fuzzing::samples(sample::txn()).map(input::join).into()
}

#[derive(Default)]
struct MemoryHistory(Mutex<BTreeMap<Revision, (RowKind, Record)>>);

impl History for MemoryHistory {
    fn load(&self, revision: Revision) -> Result<Record, HistoryError> {
        let row = self.0.lock().get(&revision).cloned();
        row.map(|(_, record)| record).ok_or(HistoryError::Missing(revision))
    }

    fn scan_encoded(
        &self,
        first: Revision,
        to: i64,
        visit: &mut store::EncodedRowVisitor<'_>,
    ) -> Result<(), HistoryError> {
        let rows = self.0.lock().clone().into_iter();
        let _ = rows
            .filter(|(revision, _)| *revision >= first && revision.main <= to)
            .try_for_each(|(revision, (kind, record))| visit(revision, kind, record.as_bytes()));
        Ok(())
    }
}
