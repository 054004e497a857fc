//! Tests of the database.

mod cleaning;
mod reading;

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use bytes::Bytes;
use store::{
    Change, History, HistoryError, LeaseId, MemberAttributes, MemberId, Previous, Record,
    RecordView, Revision, Row, RowKind, Tombstones,
};
use tempfile::TempDir;

use super::*;
use crate::backend::state::shared::Shared;
use crate::compression::tests::noise;
use crate::position::LogPosition;

const DEADLINE: Duration = Duration::from_secs(20);

pub(crate) fn directory() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

pub(crate) fn open(directory: &TempDir) -> Backend {
    Backend::open(BackendOptions::new(directory.path())).expect("the database opens")
}

pub(crate) fn row(main: i64, value_bytes: usize) -> Change {
    row_with(main, &noise(main.cast_unsigned(), value_bytes))
}

pub(crate) fn row_with(main: i64, value: &[u8]) -> Change {
    let key = format!("key-{}", main % 100);
    let record = Record::encode(&RecordView {
        key: key.as_bytes(),
        create_revision: main,
        mod_revision: main,
        version: 1,
        value,
        lease: LeaseId::NONE,
    });
    let revision = Revision::new(main, 0);
    Change::Row(Row { revision, kind: RowKind::Put, record, previous: Previous::None })
}

/// Packed deletions of `count` keys, from the revision `first` on.
pub(crate) fn tombstones(first: Revision, count: i64) -> Change {
    let record = |sub| Record::tombstone(format!("key-{sub}").as_bytes(), first.main);
    let records: Vec<Record> = (first.sub..first.sub + count).map(record).collect();
    Change::Tombstones(Arc::new(Tombstones::pack(first, &records)))
}

pub(crate) fn batch(index: u64, changes: Vec<Change>) -> Batch {
    Batch { position: LogPosition::new(1, index), membership: None, changes }
}

pub(crate) fn flush(backend: &Backend) -> Option<LogPosition> {
    let (sender, receiver) = mpsc::channel();
    backend.flush(Box::new(move |outcome| sender.send(outcome).expect("the receiver is alive")));
    receiver.recv_timeout(DEADLINE).expect("in time").expect("flushed")
}

pub(crate) fn scan(backend: &Backend, from: i64, to: i64) -> Vec<i64> {
    let mut found = Vec::new();
    backend
        .scan(from, to, &mut |revision, _, record| {
            assert_eq!(record.view().mod_revision, revision.main);
            found.push(revision.main);
            ControlFlow::Continue(())
        })
        .expect("readable");
    found
}

pub(crate) fn until(what: &str, condition: impl Fn() -> bool) {
    let begin = Instant::now();
    while !condition() {
        assert!(begin.elapsed() < DEADLINE, "{what} did not happen");
        std::thread::yield_now();
    }
}

#[test]
fn rows_are_readable_before_and_after_they_are_committed() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, vec![row(2, 10), row(3, 10)]));
    let read = || {
        assert_eq!(History::load(&backend, Revision::new(3, 0)).unwrap().view().mod_revision, 3);
        assert_eq!(scan(&backend, 0, 100), [2, 3]);
        assert_eq!(scan(&backend, 3, 3), [3]);
    };
    read();
    flush(&backend);
    assert_eq!(backend.pending_rows(), 0);
    read();
    assert!(matches!(History::load(&backend, Revision::new(4, 0)), Err(HistoryError::Missing(_))));
}

#[test]
fn packed_deletions_are_readable_before_and_after_they_are_committed() {
    let temporary = directory();
    let backend = open(&temporary);
    let packed = [0, 600].map(|sub| tombstones(Revision::new(3, sub), 600));
    backend.enqueue(batch(1, [vec![row(2, 10)], packed.to_vec()].concat()));
    let read = || {
        let record = History::load(&backend, Revision::new(3, 700)).unwrap();
        assert_eq!(record, Record::tombstone(b"key-700", 3));
        assert_eq!(scan(&backend, 3, 3), [3; 1200]);
        let mut subs = Vec::new();
        let mut visit = |revision: Revision, _: RowKind, _: Record| {
            subs.push(revision.sub);
            ControlFlow::Continue(())
        };
        backend.scan_from(Revision::new(3, 550), 3, &mut visit).unwrap();
        assert_eq!(subs, Vec::from_iter(550..1200_i64));
    };
    read();
    flush(&backend);
    assert_eq!(backend.pending_rows(), 0);
    read();
    assert_eq!(backend.load(store::Options::default()).unwrap().current_revision(), 3);
}

