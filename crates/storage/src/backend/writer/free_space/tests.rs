//! Tests of full disks.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use store::{Change, Revision};

use crate::backend::tests::{batch, directory, flush, open, row, scan, until};
use crate::backend::{Backend, BackendError, BackendOptions, Health};
use crate::position::LogPosition;

const DEADLINE: Duration = Duration::from_secs(20);

/// Regression test: deletions had no disk space to run in, and free space was not checked again until the next
/// write.
#[test]
fn reserve_allows_deletions_and_writes_resume_when_space_is_free() {
    let temporary = directory();
    let asked = Arc::new(AtomicUsize::new(0));
    let backend = {
        let asked = asked.clone();
        Backend::open(BackendOptions {
            on_short: Some(Arc::new(move || {
                asked.fetch_add(1, Ordering::Relaxed);
            })),
            ..BackendOptions::new(temporary.path())
        })
        .unwrap()
    };
    backend.enqueue(batch(1, (1..=3_000).map(|main| row(main, 1_000)).collect()));
    flush(&backend);
    assert_eq!((backend.health(), asked.load(Ordering::Relaxed)), (Health::Good, 0));
    let full = backend.size_bytes();

    backend.0.shared.free_bytes.store(1 << 20, Ordering::Relaxed);
    backend.enqueue(batch(2, vec![row(3_001, 10)]));
    flush(&backend);
    assert_eq!((backend.health(), asked.load(Ordering::Relaxed)), (Health::DiskFull, 1));
    let removed = (1..=600).map(|main| Revision::new(main, 0)).collect();
    backend.enqueue(batch(3, vec![Change::RowsRemoved(removed)]));
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 3)));
    // Although less than a third of the rows is compacted.
    until("their disk space is released", || backend.size_bytes() < full - 500_000);
    assert_eq!(backend.health(), Health::DiskFull);
    backend.0.shared.free_bytes.store(u64::MAX, Ordering::Relaxed);
    until("disk space is available again", || backend.health() == Health::Good);
}

#[test]
fn full_disk_blocks_neither_sync_nor_shutdown() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, vec![row(1, 10)]));
    flush(&backend);
    backend.set_disk_full(true);
    backend.enqueue(batch(2, (2..2_000).map(|main| row(main, 400)).collect()));
    until("the full disk is reported", || backend.health() == Health::DiskFull);

    let (sender, flushed) = mpsc::channel();
    backend.flush(Box::new(move |outcome| sender.send(outcome).unwrap()));
    let (sender, synced) = mpsc::channel();
    backend.sync(Box::new(move |outcome| sender.send(outcome).unwrap()));
    let reached = synced.recv_timeout(DEADLINE).expect("in time").expect("synced");
    assert_eq!(reached, Some(LogPosition::new(1, 1)));
    assert!(flushed.try_recv().is_err(), "what was enqueued is not on disk");
    backend.drain();
    let outcome = flushed.recv_timeout(DEADLINE).expect("in time");
    assert!(matches!(outcome, Err(BackendError::Closed)), "{outcome:?}");

    // Entries are applied until raft has stopped, and a watcher must not skip their rows.
    backend.enqueue(batch(3, vec![row(2_000, 10)]));
    assert_eq!(scan(&backend, 1_999, 2_000), [1_999, 2_000]);
}

/// A restart replays the log from the stored position, so it would apply a newer row a second time.
#[test]
fn no_row_is_newer_than_the_stored_position_after_a_failed_commit() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, (1..=600).map(|main| row(main, 4_000)).collect()));
    flush(&backend);
    backend.set_disk_full(true);
    let removed = Change::RowsRemoved((1..600).map(|main| Revision::new(main, 0)).collect());
    backend.enqueue(batch(1, vec![removed]));
    backend.enqueue(batch(2, (601..=1_200).map(|main| row(main, 4_000)).collect()));
    until("the full disk is reported", || backend.health() == Health::DiskFull);
    backend.close();
    let restarted = open(&temporary);
    assert_eq!(restarted.position(), Some(LogPosition::new(1, 1)));
    assert_eq!(scan(&restarted, 1, i64::MAX), Vec::from_iter(1..=600));
}
