//! Bits that flip in the files, and a start that verifies the values later.

use std::sync::Arc;

use rusqlite::Connection;
use store::{
    AuthChange, Change, History, LeaseId, MemberAttributes, MemberId, Options, Revision,
    SharedStore, Store,
};
use tempfile::TempDir;

use crate::backend::files;
use crate::backend::tests::{batch, damage_value, directory, image, open, row};
use crate::{Backend, BackendError, BackendOptions, Health, sample};

fn written(changes: Vec<Change>) -> TempDir {
    let place = directory();
    open(&place).enqueue(batch(1, changes));
    place
}

fn send_snapshot(backend: &Backend) -> Result<(), BackendError> {
    let mut snapshot = backend.snapshot()?;
    while snapshot.next_chunk(1 << 20)?.is_some() {}
    Ok(())
}

#[test]
fn bit_flip_at_runtime_is_never_served_and_stops_the_member() {
    let refusals: [fn(&Backend) -> bool; 4] = [
        |backend| History::load(backend, Revision::new(2, 0)).is_err(),
        |backend| backend.scan(0, i64::MAX, &mut |_, _, _| panic!("it was served")).is_err(),
        |backend| send_snapshot(backend).is_err(),
        |backend| backend.export(None).unwrap().each_row(|_| Ok::<_, BackendError>(())).is_err(),
    ];
    for refuses in refusals {
        let place = written(vec![row(2, 100)]);
        let (backend, fatal) = sample::watched(&place);
        damage_value(&place, 2);
        assert!(refuses(&backend));
        assert!(fatal.try_recv().unwrap().to_string().contains("checksum"));
    }
}

#[test]
fn metadata_and_key_columns_are_checksummed() {
    for damage in [
        "UPDATE lease SET ttl_s = 61",
        "UPDATE lease SET id = 6",
        "UPDATE member SET id = 2",
        "UPDATE meta SET value = 0 WHERE name = 'auth_enabled'",
        "UPDATE meta SET name = 'auth_enablee' WHERE name = 'auth_enabled'",
        "UPDATE history_file SET number = 3",
        "UPDATE history_file SET entry = CAST(entry || x'01' AS BLOB)",
        "UPDATE history_file SET sum = 'text'",
    ] {
        let (member, name) = (MemberId(3), "a".to_owned());
        let place = written(vec![
            row(2, 1_500),
            Change::Lease { id: LeaseId(7), ttl_s: 60 },
            Change::MemberAttributes(MemberAttributes { member, name, client_urls: Vec::new() }),
            Change::Auth(AuthChange::Enabled(true)),
        ]);
        let connection = Connection::open(files::state_path(place.path(), 1)).unwrap();
        assert_eq!(connection.execute(damage, []).unwrap(), 1);
        drop(connection);
        let opened = || Backend::open(BackendOptions::new(place.path()));
        let loaded = opened().and_then(|backend| backend.load(Options::default()).map(drop));
        for outcome in [loaded, opened().and_then(|backend| send_snapshot(&backend))] {
            assert!(matches!(outcome, Err(BackendError::Corrupt { .. })), "{damage}: {outcome:?}");
        }
    }
}

/// 12 MB, so that reading the values takes two steps. Revisions 102 to 201 are live.
fn large() -> TempDir {
    written((2..202).map(|main| row(main, if main % 2 == 0 { 120_000 } else { 1_500 })).collect())
}

/// A start that reads only the footers of sealed files.
fn start(place: &TempDir, options: Options) -> Result<(Backend, SharedStore), BackendError> {
    let backend = Backend::open(BackendOptions::new(place.path()))?;
    let store = backend.load_summaries_above(0, options)?;
    Ok((backend.clone(), SharedStore::new(store, Arc::new(backend))))
}

fn finish(store: &SharedStore) -> bool {
    (0..2).all(|_| store.read_skipped_values().is_ok()) && !store.has_skipped_values()
}

#[test]
fn skipped_values_count_at_once_and_are_cached_later() {
    let place = large();
    let totals = |it: &Store| (it.current_revision(), it.keys_total(), it.bytes_in_use());
    let whole = open(&place).load(Options::default()).unwrap();
    let (_, store) = start(&place, Options::default()).unwrap();
    assert_eq!(store.read(totals), totals(&whole));
    assert!(store.read(Store::hot_bytes) < whole.hot_bytes() / 4);
    assert!(finish(&store));
    assert_eq!(store.read(Store::hot_bytes), whole.hot_bytes());
}

#[test]
fn cache_is_filled_neither_beyond_its_size_nor_beside_an_incoming_snapshot() {
    let place = large();
    for (receives_snapshot, expected) in [(false, 800_000..1_000_001), (true, 0..125_001)] {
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
fn skipped_value_that_is_damaged_is_never_returned_and_stops_this_start_and_the_next() {
    let original = large();
    for main in [2, 160] {
        let place = image(&original);
        damage_value(&place, main);
        let (backend, store) = start(&place, Options::default()).unwrap();
        assert!(!finish(&store));
        assert!(matches!(backend.health(), Health::Failed(_)));
        assert!(History::load(&backend, Revision::new(main, 0)).is_err());
        assert!(sample::snapshot(&backend).is_err());
        drop((backend, store));
        assert!(matches!(start(&place, Options::default()), Err(BackendError::Corrupt { .. })));
    }
}