#[test]
fn enqueued_rows_are_committed_without_a_flush() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, vec![row(2, 10)]));
    until("the commit", || backend.pending_rows() == 0);
}

#[test]
fn writer_reports_progress_within_one_large_batch() {
    const ROWS: i64 = 20_000;
    let temporary = directory();
    let backend = open(&temporary);
    let steps_of = |batch| {
        let before = backend.writer_progress().steps;
        backend.enqueue(batch);
        flush(&backend);
        backend.writer_progress().steps - before
    };
    let inserted = (2..=ROWS).map(|main| row(main, 2_000)).collect();
    assert!(steps_of(batch(1, inserted)) >= 30);
}

#[test]
fn scan_sees_every_row_once_during_concurrent_commits() {
    let temporary = directory();
    let backend = open(&temporary);
    const ROWS: i64 = 6_000;
    let writer = {
        let backend = backend.clone();
        std::thread::spawn(move || {
            for main in 1..=ROWS {
                backend.enqueue(batch(main as u64, vec![row(main, 20)]));
                if main % 700 == 0 {
                    flush(&backend);
                }
            }
        })
    };
    while !writer.is_finished() {
        let found = scan(&backend, 1, i64::MAX);
        assert_eq!(found, (1..=found.len() as i64).collect::<Vec<_>>());
    }
    writer.join().unwrap();
    assert_eq!(scan(&backend, 1, i64::MAX).len(), ROWS as usize);
}

#[test]
fn scan_stops_when_the_visitor_asks() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, (1..2_000).map(|main| row(main, 1)).collect()));
    flush(&backend);
    let mut seen = 0;
    let visit = &mut |_: Revision, _: RowKind, _: Record| {
        seen += 1;
        if seen == 700 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    backend.scan(1, 2_000, visit).unwrap();
    assert_eq!(seen, 700);
}

#[test]
fn everything_is_found_after_a_restart() {
    let temporary = directory();
    let attributes = MemberAttributes {
        member: MemberId(u64::MAX - 1),
        name: "one".to_owned(),
        client_urls: vec!["http://127.0.0.1:2379".to_owned()],
    };
    let alarm = api::etcdserverpb::AlarmMember { member_id: u64::MAX, alarm: 1 };
    {
        let backend = open(&temporary);
        assert_eq!((backend.position(), backend.membership()), (None, None));
        let mut first = batch(4, vec![row(2, 5), row(3, 5), row(4, 5)]);
        first.membership = Some(Bytes::from_static(b"members"));
        first.changes.extend([
            Change::Lease { id: LeaseId(7), ttl_s: 60 },
            Change::Lease { id: LeaseId(8), ttl_s: 61 },
            Change::LeaseRemoved(LeaseId(8)),
            Change::AlarmRaised(alarm),
            Change::MemberAttributes(attributes.clone()),
            Change::ClusterVersion("3.7.0".to_owned()),
            Change::Downgrade(Some("3.5.0".to_owned())),
            Change::Downgrade(None),
            Change::Downgrade(Some("3.6.0".to_owned())),
            Change::Compacted(3),
        ]);
        backend.enqueue(first);
        backend.close();
    }
    let backend = open(&temporary);
    assert_eq!(backend.position(), Some(LogPosition::new(1, 4)));
    assert_eq!(backend.membership(), Some(Bytes::from_static(b"members")));
    let store = backend.load(store::Options::default()).unwrap();
    assert_eq!((store.current_revision(), store.compact_revision()), (4, 3));
    assert_eq!(store.leases(), [(LeaseId(7), 60)]);
    assert_eq!(store.alarms(), [alarm]);
    assert_eq!(store.members(), [attributes]);
    assert_eq!(store.cluster_version(), Some("3.7.0"));
    assert_eq!(store.downgrade_target(), Some("3.6.0"));
    assert_eq!(store.keys_total(), 3);
    backend.enqueue(batch(5, vec![Change::Downgrade(None)]));
    backend.close();
    let store = open(&temporary).load(store::Options::default()).unwrap();
    assert_eq!(store.downgrade_target(), None);
}

