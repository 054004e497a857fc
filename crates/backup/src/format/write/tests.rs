//! Tests of a snapshot that is sent while it is written.

use std::io::Cursor;
use std::ops::Range;
use std::path::Path;
use std::sync::mpsc;

use storage::{Backend, BackendOptions, Batch, LogPosition};
use store::{Change, Previous, Record, RecordView, Row, RowKind};

use super::*;

/// Rows in one commit.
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

/// Every third row is a deletion. Some keys need two bytes for their length.
fn row(main: i64) -> Change {
    let key = format!("key-{main:0width$}", width = main as usize % 200);
    let (key, revision) = (key.as_bytes(), Revision::new(main, 0));
    let mut value = [0; 6_000];
    aws_lc_rs::rand::fill(&mut value).unwrap();
    let written = RecordView {
        key,
        create_revision: main,
        mod_revision: main,
        version: 1,
        value: &value,
        lease: LeaseId::NONE,
    };
    let (kind, record) = if main % 3 == 0 {
        (RowKind::Delete, Record::tombstone(key, main))
    } else {
        (RowKind::Put, Record::encode(&written))
    };
    Change::Row(Row { revision, kind, record, previous: Previous::None })
}

fn lengths(backend: &Backend) -> Vec<RowLength> {
    let mut lengths = Vec::new();
    let listed = freeze(backend).rows.each_row(|row| {
        let bytes = if row.kind == RowKind::Put { row.record } else { row.key };
        lengths.push(RowLength::new(row.revision, row.kind, bytes.len()));
        Ok::<_, BackendError>(())
    });
    listed.unwrap();
    lengths
}

fn freeze(backend: &Backend) -> FrozenState {
    let rows = backend.export(None).unwrap();
    FrozenState { rows, members: Vec::new(), removed: Vec::new(), lineage: None }
}

fn wal_bytes(directory: &Path) -> u64 {
    let mut files = std::fs::read_dir(directory).unwrap().map(Result::unwrap);
    let wal = files.find(|file| file.file_name().to_string_lossy().ends_with("-wal"));
    wal.expect("the database is open").metadata().unwrap().len()
}

#[test]
fn streamed_file_has_the_frozen_state_despite_later_writes() {
    // 20,000 leases exceed the writer's buffer.
    for case @ (leases, is_v2_only) in [(1, false), (1, true), (20_000, false)] {
        let directory = tempfile::tempdir().unwrap();
        let backend = Backend::open(BackendOptions::new(directory.path())).unwrap();
        commit(&backend, 1..2, leases);
        let scope = V2Scope { is_v2_only, ..V2Scope::default() };
        let expected = write_for(&freeze(&backend), &scope, Cursor::new(Vec::new())).unwrap();

        let rows = if is_v2_only { Vec::new() } else { lengths(&backend) };
        let state = freeze(&backend);
        let outline = outline(&state, &scope, &rows).unwrap();
        commit(&backend, 2..3, leases);
        let mut streamed = Vec::new();
        stream(&state, &scope, outline, &mut streamed).unwrap();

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
fn wal_stays_short_while_the_keys_are_sent() {
    let directory = tempfile::tempdir().unwrap();
    let backend = Backend::open(BackendOptions::new(directory.path())).unwrap();
    commit(&backend, 1..2, 1);
    let (rows, state, scope) = (lengths(&backend), freeze(&backend), V2Scope::default());
    let outline = outline(&state, &scope, &rows).unwrap();
    stream(&state, &scope, outline, CommitMeanwhile(Some(&backend))).unwrap();
    assert_eq!(backend.position(), Some(LogPosition::new(1, 17)));
    assert!(wal_bytes(directory.path()) < 6 << 20, "{} bytes", wal_bytes(directory.path()));
}
