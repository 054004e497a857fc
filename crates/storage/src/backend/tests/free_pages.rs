//! Tests of returning free pages to the file system.

use super::*;

fn pages(backend: &Backend, pragma: &str) -> i64 {
    let count = |connection: &rusqlite::Connection| {
        connection.pragma_query_value(None, pragma, |row| row.get(0))
    };
    backend.generation().read(count).unwrap()
}

#[test]
fn rows_are_removed_and_their_pages_are_released() {
    let temporary = directory();
    let backend = open(&temporary);
    const ROWS: i64 = 25_000;
    backend.enqueue(batch(1, (1..=ROWS).map(|main| row(main, 400)).collect()));
    flush(&backend);
    let full = backend.in_use_bytes().unwrap();
    let removed = (1..ROWS).map(|main| Revision::new(main, 0)).collect();
    backend.enqueue(batch(2, vec![Change::RowsRemoved(removed)]));
    flush(&backend);
    assert_eq!(scan(&backend, 1, i64::MAX), [ROWS]);
    assert!(backend.in_use_bytes().unwrap() < full / 20);
    until("free pages are released", || pages(&backend, "page_count") <= 1_200);
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 2)));
}

/// Rows 2 to `rows` are removed, as a compaction does it.
fn fill_and_empty(backend: &Backend, rows: i64, value_bytes: usize) {
    for (index, from) in (1..=rows).step_by(1_000).enumerate() {
        let to = (from + 1_000).min(rows + 1);
        let changes = (from..to).map(|main| row(main, value_bytes)).collect();
        backend.enqueue(batch(index as u64 + 1, changes));
    }
    flush(backend);
    let removed = (2..=rows).map(|main| Revision::new(main, 0)).collect();
    backend.enqueue(batch(1_000_000, vec![Change::RowsRemoved(removed)]));
}

/// Regression test: defragmentation only flushed, so a quarter of the file stayed free and the write-ahead file
/// kept its peak length.
#[test]
fn shrunk_database_has_no_free_pages() {
    let temporary = directory();
    let backend = open(&temporary);
    fill_and_empty(&backend, 25_000, 4_000);
    let full = backend.size_bytes();
    assert!(full > 100_000_000, "{full} bytes");
    assert_eq!(shrink(&backend), Some(LogPosition::new(1, 1_000_000)));
    let (size, in_use) = (backend.size_bytes(), backend.in_use_bytes().unwrap());
    assert_eq!(size, in_use, "of {full} bytes");
    assert!(size < 200_000, "{size} bytes for one row");
    assert_eq!(scan(&backend, 1, i64::MAX), [1]);

    // No data was lost, and writes continue.
    backend.enqueue(batch(1_000_001, vec![row(30_000, 10)]));
    flush(&backend);
    backend.close();
    let backend = open(&temporary);
    assert_eq!(backend.position(), Some(LogPosition::new(1, 1_000_001)));
    assert_eq!(scan(&backend, 1, i64::MAX), [1, 30_000]);
}

#[test]
fn kill_during_shrink_loses_nothing() {
    let temporary = directory();
    let backend = open(&temporary);
    fill_and_empty(&backend, 6_000, 4_000);
    flush(&backend);
    let (sender, receiver) = mpsc::channel();
    backend.shrink(Box::new(move |outcome| sender.send(outcome).expect("the receiver is alive")));
    loop {
        let is_done = receiver.try_recv().is_ok();
        let image = image(&temporary);
        let found = open(&image);
        assert_eq!(found.position(), Some(LogPosition::new(1, 1_000_000)));
        assert_eq!(scan(&found, 1, i64::MAX), [1]);
        if is_done {
            return;
        }
    }
}

#[test]
fn rows_are_committed_during_shrink() {
    let temporary = directory();
    let backend = open(&temporary);
    fill_and_empty(&backend, 25_000, 4_000);
    let (sender, receiver) = mpsc::channel();
    backend.shrink(Box::new(move |outcome| sender.send(outcome).expect("the receiver is alive")));
    let mut flushed = 0;
    while receiver.try_recv().is_err() {
        flushed += 1;
        backend.enqueue(batch(1_000_000 + flushed, vec![row(30_000 + flushed as i64, 10)]));
        assert_eq!(flush(&backend), Some(LogPosition::new(1, 1_000_000 + flushed)));
    }
    assert!(flushed > 1, "{flushed} flushes");
    assert_eq!(scan(&backend, 2, i64::MAX).len() as u64, flushed);
}