/// Copies the files of an idle or closed database, as a kill of the process would leave them.
pub(crate) fn image(directory: &TempDir) -> TempDir {
    let image = self::directory();
    copy_tree(directory.path(), image.path());
    image
}

fn copy_tree(from: &Path, to: &Path) {
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            std::fs::create_dir(&target).unwrap();
            copy_tree(&entry.path(), &target);
        } else if !entry.file_name().to_string_lossy().ends_with("-shm") {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

/// The history files of the active database, in the order of their numbers.
pub(crate) fn history_files(directory: &TempDir) -> Vec<PathBuf> {
    let (number, _) = files::current_state(directory.path()).unwrap().unwrap();
    let entries = std::fs::read_dir(files::history_path(directory.path(), number)).unwrap();
    let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

/// Flips a bit of the uncompressed value that [`row`] has made for `main`.
pub(crate) fn damage_value(directory: &TempDir, main: i64) {
    let start = noise(main.cast_unsigned(), 16);
    for path in history_files(directory) {
        let mut bytes = std::fs::read(&path).unwrap();
        if let Some(at) = bytes.windows(start.len()).position(|run| run == start) {
            bytes[at] ^= 4;
            return std::fs::write(path, bytes).unwrap();
        }
    }
    panic!("no file has the value of revision {main}");
}

#[test]
fn rows_and_applied_position_are_consistent_after_a_kill() {
    let temporary = directory();
    let backend = open(&temporary);
    for index in 1..=30 {
        backend.enqueue(batch(index, vec![row(index as i64, 100)]));
        if index % 7 == 0 {
            flush(&backend);
        }
        let durable = backend.durable();
        let image = image(&temporary);
        let found = open(&image);
        assert!(found.position() >= durable, "{:?} is durable", durable);
        let rows = scan(&found, 1, i64::MAX).len() as u64;
        assert_eq!(rows, found.position().map_or(0, |position| position.index));
    }
}

#[test]
fn durable_position_advances_on_flush_not_on_commit() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.enqueue(batch(1, vec![row(1, 10)]));
    until("the commit", || backend.pending_rows() == 0);
    assert_eq!(backend.durable(), None);
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 1)));
    assert_eq!(backend.durable(), Some(LogPosition::new(1, 1)));
}

#[test]
fn durable_position_advances_and_wal_stays_bounded_under_load() {
    let temporary = directory();
    let backend = open(&temporary);
    for index in 1..=80 {
        let from = index as i64 * 1_000;
        let changes = (from..from + 1_000).map(|main| row(main, 600)).collect();
        backend.enqueue(batch(index, changes));
    }
    until("durability", || backend.durable().is_some_and(|durable| durable.index > 60));
    flush(&backend);
    let wal = files::wal_path(&backend.generation().path);
    let bytes = std::fs::metadata(wal).unwrap().len();
    assert!(bytes < 2 << 20, "{bytes} bytes for 50 MB of rows");
}

pub(crate) fn shrink(backend: &Backend) -> Option<LogPosition> {
    let (sender, receiver) = mpsc::channel();
    backend.shrink(Box::new(move |outcome| sender.send(outcome).expect("the receiver is alive")));
    receiver.recv_timeout(DEADLINE).expect("in time").expect("shrunk")
}

#[test]
fn revision_does_not_decrease_when_compaction_removes_its_rows() {
    let temporary = directory();
    {
        let backend = open(&temporary);
        backend.enqueue(batch(1, vec![row(9, 1)]));
        backend.enqueue(batch(2, vec![Change::RowsRemoved(vec![Revision::new(9, 0)])]));
        backend.close();
    }
    let store = open(&temporary).load(store::Options::default()).unwrap();
    assert_eq!((store.current_revision(), store.keys_total()), (9, 0));
}

