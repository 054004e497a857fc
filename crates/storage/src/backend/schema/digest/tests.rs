//! Detection of missing rows, and blank digests, which must not be mistaken for damage.

use std::fs;
use std::ops::ControlFlow;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use rusqlite::Connection;
use store::{Change, History, HistoryError, LeaseId, Options, Revision};
use tempfile::TempDir;

use crate::backend::files;
use crate::backend::schema::digest::Digests;
use crate::backend::tests::{batch, directory, flush, open, row, scan};
use crate::sample::{self, COMPACTED, watched, written};
use crate::{Backend, BackendError, BackendOptions};

/// What every transaction of a release without digests ends with.
const EARLIER_COMMIT: &str = "REPLACE INTO meta SELECT * FROM meta WHERE name = 'position'";

fn execute(place: &TempDir, sql: &str) {
    Connection::open(files::state_path(place.path(), 1)).unwrap().execute_batch(sql).unwrap();
}

fn load(place: &TempDir) -> Result<(), BackendError> {
    Backend::open(BackendOptions::new(place.path()))?.load(Options::default()).map(drop)
}

/// Lowers the row count in the header of the leaf page that holds revision `main`.
fn hide_a_row_near(place: &TempDir, main: i64) {
    let Change::Row(row) = row(main, sample::value_bytes(main)) else { unreachable!() };
    let (path, record) = (files::state_path(place.path(), 1), row.record.as_bytes());
    let bytes = fs::read(&path).unwrap();
    let holds = |page: &[u8]| page[0] == 10 && page.windows(record.len()).any(|it| it == record);
    let at = bytes.chunks(4096).position(holds).expect("a leaf page") * 4096 + 4;
    let file = fs::File::options().write(true).open(&path).unwrap();
    file.write_all_at(&[bytes[at] - 1], at as u64).unwrap();
}

#[track_caller]
fn assert_corrupt<T: std::fmt::Debug>(outcome: &Result<T, BackendError>, case: &str) {
    assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{case}: {outcome:?}");
}

#[test]
fn a_row_missing_from_any_table_fails_the_load_and_both_kinds_of_snapshot() {
    for (damage, is_exported) in [
        ("DELETE FROM version WHERE main = 102", true),
        ("DELETE FROM lease WHERE id = 3", true),
        ("DELETE FROM alarm", true),
        ("DELETE FROM member WHERE id = 2", true),
        ("DELETE FROM auth_user", true),
        ("DROP TABLE auth_role", true),
        ("DELETE FROM meta WHERE name = 'auth_enabled'", true),
        ("DELETE FROM meta WHERE name = 'digests'", true),
        ("DROP TRIGGER digests_outdated", true),
        ("DELETE FROM v2_node WHERE path = '/k3'", false),
        ("DELETE FROM v2_event WHERE idx = 1", false),
        ("PRAGMA user_version = 1", false),
    ] {
        let place = written();
        execute(&place, damage);
        let opened = || Backend::open(BackendOptions::new(place.path()));
        assert_corrupt(&load(&place), damage);
        assert_corrupt(&opened().and_then(|it| sample::snapshot(&it)).map(drop), damage);
        if is_exported {
            assert_corrupt(&opened().and_then(|it| sample::export(&it)).map(drop), damage);
        }
    }
}

#[test]
fn lost_write_is_detected_although_the_old_row_has_a_valid_checksum() {
    let place = written();
    execute(&place, "CREATE TABLE old AS SELECT * FROM lease");
    open(&place).enqueue(batch(9, vec![Change::Lease { id: LeaseId(3), ttl_s: 1 }]));
    load(&place).unwrap();
    execute(&place, "REPLACE INTO lease SELECT * FROM old");
    assert_corrupt(&load(&place), "an old lease");
}

#[test]
fn later_writes_do_not_mask_a_missing_row() {
    let place = written();
    let (backend, _fatal) = watched(&place);
    hide_a_row_near(&place, 21);
    backend.enqueue(batch(9, vec![row(1_000, 10)]));
    backend.close();
    drop(backend);
    assert_corrupt(&load(&place), "a hidden row");
}

