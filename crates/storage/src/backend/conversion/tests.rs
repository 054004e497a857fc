//! Conversions of databases that are built here. The samples that real releases have stored are opened by the suite `releases`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt;

use rusqlite::params;
use rusqlite::types::ValueRef::Integer;
use store::{Change, History, Options};
use tempfile::TempDir;

use super::*;
use crate::backend::tests::{batch, directory, flush, image, open, row, row_with, scan};
use crate::compression::tests::{noise, text};
use crate::{Backend, BackendOptions, LogPosition, sample};

/// Enough for several steps and history files.
const ROWS: i64 = 900;

const RELEASE_0_1: &str = "
    PRAGMA application_id = 0x51525445; PRAGMA user_version = 1;
    CREATE TABLE rev(main, sub, kind, record, PRIMARY KEY(main, sub)) WITHOUT ROWID;
    CREATE TABLE lease(id INTEGER PRIMARY KEY, ttl_s); INSERT INTO lease VALUES(7, 60);
    CREATE TABLE alarm(member, kind, PRIMARY KEY(member, kind)) WITHOUT ROWID;
    CREATE TABLE member(id INTEGER PRIMARY KEY, attributes);
    CREATE TABLE meta(name TEXT PRIMARY KEY, value) WITHOUT ROWID;
";

