//! Compressed rows.

use rusqlite::Connection;
use store::{Change, History, Options, Record, RecordView, Revision};
use tempfile::TempDir;

use super::*;
use crate::backend::files;
use crate::backend::tests::{batch, directory, flush, old_directory, open, row_with};
use crate::compression::tests::{noise, text};
use crate::{Backend, BackendError, sample};

fn database(place: &TempDir) -> Connection {
    let (_, path) = files::current_state(place.path()).unwrap().unwrap();
    Connection::open(path).unwrap()
}

/// The format of the closed database, and the main revisions of its compressed rows.
fn compressed_rows(place: &TempDir) -> (i64, Vec<i64>) {
    let connection = database(place);
    let sql = "SELECT main FROM rev WHERE substr(record, 1, 4) = x'28b52ffd' ORDER BY main";
    let mut select = connection.prepare(sql).unwrap();
    let mains = select.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    (connection.pragma_query_value(None, "user_version", |row| row.get(0)).unwrap(), mains)
}

fn write(backend: &Backend, main: i64) {
    backend.enqueue(batch(main as u64, vec![row_with(main, &text(1, 5_000))]));
    flush(backend);
}

fn install(backend: &Backend, chunks: &[bytes::Bytes]) {
    let mut snapshot = backend.receive(Options::default()).unwrap();
    chunks.iter().for_each(|chunk| snapshot.write(chunk).unwrap());
    snapshot.finish().unwrap();
    backend.install(snapshot).unwrap();
}

#[test]
fn no_record_begins_like_a_frame() {
    let frame = compression::compress(&[7; 100], LEVEL).unwrap();
    assert!(RecordView::parse(&frame[..4]).is_err() && Record::from_encoded(&frame).is_err());
}

#[test]
fn only_long_rows_that_shrink_are_compressed_and_every_reader_gets_them_whole() {
    let looks_compressed = compression::compress(&text(9, 4_000), LEVEL).unwrap();
    let values = [
        text(1, 900),
        text(2, 1_500),
        text(3, 9_000),
        noise(4, 9_000),
        vec![7; 1 << 20],
        looks_compressed,
    ];
    let changes: Vec<_> = (2..).zip(&values).map(|(main, value)| row_with(main, value)).collect();
    let place = directory();
    open(&place).enqueue(batch(1, changes.clone()));
    assert_eq!(compressed_rows(&place), (4, vec![3, 4, 6]));

    let (backend, other_place) = (open(&place), directory());
    let receiver = open(&other_place);
    install(&receiver, &sample::snapshot(&backend).unwrap());
    let bytes_in_use = backend.load(Options::default()).unwrap().bytes_in_use();
    assert!(bytes_in_use > values.iter().map(|value| value.len() as u64).sum());
    let from_summaries = backend.load_summaries_above(0, Options::default()).unwrap();
    assert_eq!(from_summaries.bytes_in_use(), bytes_in_use);
    let mut records = Vec::new();
    for change in &changes {
        let Change::Row(row) = change else { unreachable!() };
        records.extend_from_slice(row.record.as_bytes());
        assert!(History::load(&backend, row.revision).unwrap() == row.record);
        assert!(History::load(&receiver, row.revision).unwrap() == row.record);
    }
    assert!([backend, receiver].iter().all(|it| sample::export(it).unwrap().ends_with(&records)));
}

#[test]
fn old_database_is_raised_by_its_first_write_and_by_a_snapshot() {
    let (written, replaced) = (old_directory(), old_directory());
    assert_eq!(compressed_rows(&written), (1, vec![]));
    let leader = open(&written);
    write(&leader, 2);
    let follower = open(&replaced);
    install(&follower, &sample::snapshot(&leader).unwrap());
    write(&follower, 3);
    drop((leader, follower));
    assert_eq!(compressed_rows(&written), (4, vec![2]));
    assert_eq!(compressed_rows(&replaced), (4, vec![2, 3]));
}

#[test]
fn damaged_frame_without_a_checksum_is_corrupt() {
    // The first is cut off, and the second announces 4 GiB.
    for frame in ["x'28b52ffd'", "x'28b52ffda0ffffffff010000'"] {
        let place = directory();
        open(&place).enqueue(batch(1, vec![row_with(2, b"short")]));
        let sql = format!("UPDATE version SET record = {frame}, sum = NULL");
        database(&place).execute_batch(&sql).unwrap();
        let backend = open(&place);
        let Err(BackendError::Corrupt { reason, .. }) = backend.load(Options::default()) else {
            panic!("{frame} is not reported as damage");
        };
        assert_eq!(reason, "a row of revision 2 cannot be decompressed");
        assert!(History::load(&backend, Revision::new(2, 0)).is_err());
    }
}