#[test]
fn a_scan_that_misses_a_row_fails_and_stops_the_member() {
    for main in [102, sample::LAST] {
        let place = written();
        let (backend, fatal) = watched(&place);
        hide_a_row_near(&place, main);
        let scanned = backend.scan(COMPACTED, i64::MAX, &mut |_, _, _| ControlFlow::Continue(()));
        assert!(scanned.unwrap_err().to_string().contains("is missing"));
        assert!(matches!(fatal.try_recv(), Ok(BackendError::Corrupt { .. })));
    }
}

#[test]
fn a_cold_value_that_is_missing_stops_the_member() {
    let place = written();
    let (backend, fatal) = watched(&place);
    hide_a_row_near(&place, 21);
    let is_missing = |main| {
        matches!(History::load(&backend, Revision::new(main, 0)), Err(HistoryError::Missing(_)))
    };
    assert!((sample::FIRST_KEPT..=sample::LAST).any(is_missing));
    let error = fatal.recv_timeout(Duration::from_secs(60)).unwrap();
    assert!(error.to_string().contains("table version has"), "{error}");
}

#[test]
fn rows_removed_by_compaction_are_not_corruption() {
    let place = written();
    let (backend, fatal) = watched(&place);
    let removed = (COMPACTED..COMPACTED + 9).step_by(2).map(|main| Revision::new(main, 0));
    backend.enqueue(batch(9, vec![Change::RowsRemoved(removed.collect())]));
    flush(&backend);
    assert_eq!(scan(&backend, COMPACTED, COMPACTED + 2), [COMPACTED + 1]);
    assert!(History::load(&backend, Revision::new(COMPACTED, 0)).is_err());
    backend.load(Options::default()).unwrap();
    backend.close();
    assert!(fatal.try_recv().is_err());
}

#[test]
fn database_with_blank_digests_opens_and_gets_new_ones() {
    // Physical compaction removes rows without moving the position.
    for write in
        ["DELETE FROM version WHERE main = 21", "REPLACE INTO lease(id, ttl_s) VALUES(3, 9)"]
    {
        let place = written();
        execute(&place, &format!("{write}; {EARLIER_COMMIT}"));
        let (backend, fatal) = watched(&place);
        sample::snapshot(&backend).unwrap();
        sample::export(&backend).unwrap();
        backend.enqueue(batch(9, vec![row(1_000, 10)]));
        flush(&backend);
        assert!(backend.generation().read(Digests::stored).unwrap().is_some());
        backend.close();
        drop(backend);
        assert!(fatal.try_recv().is_err());
        load(&place).unwrap();
        execute(&place, "DELETE FROM version WHERE main = 102");
        assert_corrupt(&load(&place), write);
    }
}

#[test]
fn row_lost_before_digests_existed_is_detected() {
    let place = written();
    execute(&place, EARLIER_COMMIT);
    hide_a_row_near(&place, 21);
    assert_corrupt(&load(&place), "before the load");

    let place = written();
    execute(&place, EARLIER_COMMIT);
    let (backend, _fatal) = watched(&place);
    hide_a_row_near(&place, 21);
    assert_corrupt(&sample::snapshot(&backend).map(drop), "before the first commit");
}

#[test]
fn rows_that_are_written_twice_or_out_of_order_count_once() {
    let place = directory();
    let rows = |mains: std::ops::Range<i64>| mains.map(|main| row(main, 10)).collect();
    open(&place).enqueue(batch(1, rows(100..200)));
    open(&place).enqueue(batch(2, rows(50..300)));
    load(&place).unwrap();
    assert_eq!(scan(&open(&place), 0, i64::MAX).len(), 250);
}

/// A client chooses lease IDs, and snapshots used to leave out the lowest one.
#[test]
fn a_snapshot_carries_the_extreme_lease_ids() {
    let (here, there) = (written(), directory());
    let target = open(&there);
    let mut writer = target.receive(Options::default()).unwrap();
    sample::snapshot(&open(&here)).unwrap().iter().for_each(|chunk| writer.write(chunk).unwrap());
    writer.finish().unwrap();
    let store = target.install(writer).unwrap();
    assert!([i64::MIN, i64::MAX].into_iter().all(|id| store.lease(LeaseId(id)).is_some()));
}
