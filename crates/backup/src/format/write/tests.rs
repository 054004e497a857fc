//! Tests of a snapshot that is sent without a temporary file.

use std::ops::Range;
use std::path::Path;
use std::sync::mpsc;

use storage::{Backend, BackendOptions, Batch, LogPosition};
use store::{Change, Previous, Record, RecordView, Row, RowKind};

use super::*;

/// Rows of 4 KB in one commit.
const ROWS: i64 = 250;

/// Commits 1 MB of rows and `leases` leases at each log index.
fn commit(backend: &Backend, indexes: Range<i64>, leases: i64) {
    for index in indexes {
        let mut changes: Vec<Change> = (index * ROWS..(index + 1) * ROWS).map(row).collect();
        let ids = (index * leases..(index + 1) * leases).map(LeaseId);
        changes.extend(ids.map(|id| Change::Lease { id, ttl_s: 60 }));
        let position = LogPosition::new(1, index.cast_unsigned());
        backend.enqueue(Batch { position, membership: None, changes });
        let (sender, flushed) = mpsc::channel();
        backend.flush(Box::new(move |outcome| sender.send(outcome).unwrap()));
        flushed.recv().unwrap().unwrap();
    }
}

fn row(main: i64) -> Change {
    let record = Record::encode(&RecordView {
        key: format!("key-{main}").as_bytes(),
        create_revision: main,
        mod_revision: main,
        version: 1,
        value: &[7; 4_000],
        lease: LeaseId::NONE,
    });
    let revision = Revision::new(main, 0);
    Change::Row(Row { revision, kind: RowKind::Put, record, previous: Previous::None })
}

fn freeze(backend: &Backend) -> FrozenState {
    let rows = backend.export_holding(None, backend.hold_rows()).unwrap();
    FrozenState { rows, members: Vec::new(), removed: Vec::new(), lineage: None }
}

fn wal_bytes(directory: &Path) -> u64 {
    let mut files = std::fs::read_dir(directory).unwrap().map(Result::unwrap);
    let wal = files.find(|file| file.file_name().to_string_lossy().ends_with("-wal"));
    wal.expect("the database is open").metadata().unwrap().len()
}

#[test]
fn streamed_file_has_the_frozen_state_despite_later_writes() {
    // 20,000 leases exceed the writer's buffer, and 100 KB of memory.
    let cases = [
        (1, BEGINNING_BYTES_MAX, false, true),
        (1, BEGINNING_BYTES_MAX, true, true),
        (20_000, BEGINNING_BYTES_MAX, false, true),
        (20_000, 100_000, false, false),
    ];
    for case @ (leases, memory_bytes, is_v2_only, is_beginning_kept) in cases {
        let directory = tempfile::tempdir().unwrap();
        let backend = Backend::open(BackendOptions::new(directory.path())).unwrap();
        commit(&backend, 1..2, leases);
        let scope = V2Scope { is_v2_only, ..V2Scope::default() };
        let expected = write_for(&freeze(&backend), &scope, Cursor::new(Vec::new())).unwrap();

        let state = freeze(&backend);
        let outline = outline_within(memory_bytes, &state, &scope, io::sink()).unwrap();
        commit(&backend, 2..3, leases);
        let mut streamed = Vec::new();
        stream(&state, &scope, &outline, &mut streamed).unwrap();

        assert_eq!(outline.beginning.is_some(), is_beginning_kept, "{case:?}");
        assert_eq!(outline.size_bytes(), expected.size_bytes, "{case:?}");
        assert!(streamed == expected.sink.into_inner(), "{case:?}");
    }
}

/// Discards a file, and commits 16 MB when the first bytes arrive.
struct CommitMeanwhile<'a>(Option<&'a Backend>);

impl Write for CommitMeanwhile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(backend) = self.0.take() {
            commit(backend, 2..18, 1);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn wal_grows_during_the_first_pass_only_if_the_beginning_is_not_kept() {
    let wal_bytes_within = |memory_bytes| {
        let directory = tempfile::tempdir().unwrap();
        let backend = Backend::open(BackendOptions::new(directory.path())).unwrap();
        commit(&backend, 1..2, 20_000);
        let (state, discard) = (freeze(&backend), CommitMeanwhile(Some(&backend)));
        outline_within(memory_bytes, &state, &V2Scope::default(), discard).unwrap();
        assert_eq!(backend.position(), Some(LogPosition::new(1, 17)));
        wal_bytes(directory.path())
    };
    let (kept, read_again) = (wal_bytes_within(BEGINNING_BYTES_MAX), wal_bytes_within(100_000));
    assert!(kept < 6 << 20 && read_again > 16_000_000, "{kept} and {read_again} bytes");
}
