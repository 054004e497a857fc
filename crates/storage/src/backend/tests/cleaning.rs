//! Tests of returning the disk space of compacted rows, and of the readers that still need them.

use super::*;
use crate::sample;

/// Appends rows of 4,000 bytes, in batches of a thousand.
fn fill(backend: &Backend, mains: std::ops::RangeInclusive<i64>) {
    for mains in Vec::from_iter(mains).chunks(1_000) {
        let changes = mains.iter().map(|main| row(*main, 4_000)).collect();
        backend.enqueue(batch(mains[0].cast_unsigned(), changes));
    }
    flush(backend);
}

fn remove(backend: &Backend, mains: impl Iterator<Item = i64>) {
    let changes = vec![Change::RowsRemoved(mains.map(|main| Revision::new(main, 0)).collect())];
    backend.enqueue(Batch { position: flush(backend).unwrap(), membership: None, changes });
    flush(backend);
}

/// A file may be removed during the call.
fn files_bytes(directory: &TempDir) -> u64 {
    let files = history_files(directory).into_iter().filter_map(|it| std::fs::metadata(it).ok());
    files.map(|file| file.len()).sum()
}

#[test]
fn compacted_rows_leave_the_disk_without_a_request_and_stay_gone_after_a_restart() {
    let temporary = directory();
    let backend = open(&temporary);
    fill(&backend, 1..=4_000);
    assert!((16_000_000..17_000_000).contains(&backend.size_bytes()));
    remove(&backend, (1..=4_000).filter(|main| main % 10 != 0));
    until("the files shrink", || backend.size_bytes() < 3_000_000);
    backend.close();
    assert!(files_bytes(&temporary) < 4_000_000);
    let backend = open(&temporary);
    fill(&backend, 4_010..=4_010);
    assert_eq!(scan(&backend, 1, i64::MAX), Vec::from_iter((10..=4_010).step_by(10)));
}

#[test]
fn shrunk_database_has_no_compacted_rows_and_no_wal() {
    let temporary = directory();
    let backend = open(&temporary);
    fill(&backend, 1..=2_000);
    remove(&backend, (1..=2_000).step_by(10));
    assert!(backend.reclaimable_bytes() > 790_000);
    assert_eq!(shrink(&backend), Some(LogPosition::new(1, 1_001)));
    assert_eq!(backend.reclaimable_bytes(), 0);
    assert!(files_bytes(&temporary) < 7_400_000);
    assert_eq!(std::fs::metadata(files::wal_path(&backend.generation().path)).unwrap().len(), 0);
    assert_eq!(scan(&open(&image(&temporary)), 1, i64::MAX).len(), 1_800);
    fill(&backend, 3_000..=3_000);
    assert_eq!(scan(&backend, 2_000, i64::MAX), [2_000, 3_000]);
}

#[test]
fn pages_of_deleted_table_rows_are_released() {
    let temporary = directory();
    let backend = open(&temporary);
    let (empty_bytes, ids) = (backend.size_bytes(), || (1..10_000).map(LeaseId));
    backend.enqueue(batch(1, ids().map(|id| Change::Lease { id, ttl_s: 60 }).collect()));
    flush(&backend);
    assert!(backend.size_bytes() > 2 * empty_bytes);
    backend.enqueue(batch(2, ids().map(Change::LeaseRemoved).collect()));
    flush(&backend);
    assert_eq!(backend.size_bytes(), empty_bytes);
}

/// Regression test: a slow snapshot delayed every deletion, and the database grew until the disk was full.
#[test]
fn slow_snapshot_keeps_only_its_own_rows_on_disk_and_is_complete() {
    assert!(schema::BUSY_TIMEOUT > 2 * DEADLINE, "a wait for the reader's lock fails this test");
    let (temporary, elsewhere) = (directory(), directory());
    let (backend, receiver) = (open(&temporary), open(&elsewhere));
    fill(&backend, 1..=500);
    let mut snapshot = backend.snapshot().unwrap();
    fill(&backend, 501..=4_000);
    remove(&backend, 1..4_000);
    shrink(&backend);
    assert!(files_bytes(&temporary) < 4_000_000, "{} bytes", files_bytes(&temporary));

    let mut incoming = receiver.receive(store::Options::default()).unwrap();
    while let Some(chunk) = snapshot.next_chunk(1 << 20).unwrap() {
        incoming.write(&chunk).unwrap();
    }
    incoming.finish().unwrap();
    receiver.install(incoming).unwrap();
    assert_eq!(scan(&receiver, 1, i64::MAX), Vec::from_iter(1..=500));
    drop(snapshot);
    until("the snapshot's files are removed", || files_bytes(&temporary) < 10_000);
}

#[test]
fn low_disk_space_ends_slow_readers_and_not_the_member() {
    let temporary = directory();
    let (backend, fatal) = sample::watched(&temporary);
    fill(&backend, 1..=500);
    let (mut snapshot, export) = (backend.snapshot().unwrap(), backend.export(None).unwrap());
    backend.0.shared.free_bytes.store(1 << 20, Ordering::Relaxed);
    remove(&backend, 1..500);
    until("the readers' files are removed", || files_bytes(&temporary) < 10_000);
    assert!(matches!(snapshot.next_chunk(1 << 20), Err(BackendError::ReaderEnded)));
    let exported = export.each_row(|_| Ok::<_, BackendError>(()));
    assert!(matches!(exported, Err(BackendError::ReaderEnded)));
    sample::snapshot(&backend).expect("a new snapshot succeeds");
    assert!(fatal.try_recv().is_err());
}

#[test]
fn every_snapshot_beside_commits_and_compactions_has_the_rows_of_its_position() {
    const KEPT: i64 = 5;
    let temporary = directory();
    let backend = open(&temporary);
    fill(&backend, 1..=1);
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for main in 2..200 {
                backend.enqueue(batch(main as u64, vec![row(main, 4_000)]));
                let removed = Change::RowsRemoved(vec![Revision::new(main - KEPT, 0)]);
                backend.enqueue(batch(main as u64, vec![removed]));
                flush(&backend);
            }
        });
        while !writer.is_finished() {
            let view = backend.generation().view().unwrap();
            let last = schema::position(&view.connection).unwrap().unwrap().index.cast_signed();
            let mut mains = Vec::new();
            let mut note = |(revision, ..): crate::HistoryRow<'_>| {
                mains.push(revision.main);
                ControlFlow::Continue(())
            };
            view.rows.scan(Revision::default(), i64::MAX, &mut note).unwrap();
            // The removal may be in the next commit.
            mains.retain(|main| *main != last - KEPT);
            assert_eq!(mains, Vec::from_iter((last - KEPT + 1).max(1)..=last));
        }
    });
}

#[test]
fn a_closed_database_is_not_shrunk() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.close();
    let (sender, receiver) = mpsc::channel();
    backend.shrink(Box::new(move |outcome| sender.send(outcome).expect("the receiver is alive")));
    let refused = receiver.recv_timeout(DEADLINE).expect("in time");
    assert!(matches!(refused, Err(BackendError::Closed)));
}
