//! Tests of the disk space that records use, and of both table layouts.

use rusqlite::{Connection, OpenFlags};
use store::{Change, History, Revision};
use tempfile::TempDir;

use super::*;
use crate::backend::tests::{batch, directory, flush, image, open, row, scan, shrink};
use crate::backend::{Backend, files, schema};
use crate::compression::tests::noise;

/// The maximum ratio of database size to value bytes.
const SHARE_MAX: f64 = 1.7;

/// The encoded record of a version.
fn record(main: i64, value_bytes: usize) -> Vec<u8> {
    let Change::Row(row) = row(main, value_bytes) else { unreachable!("a row was requested") };
    row.record.as_bytes().to_vec()
}

fn count(connection: &Connection, pragma: &str) -> i64 {
    connection.pragma_query_value(None, pragma, |row| row.get(0)).unwrap()
}

/// Regression test: the ratio reached 4.7 when SQLite gave each row its own overflow page.
#[test]
fn records_of_every_size_share_pages() {
    let sizes = (100..1_000).step_by(100).chain((1_000..11_000).step_by(250));
    for value_bytes in sizes.chain((12_000..=100_000).step_by(8_000)) {
        let place = directory();
        let connection = schema::create(&place.path().join("rows.db")).unwrap();
        let empty = count(&connection, "page_count");
        connection.execute_batch("BEGIN").unwrap();
        let rows = (600_000 / value_bytes as i64).max(20);
        for main in 1..=rows {
            let revision = Revision::new(1_000_000 + main, 0);
            insert(&connection, revision, schema::KIND_PUT, &record(main, value_bytes)).unwrap();
        }
        connection.execute_batch("COMMIT").unwrap();
        let bytes = (count(&connection, "page_count") - empty) * 4096;
        let share = bytes as f64 / (rows as usize * value_bytes) as f64;
        assert!(share <= SHARE_MAX, "{share:.2} times for values of {value_bytes} bytes");
    }
}

/// Regression test: with 10 GB of 4 KiB values, finding one row read 27 pages from the disk.
#[test]
fn rows_of_version_have_no_overflow_pages() {
    let place = directory();
    let connection = schema::create(&place.path().join("rows.db")).unwrap();
    for (main, value_bytes) in (1..).zip((0..13_000).step_by(37).chain([1 << 20])) {
        let revision = Revision::new(i64::MAX / 4 + main, 1 << 20);
        insert(&connection, revision, schema::KIND_PUT, &record(main, value_bytes)).unwrap();
    }
    let number = |sql| connection.query_row(sql, [], |row| row.get::<_, i64>(0)).unwrap();
    assert_eq!(number("SELECT max(length(record)) FROM version"), HEAD_BYTES as i64);
    assert!(number("SELECT max(length(record)) FROM rev") > 1 << 20);
}

/// Regression test: `version` held four such rows per page, and was eleven levels deep for ten million.
#[test]
fn records_just_above_a_row_leave_version_small_and_fill_their_pages() {
    const ROWS: usize = 1_200;
    for record_bytes in [977, 1_050, 2_000, 2_100] {
        let place = directory();
        let connection = schema::create(&place.path().join("rows.db")).unwrap();
        let empty = count(&connection, "page_count");
        // The IDs of a cluster that has written for years.
        connection.execute_batch("BEGIN; INSERT INTO tail VALUES(1 << 34, x'')").unwrap();
        for main in 1..=ROWS as i64 {
            insert(&connection, Revision::new(main, 0), schema::KIND_PUT, &noise(1, record_bytes))
                .unwrap();
        }
        let heads = "SELECT max(length(record)) FROM version";
        let head_bytes: i64 = connection.query_row(heads, [], |row| row.get(0)).unwrap();
        assert!(head_bytes < 100, "{head_bytes} of {record_bytes} bytes");
        let bytes = (count(&connection, "page_count") - empty) as usize * 4096;
        assert!(bytes < ROWS * record_bytes * 11 / 10, "{bytes} for records of {record_bytes}");
    }
}

/// The statement with which release 0.1 wrote a row.
const INSERT_BEFORE: &str =
    "INSERT OR REPLACE INTO rev(main, sub, kind, record) VALUES(?1, ?2, ?3, ?4)";

