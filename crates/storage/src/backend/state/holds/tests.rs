//! Tests of readers that hold rows.

use std::ops::Range;

use store::{Change, Revision};
use tempfile::TempDir;

use crate::backend::files::wal_path;
use crate::backend::schema::WAL_BYTES_KEPT;
use crate::backend::state::hold_registry::{Holds, POSTPONED_MAX};
use crate::backend::state::holds::FrozenVersions;
use crate::backend::tests::{batch, flush, row, scan, until};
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
    let mut reader = source.snapshot_holding(source.hold_rows()).unwrap();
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
    let export = backend.export_holding(None, backend.hold_rows()).unwrap();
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
fn only_the_commit_that_truncates_a_long_wal_announces_a_long_step() {
    let (_directory, backend) = filled();
    // A small commit is not followed by a checkpoint, so it is the writer's last step.
    let step_bytes_of_commit = |index: i64| {
        backend.enqueue(batch(index.cast_unsigned(), vec![row(index * 1_000, 1)]));
        until("the commit", || backend.pending_rows() == 0);
        backend.writer_progress().step_bytes
    };
    let reader = backend.snapshot_holding(None).unwrap();
    let excess_bytes = wal_bytes_after_writes(&backend, 2..40) - WAL_BYTES_KEPT as u64;
    assert_eq!(step_bytes_of_commit(40), 0, "the reader prevents the truncation");
    drop(reader);
    backend.enqueue(batch(41, (41_000..41_500).map(|main| row(main, 4_000)).collect()));
    flush(&backend);
    assert!(step_bytes_of_commit(42) >= excess_bytes);
    assert_eq!(step_bytes_of_commit(43), 0);
}

#[test]
fn reader_keeps_its_transaction_when_a_deletion_is_still_under_way() {
    let (_directory, backend) = filled();
    let permit = backend.permit_removal(Revision::new(ROWS - 1, 0)).expect("there is no reader");
    let mut reader = backend.snapshot_holding(backend.hold_rows()).unwrap();
    reader.next_chunk(64 << 10).unwrap();
    backend.enqueue(batch(1, vec![Change::RowsRemoved(vec![Revision::new(ROWS - 1, 0)])]));
    drop(permit);
    flush(&backend);
    // The last chunk is produced only if every row was found.
    while reader.next_chunk(64 << 10).unwrap().is_some() {}
}

/// Deletes every row that the readers have passed, from `first` on. Returns the first row that is left.
fn delete_passed(backend: &Backend, first: i64) -> i64 {
    let Some(permit) = backend.permit_removal(Revision::new(first, 0)) else { return first };
    let rows = (first..=ROWS).map(|main| Revision::new(main, 0));
    let rows: Vec<_> = rows.take_while(|row| permit.covers(*row)).collect();
    let left = first + rows.len() as i64;
    backend.enqueue(batch(1, vec![Change::RowsRemoved(rows)]));
    drop(permit);
    flush(backend);
    left
}

#[test]
fn deletions_follow_the_slower_of_two_snapshots_and_both_are_complete() {
    let (_directory, backend) = filled();
    let [mut fast, mut slow] =
        [(); 2].map(|()| backend.snapshot_holding(backend.hold_rows()).unwrap());
    // The last chunk is produced only if every row was found.
    while fast.next_chunk(64 << 10).unwrap().is_some() {}
    let mut firsts = vec![delete_passed(&backend, 1)];
    while slow.next_chunk(1 << 20).unwrap().is_some() {
        firsts.push(delete_passed(&backend, firsts[firsts.len() - 1]));
    }
    assert!(matches!(firsts[..], [1, 200..300, 500..ROWS, last] if last > ROWS), "{firsts:?}");
}

#[test]
fn deletions_follow_only_the_last_pass_of_an_export() {
    let (_directory, backend) = filled();
    backend.enqueue(batch(2, vec![Change::Compacted(ROWS)]));
    flush(&backend);
    let export = backend.export_holding(None, backend.hold_rows()).unwrap();
    export.release_tables().unwrap();
    let mut first = None;
    let note = |_: ExportedRow<'_>| {
        first = Some(delete_passed(&backend, first.unwrap_or(1)));
        Ok::<_, BackendError>(())
    };
    export.each_row(note).unwrap();
    assert!(matches!(first, Some(500..ROWS)), "{first:?}");
}

#[test]
fn readers_get_no_hold_once_they_have_starved_compaction() {
    let (mut holds, start, row) = (Holds::default(), host::Instant::now(), Revision::new(5, 0));
    let at = |halves| start + POSTPONED_MAX / 2 * halves;
    let first = holds.add_reader(at(0)).unwrap();
    assert_eq!(holds.add_remover(row, at(0)), None);
    holds.readers.remove(&first);
    assert_eq!(holds.add_remover(row, at(1)), Some(FrozenVersions::END));
    assert!(holds.add_reader(at(9)).is_some(), "only the time of waiting counts");
    assert_eq!(holds.add_remover(row, at(9)), None);
    assert_eq!(holds.add_reader(at(10)), None);
    holds.forget_waiting();
    assert!(holds.add_reader(at(10)).is_some());
}