#[test]
fn enqueue_blocks_when_the_writer_falls_behind() {
    let temporary = directory();
    let backend = open(&temporary);
    for index in 1..=60 {
        let from = index as i64 * 2_000;
        backend.enqueue(batch(index, (from..from + 2_000).map(|main| row(main, 300)).collect()));
        assert!(backend.pending_rows() <= 40_000);
    }
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 60)));
}

#[test]
fn flush_is_not_delayed_by_later_writes() {
    let temporary = directory();
    let backend = open(&temporary);
    let stop = Arc::new(std::sync::atomic::AtomicBool::new(false));
    let writer = {
        let (backend, stop) = (backend.clone(), stop.clone());
        std::thread::spawn(move || {
            for main in 1.. {
                backend.enqueue(batch(main as u64, vec![row(main, 100)]));
                if stop.load(Ordering::Relaxed) {
                    return main as u64;
                }
            }
            unreachable!("there are enough numbers")
        })
    };
    until("some rows wait", || backend.pending_rows() > 100);
    let reached = (0..5).map(|_| flush(&backend).expect("applied").index).max();
    stop.store(true, Ordering::Relaxed);
    assert!(reached < Some(writer.join().unwrap()), "more came while the flush was under way");
}

#[test]
fn requests_after_close_are_rejected() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.close();
    let (sender, receiver) = mpsc::channel();
    backend.flush(Box::new(move |outcome| sender.send(outcome).unwrap()));
    assert!(matches!(receiver.recv_timeout(DEADLINE).unwrap(), Err(BackendError::Closed)));
    // Does not block and is not lost silently: the log holds it.
    backend.enqueue(batch(1, vec![row(1, 1)]));
}

#[test]
fn non_database_file_is_rejected_and_left_unchanged() {
    let temporary = directory();
    let path = files::state_path(temporary.path(), 1);
    std::fs::write(&path, vec![7; 8_192]).unwrap();
    let error = Backend::open(BackendOptions::new(temporary.path())).err().expect("refused");
    assert!(matches!(error, BackendError::Corrupt { .. }), "{error}");
    assert_eq!(std::fs::read(&path).unwrap(), vec![7; 8_192]);
}

#[test]
fn a_database_of_a_newer_release_is_refused() {
    let temporary = directory();
    open(&temporary).close();
    let connection = schema::open_writer(&files::state_path(temporary.path(), 1)).unwrap();
    connection.pragma_update(None, "user_version", 6).unwrap();
    drop(connection);
    let error = Backend::open(BackendOptions::new(temporary.path())).err().expect("refused");
    assert!(matches!(error, BackendError::Version { version: 6, .. }), "{error}");
}

impl Shared {
    pub(super) fn check_accepts_commits(&self) -> Result<(), BackendError> {
        if self.rejects_commits.load(Ordering::Relaxed) {
            return Err(BackendError::DiskFull { path: self.directory.clone() });
        }
        Ok(())
    }
}

impl Backend {
    /// Simulates a disk that takes the rows of a transaction but not its commit, or ends that.
    pub(crate) fn set_disk_full(&self, is_full: bool) {
        self.0.shared.rejects_commits.store(is_full, Ordering::Relaxed);
    }
}

#[test]
fn full_disk_is_reported_loses_nothing_and_clears_automatically() {
    let temporary = directory();
    let backend = open(&temporary);
    backend.set_disk_full(true);
    backend.enqueue(batch(1, vec![row(1, 10)]));
    backend.enqueue(batch(2, (2..2_000).map(|main| row(main, 400)).collect()));
    until("the full disk is reported", || backend.health() == Health::DiskFull);
    assert_eq!(scan(&backend, 1, i64::MAX).len(), 1_999, "reads are served");
    backend.set_disk_full(false);
    assert_eq!(flush(&backend), Some(LogPosition::new(1, 2)));
    assert_eq!(backend.health(), Health::Good);
    assert_eq!(scan(&backend, 1, i64::MAX).len(), 1_999);
}

