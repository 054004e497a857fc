//! Compressed rows, and databases that release 0.5 must still open.

use store::{Change, History, Options, Record, RecordView, Revision};
use tempfile::TempDir;

use super::*;
use crate::backend::files;
use crate::backend::tests::{batch, directory, flush, open, row_with, uncompressed_directory};
use crate::compression::tests::{noise, text};
use crate::{Backend, BackendError, BackendOptions, sample};

fn database(place: &TempDir) -> Connection {
    let (_, path) = files::current_state(place.path()).unwrap().unwrap();
    Connection::open(path).unwrap()
}

/// Whether the closed database has the new format, and the main revisions of its compressed rows.
fn compressed_rows(place: &TempDir) -> (bool, Vec<i64>) {
    let connection = database(place);
    let sql = "SELECT main FROM rev WHERE substr(record, 1, 4) = x'28b52ffd' ORDER BY main";
    let mut select = connection.prepare(sql).unwrap();
    let mains = select.query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect();
    assert_eq!(Backend::is_compressed(place.path()).unwrap(), is_enabled(&connection).unwrap());
    (is_enabled(&connection).unwrap(), mains)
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
    let (new, old) = (directory(), uncompressed_directory());
    for place in [&new, &old] {
        open(place).enqueue(batch(1, changes.clone()));
    }
    assert_eq!(compressed_rows(&new), (true, vec![3, 4, 6]));
    assert_eq!(compressed_rows(&old), (false, vec![]));

    let (new, old) = (open(&new), open(&old));
    let bytes_in_use = old.load(Options::default()).unwrap().bytes_in_use();
    assert_eq!(
        new.load_summaries_above(0, Options::default()).unwrap().bytes_in_use(),
        bytes_in_use
    );
    assert_eq!(new.load(Options::default()).unwrap().bytes_in_use(), bytes_in_use);
    for change in &changes {
        let Change::Row(row) = change else { unreachable!() };
        assert!(History::load(&new, row.revision).unwrap() == row.record);
    }
    assert!(sample::snapshot(&new).unwrap() == sample::snapshot(&old).unwrap());
    assert!(sample::export(&new).unwrap() == sample::export(&old).unwrap());
}

#[test]
fn earlier_database_keeps_its_format_through_a_snapshot_until_compression_is_requested() {
    let (leader, place) = (directory(), uncompressed_directory());
    let leader = open(&leader);
    write(&leader, 2);
    let backend = open(&place);
    install(&backend, &sample::snapshot(&leader).unwrap());
    write(&backend, 3);
    drop(backend);
    assert_eq!(compressed_rows(&place), (false, vec![]));

    let options = BackendOptions { compresses: true, ..BackendOptions::new(place.path()) };
    write(&Backend::open(options).unwrap(), 4);
    write(&open(&place), 5);
    assert_eq!(compressed_rows(&place), (true, vec![4, 5]));

    let backend = open(&place);
    install(&backend, &sample::snapshot(&leader).unwrap());
    write(&backend, 3);
    drop(backend);
    assert_eq!(compressed_rows(&place), (true, vec![2, 3]));
}

#[test]
fn directory_without_a_database_counts_as_compressed() {
    assert!(Backend::is_compressed(directory().path()).unwrap());
    assert!(Backend::is_compressed(&directory().path().join("absent")).unwrap());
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