/// Regression test: shrinking waited for readers up to the lock timeout, and blocked writers meanwhile. In tests
/// that timeout is longer than [`DEADLINE`], so anything that finishes in time has not waited for it.
#[test]
fn open_snapshot_does_not_block_shrink_and_stays_intact() {
    assert!(schema::BUSY_TIMEOUT > 2 * DEADLINE);
    let (temporary, elsewhere) = (directory(), directory());
    let backend = open(&temporary);
    fill_and_empty(&backend, 3_000, 4_000);
    flush(&backend);
    let mut snapshot = backend.snapshot().unwrap();
    assert_eq!(shrink(&backend), Some(LogPosition::new(1, 1_000_000)));
    backend.enqueue(batch(1_000_001, vec![row(30_000, 10)]));
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 1_000_001)));
    let wal = files::wal_path(&backend.generation().path);
    assert!(std::fs::metadata(wal).unwrap().len() > 0, "the snapshot blocked all shrinking");

    let copy = open(&elsewhere);
    let mut incoming = copy.receive(store::Options::default()).unwrap();
    while let Some(chunk) = snapshot.next_chunk(1 << 20).unwrap() {
        incoming.write(&chunk).unwrap();
    }
    incoming.finish().unwrap();
    copy.install(incoming).unwrap();
    assert_eq!(copy.position(), Some(LogPosition::new(1, 1_000_000)));
    assert_eq!(scan(&copy, 1, i64::MAX), [1]);

    drop(snapshot);
    shrink(&backend);
    assert_eq!(backend.size_bytes(), backend.in_use_bytes().unwrap());
    assert_eq!(scan(&backend, 1, i64::MAX), [1, 30_000]);
}

/// Regression test: during a read, every released page made the write-ahead file longer. Once that was bounded, the
/// first shrink after the read released nothing, because the file was still long.
#[test]
fn shrink_does_not_grow_a_long_wal_and_finishes_after_readers_close() {
    let temporary = directory();
    let backend = open(&temporary);
    fill_and_empty(&backend, 1_000, 10);
    flush(&backend);
    let snapshot = backend.snapshot().unwrap();
    for index in 1..=10 {
        let from = index as i64 * 1_000 + 1;
        let rows = (from..from + 1_000).map(|main| row(main, 4_000)).collect();
        backend.enqueue(batch(1_000_000 + index, rows));
    }
    // The earlier half, so that pages of the later one have to move.
    let removed = (1_001..=6_000).map(|main| Revision::new(main, 0)).collect();
    backend.enqueue(batch(1_000_011, vec![Change::RowsRemoved(removed)]));
    flush(&backend);
    // Automatic vacuuming reduces the free pages to a quarter, however long the write-ahead file is.
    let quarter = || pages(&backend, "page_count") / 4;
    until("the writer becomes idle", || pages(&backend, "freelist_count") <= quarter());
    let wal = files::wal_path(&backend.generation().path);
    let bytes = || std::fs::metadata(&wal).unwrap().len();
    let long = bytes();
    assert!(long > 32 << 20, "{long} bytes for 40 MB of rows");
    shrink(&backend);
    assert_eq!(bytes(), long, "the WAL file does not grow while free pages remain");
    drop(snapshot);
    shrink(&backend);
    assert_eq!(backend.size_bytes(), backend.in_use_bytes().unwrap());
    assert_eq!(bytes(), 0);
}

#[test]
fn a_closed_database_is_not_shrunk() {
    let temporary = directory();
    let backend = open(&temporary);
    fill_and_empty(&backend, 2_000, 4_000);
    flush(&backend);
    backend.close();
    let (sender, receiver) = mpsc::channel();
    backend.shrink(Box::new(move |outcome| sender.send(outcome).expect("the receiver is alive")));
    let refused = receiver.recv_timeout(DEADLINE).expect("in time");
    assert!(matches!(refused, Err(BackendError::Closed)));
}
