//! Detection of missing rows.

use rusqlite::Connection;
use store::{Change, History, LeaseId, Options, Revision};
use tempfile::TempDir;

use crate::backend::files;
use crate::backend::tests::{batch, directory, flush, history_files, open, scan};
use crate::sample::{self, COMPACTED, watched, written};
use crate::{Backend, BackendError, BackendOptions};

fn execute(place: &TempDir, sql: &str) {
    Connection::open(files::state_path(place.path(), 1)).unwrap().execute_batch(sql).unwrap();
}

fn load(place: &TempDir) -> Result<(), BackendError> {
    Backend::open(BackendOptions::new(place.path()))?.load(Options::default()).map(drop)
}

#[track_caller]
fn assert_corrupt<T: std::fmt::Debug>(outcome: &Result<T, BackendError>, case: &str) {
    assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{case}: {outcome:?}");
}

#[test]
fn a_row_missing_from_any_table_fails_the_load_and_both_kinds_of_snapshot() {
    for (damage, is_exported) in [
        ("DELETE FROM history_file", true),
        ("DELETE FROM lease WHERE id = 3", true),
        ("DELETE FROM alarm", true),
        ("DELETE FROM member WHERE id = 2", true),
        ("DELETE FROM auth_user", true),
        ("DROP TABLE auth_role", true),
        ("DELETE FROM meta WHERE name = 'auth_enabled'", true),
        ("DELETE FROM meta WHERE name = 'digests'", true),
        ("DELETE FROM v2_node WHERE path = '/k3'", false),
        ("DELETE FROM v2_event WHERE idx = 1", false),
        ("PRAGMA user_version = 1", false),
    ] {
        let place = written();
        execute(&place, damage);
        let opened = || Backend::open(BackendOptions::new(place.path()));
        assert_corrupt(&load(&place), damage);
        assert_eq!(history_files(&place).len(), 1, "{damage}");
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