/// Turns the current format into format 4.
const FORMAT_4: &str = "
    DROP TABLE history_file; PRAGMA user_version = 4;
    CREATE TABLE version(main, sub, kind, record, sum, PRIMARY KEY(main, sub)) WITHOUT ROWID;
    CREATE TABLE tail(id INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
    CREATE VIEW rev AS SELECT main, sub, kind & 3 AS kind, CASE WHEN kind <= 3 THEN record
        ELSE CAST(record || (SELECT bytes FROM tail WHERE id = kind >> 2) AS BLOB) END AS record, sum FROM version;
    CREATE TRIGGER digests_outdated AFTER INSERT ON meta WHEN new.name NOT IN ('digests', 'packed_revision') BEGIN
        UPDATE meta SET value = x'', sum = NULL WHERE name = 'digests';
    END;
";

/// What every transaction of a release without digests ends with.
const EARLIER_COMMIT: &str = "REPLACE INTO meta SELECT * FROM meta WHERE name = 'position'";

fn record(main: i64) -> Vec<u8> {
    let seed = main.cast_unsigned();
    let value = [noise(seed, 100), noise(seed, 5_000), text(seed, 5_000)];
    let change = row_with(main, &value[main as usize % value.len()]);
    change.rows().next().unwrap().2.to_vec()
}

fn original(place: &TempDir) -> std::path::PathBuf {
    files::state_path(place.path(), 1)
}

fn release_0_1() -> TempDir {
    let place = directory();
    crate::prepare_sqlite().unwrap();
    let connection = Connection::open(original(&place)).unwrap();
    connection.execute_batch(&format!("{RELEASE_0_1} BEGIN")).unwrap();
    for main in 1..=ROWS {
        connection
            .execute("INSERT INTO rev VALUES(?, 0, 1, ?)", params![main, record(main)])
            .unwrap();
    }
    connection.execute_batch("COMMIT").unwrap();
    place
}

fn format_4() -> TempDir {
    let place = directory();
    let tables = schema::create(&original(&place)).unwrap();
    tables.execute_batch(FORMAT_4).unwrap();
    tables.put(Table::LEASE, Integer(7), Integer(60)).unwrap();
    schema::set_meta(&tables, schema::META_POSITION, LogPosition::new(1, 1).to_bytes()).unwrap();
    schema::set_meta(&tables, schema::META_LEASE_CLOCK, [1; 9]).unwrap();
    for main in 1..=ROWS {
        let stored = compression::compress(&record(main)).unwrap_or_else(|| record(main));
        let numbers = [main, 0, 1].map(i64::to_le_bytes);
        let sum = crc32c::crc32c(&[numbers.as_flattened(), &stored].concat()).cast_signed();
        let (head, tail) = stored.split_at(stored.len().min(976));
        let kind = if tail.is_empty() { 1 } else { main << 2 | 1 };
        tables
            .execute("INSERT INTO version VALUES(?, 0, ?, ?, ?)", params![main, kind, head, sum])
            .unwrap();
        tables.execute("INSERT INTO tail VALUES(?, ?)", params![main, tail]).unwrap();
        tables.update_digest(digest::VERSIONS, |it| it.add_version(Revision::new(main, 0)));
    }
    tables.commit().unwrap();
    tables.pragma_update(None, "journal_mode", "wal").unwrap();
    tables.close().unwrap();
    place
}

fn execute(place: &TempDir, sql: &str) {
    Connection::open(original(place)).unwrap().execute_batch(sql).unwrap();
}

/// The names in the directory, and the contents of those that are files.
fn contents(place: &TempDir) -> BTreeMap<String, Option<Vec<u8>>> {
    let names = files::list_if_present(place.path()).unwrap().into_iter();
    names.map(|name| (name.clone(), fs::read(place.path().join(name)).ok())).collect()
}

/// Checks the state, writes to it, and checks it again after a restart.
fn assert_whole_and_writable(place: &TempDir) {
    let backend = open(place);
    assert_eq!(backend.load(Options::default()).unwrap().leases().len(), 1);
    for main in 1..=ROWS {
        assert!(
            History::load(&backend, Revision::new(main, 0)).unwrap().as_bytes() == record(main)
        );
    }
    sample::snapshot(&backend).unwrap();
    backend.enqueue(batch(2, vec![row(ROWS + 1, 10)]));
    drop(backend);
    assert_eq!(Backend::conversion_bytes(place.path()).unwrap(), None);
    assert_eq!(scan(&open(place), 1, i64::MAX), Vec::from_iter(1..=ROWS + 1));
    assert_eq!(
        Vec::from_iter(contents(place).into_keys()),
        ["history-00000000", "state-00000000.db"]
    );
}

#[test]
fn old_database_is_converted_whole_and_stays_unchanged_until_the_first_write() {
    for place in [release_0_1(), format_4()] {
        let before = contents(&place);
        let needed_bytes = Backend::conversion_bytes(place.path()).unwrap().unwrap();
        let backend = open(&place);
        flush(&backend);
        assert!((1_000_000..needed_bytes).contains(&backend.size_bytes()));
        assert_eq!(files::current_state(place.path()).unwrap().unwrap().1, original(&place));
        drop(backend);
        assert!(contents(&place) == before);
        assert_whole_and_writable(&place);
    }
}

#[test]
fn kill_at_any_step_of_a_conversion_loses_nothing() {
    let place = format_4();
    let _converted = open(&place);
    let (incoming, incoming_history) = files::incoming_paths(Path::new(""), CONVERTED_NUMBER);
    let renames = [("state-00000000.db", incoming), ("history-00000000", incoming_history)];
    for undone in 0..=renames.len() {
        let killed = image(&place);
        for (from, to) in &renames[..undone] {
            fs::rename(killed.path().join(from), killed.path().join(to)).unwrap();
        }
        assert_whole_and_writable(&killed);
    }
    let killed = image(&place);
    fs::rename(original(&killed), files::wal_path(&original(&killed))).unwrap();
    assert_whole_and_writable(&killed);
}

#[test]
fn writes_of_the_previous_release_after_a_rollback_are_converted_too() {
    let place = release_0_1();
    let _converted = open(&place);
    let killed = image(&place);
    execute(&killed, "INSERT INTO lease VALUES(8, 60)");
    assert_eq!(open(&killed).load(Options::default()).unwrap().leases().len(), 2);
}

#[test]
fn snapshot_and_raised_revision_replace_the_old_database() {
    let (replaced, raised, source) = (format_4(), format_4(), sample::written());
    let backend = open(&replaced);
    let mut incoming = backend.receive(Options::default()).unwrap();
    sample::snapshot(&open(&source)).unwrap().iter().for_each(|it| incoming.write(it).unwrap());
    incoming.finish().unwrap();
    backend.install(incoming).unwrap();
    drop(backend);
    Backend::raise_revision(raised.path(), 5_000).unwrap();
    for (place, revision) in [(replaced, sample::LAST), (raised, 5_000)] {
        assert_eq!(open(&place).load(Options::default()).unwrap().current_revision(), revision);
    }
}

#[test]
fn lease_checkpoints_are_kept_unless_a_release_without_digests_wrote_last() {
    let place = format_4();
    let has_clock =
        || open(&place).load(Options::default()).unwrap().lease_checkpoints().clock.is_some();
    assert!(has_clock());
    execute(&place, EARLIER_COMMIT);
    assert!(!has_clock());
    assert_whole_and_writable(&place);
}

#[track_caller]
fn assert_refused(place: &TempDir, case: &str) {
    let before = contents(place);
    let outcome = Backend::open(BackendOptions::new(place.path())).map(drop);
    assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{case}: {outcome:?}");
    assert!(contents(place) == before, "{case}");
}

#[test]
fn damaged_database_is_refused_and_left_unchanged() {
    let sound = format_4();
    for damage in [
        "DELETE FROM version WHERE main = 102",
        "UPDATE version SET main = 1000 WHERE main = 900",
        "UPDATE version SET record = x'28b52ffda0ffffffff010000', sum = NULL WHERE main = 3",
        "UPDATE version SET record = x'ff', sum = NULL WHERE main = 3",
        "UPDATE tail SET bytes = zeroblob(length(bytes)) WHERE id = 4",
        "DELETE FROM tail WHERE id = 4",
        "UPDATE lease SET ttl_s = 61",
        "DROP TABLE lease",
        "DELETE FROM meta WHERE name = 'position'",
        "DELETE FROM meta WHERE name = 'digests'",
        "DROP TRIGGER digests_outdated",
    ] {
        let place = image(&sound);
        execute(&place, damage);
        assert_refused(&place, damage);
    }
}

#[test]
fn row_that_a_page_header_hides_is_detected_without_digests() {
    let place = release_0_1();
    let (bytes, record) = (fs::read(original(&place)).unwrap(), record(300));
    let holds = |page: &[u8]| page.windows(record.len()).any(|it| it == record);
    let count_at = bytes.chunks(4096).position(holds).unwrap() * 4096 + 4;
    let file = fs::File::options().write(true).open(original(&place)).unwrap();
    file.write_all_at(&[bytes[count_at] - 1], count_at as u64).unwrap();
    assert_refused(&place, "a hidden row");
}

#[test]
fn copy_of_the_file_alone_is_a_database_only_in_an_older_format() {
    let place = format_4();
    let rows_of_copy = |file: &Path| {
        let scratch = directory();
        Backend::open_copy(file, scratch.path()).map(|copy| scan(&copy, 1, i64::MAX).len())
    };
    assert_eq!(rows_of_copy(&original(&place)).unwrap(), ROWS as usize);
    open(&place).enqueue(batch(2, vec![Change::Compacted(1)]));
    let converted = files::state_path(place.path(), CONVERTED_NUMBER);
    assert_eq!(rows_of_copy(&converted).unwrap(), ROWS as usize);
    files::remove_history(&files::history_path(place.path(), CONVERTED_NUMBER)).unwrap();
    let refusal = rows_of_copy(&converted).unwrap_err().to_string();
    assert!(refusal.contains("together with the directory history-N"), "{refusal}");
}
