//! Tests of readers that hold rows.

use std::ops::Range;

use store::{Change, Revision};
use tempfile::TempDir;

use super::HoldPurpose::{Backup, Transfer};
use crate::backend::readers::wal_path;
use crate::backend::schema::WAL_BYTES_KEPT;
use crate::backend::tests::{batch, flush, row, scan};
use crate::{Backend, BackendError, BackendOptions, ExportedRow};

const ROWS: i64 = 600;

fn open() -> (TempDir, Backend) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let backend = Backend::open(BackendOptions::new(directory.path())).expect("the database opens");
    (directory, backend)
}

fn filled() -> (TempDir, Backend) {
    let (directory, backend) = open();
    backend.enqueue(batch(1, (1..=ROWS).map(|main| row(main, 4_000)).collect()));
    flush(&backend);
    (directory, backend)
}

/// Commits 1 MB at each log index, and returns the size of the write-ahead file.
fn wal_bytes_after_writes(backend: &Backend, indexes: Range<i64>) -> u64 {
    for index in indexes {
        let first = index * 1_000;
        let rows = (first..first + 250).map(|main| row(main, 4_000)).collect();
        backend.enqueue(batch(index.cast_unsigned(), rows));
        flush(backend);
    }
    std::fs::metadata(wal_path(&backend.generation().path)).expect("the file exists").len()
}

#[test]
fn wal_does_not_grow_during_a_snapshot_that_holds_its_rows() {
    let ((_here, source), (_there, target)) = (filled(), open());
    let mut reader = source.snapshot_holding(source.hold_rows(Backup)).unwrap();
    let mut writer = target.receive(store::Options::default()).unwrap();
    writer.write(&reader.next_chunk(64 << 10).unwrap().unwrap()).unwrap();
    let wal_bytes = wal_bytes_after_writes(&source, 2..18);
    assert!(wal_bytes < 6 << 20, "{wal_bytes} bytes");
    while let Some(chunk) = reader.next_chunk(64 << 10).unwrap() {
        writer.write(&chunk).unwrap();
    }
    writer.finish().unwrap();
    target.install(writer).unwrap();
    assert_eq!(scan(&target, 1, i64::MAX), Vec::from_iter(1..=ROWS));
}

#[test]
fn wal_does_not_grow_during_an_export_that_holds_its_rows() {
    let (_directory, backend) = filled();
    let export = backend.export_holding(None, backend.hold_rows(Backup)).unwrap();
    export.release_tables().unwrap();
    let wal_bytes = wal_bytes_after_writes(&backend, 2..18);
    assert!(wal_bytes < 6 << 20, "{wal_bytes} bytes");
    let mut mains = Vec::new();
    let note = |row: ExportedRow<'_>| {
        mains.push(row.revision.main);
        Ok::<_, BackendError>(())
    };
    export.each_row(note).unwrap();
    assert_eq!(mains, Vec::from_iter(1..=ROWS));
}

#[test]
fn wal_shrinks_after_a_snapshot_without_a_hold() {
    let (_directory, backend) = filled();
    let reader = backend.snapshot_holding(None).unwrap();
    assert!(wal_bytes_after_writes(&backend, 2..40) > WAL_BYTES_KEPT as u64);
    drop(reader);
    assert!(wal_bytes_after_writes(&backend, 40..44) <= WAL_BYTES_KEPT as u64);
}

#[test]
fn reader_keeps_its_transaction_when_a_deletion_is_still_under_way() {
    let (_directory, backend) = filled();
    let permit = backend.permit_removal().expect("there is no reader");
    let mut reader = backend.snapshot_holding(backend.hold_rows(Backup)).unwrap();
    reader.next_chunk(64 << 10).unwrap();
    backend.enqueue(batch(1, vec![Change::RowsRemoved(vec![Revision::new(ROWS - 1, 0)])]));
    drop(permit);
    flush(&backend);
    // The last chunk is produced only if every row was found.
    while reader.next_chunk(64 << 10).unwrap().is_some() {}
}

#[test]
fn deletions_wait_for_a_reader_but_not_for_the_next_one() {
    let (_directory, backend) = open();
    let first = backend.hold_rows(Backup).expect("nothing waits");
    assert!(backend.permit_removal().is_none());
    assert!(backend.hold_rows(Backup).is_none(), "an overlapping reader");
    drop(first);
    assert!(backend.hold_rows(Backup).is_none(), "a reader that follows at once");
    assert!(backend.permit_removal().is_some());
    assert!(backend.hold_rows(Backup).is_none(), "a reader between two steps of the deletion");
    backend.removals_are_queued();
    assert!(backend.hold_rows(Backup).is_some());
}

/// Regression test: a member that was replaced soon after a backup made the leader's WAL grow by gigabytes.
#[test]
fn a_backup_and_a_transfer_each_postpone_the_same_deletions_once() {
    let (_directory, backend) = open();
    for purpose in [Backup, Transfer] {
        let _hold = backend.hold_rows(purpose).expect("the first reader of its kind");
        assert!(backend.permit_removal().is_none());
    }
    assert!(backend.hold_rows(Backup).is_none() && backend.hold_rows(Transfer).is_none());
    assert!(backend.permit_removal().is_some());
}
