//! Tests of a start that skips long values.

use std::os::unix::fs::FileExt;
use std::sync::Arc;

use store::{Change, History, Options, SharedStore, Store};
use tempfile::TempDir;

use super::*;
use crate::backend::tests::{batch, directory, image, open, row};
use crate::{Backend, BackendError, Health};

const DATABASE: &str = "state-00000001.db";

/// 12 MB, so that reading the values takes two steps. Revisions 102 to 201 are live, and the even ones are long.
fn written() -> TempDir {
    let place = directory();
    let rows = (2..202).map(|main| row(main, if main % 2 == 0 { 120_000 } else { 1_500 }));
    open(&place).enqueue(batch(1, rows.collect()));
    place
}

fn connect(place: &TempDir) -> Connection {
    Connection::open(place.path().join(DATABASE)).unwrap()
}

fn start(place: &TempDir, options: Options) -> Result<(Backend, SharedStore), BackendError> {
    let backend = open(place);
    let store = backend.load_summaries_above(0, options)?;
    Ok((backend.clone(), SharedStore::new(store, Arc::new(backend))))
}

fn finish(store: &SharedStore) -> bool {
    (0..2).all(|_| store.read_skipped_values().is_ok()) && !store.has_skipped_values()
}

fn totals(store: &Store) -> impl PartialEq + std::fmt::Debug + use<> {
    (store.current_revision(), store.keys_total(), store.bytes_in_use())
}

#[test]
fn skipped_values_count_at_once_and_are_cached_later() {
    let original = written();
    let whole = open(&original).load(Options::default()).unwrap();
    // The last two are databases that an earlier release wrote in part and in full.
    for (change, has_skipped) in [
        ("", true),
        ("UPDATE summary SET skipped = skipped + 1 WHERE id = 1", true),
        ("UPDATE summary SET sum = NULL WHERE id = 1", true),
        (
            "UPDATE summary SET record = (SELECT record FROM summary WHERE id = 3) WHERE id = 1",
            true,
        ),
        ("DELETE FROM summary WHERE id % 3 = 0", true),
        ("DROP TRIGGER summary_removed; DROP TABLE summary", false),
    ] {
        let place = image(&original);
        connect(&place).execute_batch(change).unwrap();
        let (_, store) = start(&place, Options::default()).unwrap();
        assert_eq!(store.read(totals), totals(&whole));
        assert_eq!(store.read(Store::hot_bytes) < whole.hot_bytes(), has_skipped, "{change}");
        assert!(finish(&store));
        assert_eq!(store.read(Store::hot_bytes), whole.hot_bytes());
    }
}

#[test]
fn damaged_page_of_summaries_does_not_stop_the_start() {
    let place = written();
    let whole = open(&place).load(Options::default()).unwrap();
    let root = "SELECT rootpage FROM sqlite_schema WHERE name = 'summary'";
    let page: u32 = connect(&place).query_row(root, [], |row| row.get(0)).unwrap();
    let file = std::fs::File::options().write(true).open(place.path().join(DATABASE)).unwrap();
    file.write_all_at(&[0; 4096], u64::from(page - 1) * 4096).unwrap();
    let (_, store) = start(&place, Options::default()).unwrap();
    assert_eq!(store.read(totals), totals(&whole));
    assert_eq!(store.read(Store::hot_bytes), whole.hot_bytes());
}

#[test]
fn cache_is_filled_neither_beyond_its_size_nor_beside_an_incoming_snapshot() {
    let place = written();
    for (receives_snapshot, expected) in [(false, 800_000..1_000_001), (true, 0..100_000)] {
        let options = Options { value_bytes_max: 1_000_000, ..Options::default() };
        let (_, store) = start(&place, options).unwrap();
        if receives_snapshot {
            store.shrink_cache();
        }
        assert!(finish(&store));
        assert!(expected.contains(&store.read(Store::hot_bytes)));
    }
}

#[test]
fn damaged_value_is_never_returned_and_stops_this_start_and_the_next() {
    let original = written();
    for main in [2, 200] {
        for damage in ["UPDATE tail SET bytes = zeroblob(length(bytes))", "DELETE FROM tail"] {
            let place = image(&original);
            let sql = format!("{damage} WHERE id = (SELECT kind >> 2 FROM version WHERE main = ?)");
            connect(&place).execute(&sql, [main]).unwrap();
            let (backend, store) = start(&place, Options::default()).unwrap();
            assert!(!finish(&store));
            assert!(matches!(backend.health(), Health::Failed(_)));
            assert!(History::load(&backend, Revision::new(main, 0)).is_err());
            assert!(crate::sample::snapshot(&backend).is_err());
            drop((backend, store));
            assert!(matches!(start(&place, Options::default()), Err(BackendError::Corrupt { .. })));
        }
    }
}

#[test]
fn damaged_or_missing_version_stops_the_start() {
    let original = written();
    for damage in
        ["UPDATE version SET kind = kind + 8 WHERE main = 2", "DELETE FROM version WHERE main = 2"]
    {
        let place = image(&original);
        connect(&place).execute_batch(damage).unwrap();
        let outcome = start(&place, Options::default());
        assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{damage}");
    }
}

#[test]
fn summary_is_deleted_with_its_row() {
    let place = written();
    let removed = (2..102).map(|main| Revision::new(main, 0)).collect();
    open(&place).enqueue(batch(2, vec![Change::RowsRemoved(removed)]));
    let count = connect(&place).query_row("SELECT count(*) FROM summary", [], |row| row.get(0));
    assert_eq!(count, Ok(50_i64));
}