/// A database as release 0.1 left it, with rows from 1 to `rows`.
fn before(directory: &TempDir, rows: i64, value_bytes: usize) {
    open(directory).close();
    let path = files::state_path(directory.path(), 1);
    let connection = Connection::open_with_flags(&path, OpenFlags::default()).unwrap();
    connection
        .execute_batch(
            "DROP TRIGGER digests_outdated; DELETE FROM meta; DROP VIEW rev; DROP TABLE tail; DROP TABLE version;
             CREATE TABLE rev(
                 main INTEGER NOT NULL, sub INTEGER NOT NULL, kind INTEGER NOT NULL,
                 record BLOB NOT NULL, PRIMARY KEY(main, sub)
             ) WITHOUT ROWID;
             ALTER TABLE meta DROP COLUMN sum; ALTER TABLE lease DROP COLUMN sum;
             ALTER TABLE alarm DROP COLUMN sum; ALTER TABLE member DROP COLUMN sum;
             ALTER TABLE auth_user DROP COLUMN sum; ALTER TABLE auth_role DROP COLUMN sum;
             DROP TABLE v2_node; DROP TABLE v2_event; DROP TABLE limits; PRAGMA user_version = 1;
             BEGIN;",
        )
        .unwrap();
    for main in 1..=rows {
        let values = params![main, 0, schema::KIND_PUT, record(main, value_bytes)];
        connection.execute(INSERT_BEFORE, values).unwrap();
        if main % 2 == 0 {
            connection.execute("INSERT INTO lease(id, ttl_s) VALUES(?1, 60)", [-main]).unwrap();
        }
    }
    connection.execute_batch("COMMIT").unwrap();
}

fn assert_whole(backend: &Backend, mains: impl Iterator<Item = i64>, value_bytes: usize) {
    let mains: Vec<i64> = mains.collect();
    assert_eq!(scan(backend, 1, i64::MAX), mains);
    for main in mains {
        let found = History::load(backend, Revision::new(main, 0)).unwrap();
        assert_eq!(found.as_bytes(), record(main, value_bytes), "revision {main}");
    }
}

#[test]
fn oldest_database_opens_unchanged_and_shrinks_on_request() {
    const ROWS: i64 = 5_000;
    let temporary = directory();
    before(&temporary, ROWS, 1_500);
    let backend = open(&temporary);
    let full = backend.size_bytes();
    assert!(full > 3 * 1_500 * ROWS as u64, "{full} bytes");
    assert_whole(&backend, 1..=ROWS, 1_500);
    assert_eq!(backend.size_bytes(), full);
    backend.enqueue(batch(1, vec![row(ROWS + 1, 1_500)]));
    flush(&backend);
    shrink(&backend);
    let size = backend.size_bytes();
    assert!((size as f64) < SHARE_MAX * (1_500 * ROWS) as f64, "{size} of {full} bytes");
    assert_whole(&backend, 1..=ROWS + 1, 1_500);
    backend.close();
    assert_whole(&open(&temporary), 1..=ROWS + 1, 1_500);
}

#[test]
fn old_rows_get_checksums_automatically_with_under_a_third_more_space() {
    for (rows, value_bytes) in [(20_000, 1), (5_000, 256), (2_000, 900), (200, 20_000)] {
        let temporary = directory();
        before(&temporary, rows, value_bytes);
        let backend = open(&temporary);
        let size_max = backend.size_bytes() * 4 / 3;
        backend.enqueue(batch(1, Vec::new()));
        flush(&backend);
        let sql =
            "SELECT 1 FROM lease WHERE sum IS NULL UNION ALL SELECT 1 FROM rev WHERE sum IS NULL";
        crate::backend::tests::until("every row has a checksum", || {
            !backend.generation().read(|connection| connection.prepare(sql)?.exists([])).unwrap()
        });
        let size = backend.size_bytes();
        assert!(size <= size_max, "{size} of {size_max} for values of {value_bytes}");
        assert_eq!(scan(&backend, 1, i64::MAX).len() as i64, rows);
        assert_eq!(backend.load(Default::default()).unwrap().leases().len() as i64, rows / 2);
    }
}

#[test]
fn compaction_also_repacks_the_remaining_rows() {
    const ROWS: i64 = 5_000;
    let temporary = directory();
    before(&temporary, ROWS, 1_500);
    let backend = open(&temporary);
    let full = backend.size_bytes();
    backend.enqueue(batch(1, vec![Change::RowsRemoved(vec![Revision::new(1, 0)])]));
    crate::backend::tests::until("the database shrinks", || backend.size_bytes() < full / 2);
    assert_whole(&backend, 2..=ROWS, 1_500);
}

#[test]
fn kill_during_repacking_loses_no_rows_and_repacking_resumes() {
    const ROWS: i64 = 2_500;
    let temporary = directory();
    before(&temporary, ROWS, 1_500);
    let backend = open(&temporary);
    let (sender, receiver) = std::sync::mpsc::channel();
    backend.shrink(Box::new(move |outcome| sender.send(outcome).unwrap()));
    let mut is_done = false;
    while !is_done {
        is_done = receiver.try_recv().is_ok();
        let image = image(&temporary);
        let found = open(&image);
        assert_whole(&found, 1..=ROWS, 1_500);
        shrink(&found);
        assert!((found.size_bytes() as f64) < SHARE_MAX * (1_500 * ROWS) as f64);
        assert_whole(&found, 1..=ROWS, 1_500);
    }
}