#[test]
fn a_backend_on_a_full_disk_can_be_closed_and_keeps_what_was_committed() {
    let temporary = directory();
    {
        let backend = open(&temporary);
        backend.enqueue(batch(1, vec![row(1, 10)]));
        flush(&backend);
        backend.set_disk_full(true);
        backend.enqueue(batch(2, (2..2_000).map(|main| row(main, 400)).collect()));
        until("the full disk is reported", || backend.health() == Health::DiskFull);
        backend.close();
    }
    let backend = open(&temporary);
    assert_eq!(backend.position(), Some(LogPosition::new(1, 1)));
    assert_eq!(scan(&backend, 1, i64::MAX), [1]);
    // The replay writes the same revisions over the uncommitted ones.
    backend.enqueue(batch(2, vec![row(2, 400)]));
    backend.close();
    assert_eq!(scan(&open(&temporary), 1, i64::MAX), [1, 2]);
}

#[test]
fn a_failure_stops_the_writer_and_is_reported_once() {
    let temporary = directory();
    let (sender, receiver) = mpsc::channel();
    let backend = Backend::open(BackendOptions {
        on_fatal: Some(Arc::new(move |error| {
            sender.send(error.to_string()).expect("the receiver is alive")
        })),
        ..BackendOptions::new(temporary.path())
    })
    .unwrap();
    // Drop the table while the writer is using it.
    let connection = schema::open_writer(&backend.generation().path).unwrap();
    connection.execute_batch("DROP TABLE history_file").unwrap();
    backend.enqueue(batch(1, vec![row(1, 1)]));
    let reason = receiver.recv_timeout(DEADLINE).expect("reported");
    assert!(reason.contains("history_file"), "{reason}");
    until("the writer has exited", || matches!(backend.health(), Health::Failed(_)));
    backend.close();
    assert!(receiver.try_recv().is_err(), "once");
}

#[test]
fn every_transaction_is_observed_once() {
    let temporary = directory();
    let (sender, receiver) = mpsc::channel();
    let backend = Backend::open(BackendOptions {
        commit_observer: Some(Arc::new(move |took| {
            sender.send(took).expect("the receiver is alive")
        })),
        ..BackendOptions::new(temporary.path())
    })
    .unwrap();
    for index in 1..=2 {
        backend.enqueue(batch(index, vec![row(index as i64 + 1, 10)]));
        flush(&backend);
        let took = receiver.try_recv().expect("observed before the flush is done");
        assert!(took > Duration::ZERO && took < DEADLINE, "{took:?}");
        assert!(receiver.try_recv().is_err(), "once");
    }
    // A flush of nothing is no transaction.
    flush(&backend);
    assert!(receiver.try_recv().is_err());
}

#[test]
fn transaction_commits_at_the_configured_row_count() {
    let temporary = directory();
    let (sender, receiver) = mpsc::channel();
    let backend = Backend::open(BackendOptions {
        commit_observer: Some(Arc::new(move |took| {
            sender.send(took).expect("the receiver is alive")
        })),
        batching: Batching { delay: Duration::from_secs(86_400), rows: 2 },
        ..BackendOptions::new(temporary.path())
    })
    .unwrap();
    for index in 1..=5 {
        backend.enqueue(batch(index, vec![row(index as i64 + 1, 10)]));
    }
    for _ in 0..2 {
        receiver.recv_timeout(DEADLINE).expect("two rows are enough");
    }
    until("the fifth row alone waits", || backend.pending_rows() == 1);
    flush(&backend);
    assert_eq!(backend.pending_rows(), 0);
}

#[test]
#[should_panic(expected = "a batch with removals contains no other changes")]
fn rows_and_removals_never_share_a_batch() {
    let temporary = directory();
    let removed = Change::RowsRemoved(vec![Revision::new(1, 0)]);
    open(&temporary).enqueue(batch(1, vec![row(2, 1), removed]));
}

#[test]
fn directory_that_cannot_be_listed_is_not_taken_for_an_empty_one() {
    let (temporary, target) = (directory(), directory());
    let source = temporary.path().join("db");
    Backend::copy(&source, target.path()).expect("a missing directory has nothing to copy");
    std::os::unix::fs::symlink(&source, &source).unwrap();
    assert!(matches!(Backend::copy(&source, target.path()), Err(BackendError::Io { .. })));
}
