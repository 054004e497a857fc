use std::cell::Cell;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use store::{Revision, RowKind};
use tempfile::TempDir;

use super::*;
use crate::backend::schema::digest::{self, Baseline};
use crate::backend::schema::tables::{Tables, commit_merged};
use crate::backend::schema::{self, checksum, rows};
use crate::backend::{BackendError, BulkRow};
use crate::compression::tests::noise;

thread_local! {
    /// The merged writes of this thread so far.
    static WRITES: Cell<usize> = const { Cell::new(0) };
    /// The number of the one write that goes wrong, and its error. Without an error it is a short write.
    static FAULT: Cell<Option<(usize, Option<Errno>)>> = const { Cell::new(None) };
}

pub fn limit(data: &[u8]) -> Result<&[u8], Errno> {
    let number = WRITES.replace(WRITES.get() + 1);
    match FAULT.get().filter(|(at, _)| *at == number) {
        None => Ok(data),
        Some((_, None)) => Ok(&data[..data.len() / 3]),
        Some((_, Some(cause))) => Err(cause),
    }
}

/// Fills a new database in three transactions, and returns the bytes of its file.
fn filled(commit: fn(&Tables) -> rusqlite::Result<()>) -> rusqlite::Result<Vec<u8>> {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("new.db");
    let tables = schema::create(&path).unwrap();
    WRITES.set(0);
    for first in [2, 102, 202] {
        let row = |main: i64| {
            let record = noise(main as u64, [30, 1500, 4200, 9000][main as usize % 4]);
            BulkRow { revision: Revision::new(main, 0), kind: RowKind::Put, record }
        };
        tables.begin().unwrap();
        rows::insert_all(&tables, &(first..first + 100).map(row).collect::<Vec<_>>()).unwrap();
        commit(&tables)?;
    }
    Ok(std::fs::read(path).unwrap())
}

#[test]
fn merging_produces_the_same_file_with_few_writes() {
    let expected = filled(Tables::commit).unwrap();
    assert_eq!(WRITES.get(), 0, "an ordinary commit is not delayed");
    assert!(filled(commit_merged).unwrap() == expected);
    let (writes, pages) = (WRITES.get(), expected.len() / 4096);
    assert!((pages / 16..pages / 6).contains(&writes), "{writes} writes for {pages} pages");
}

#[test]
fn every_failed_write_is_reported_and_a_short_one_is_completed() {
    let expected = filled(commit_merged).unwrap();
    for number in 0..WRITES.get() {
        let with = |cause| {
            FAULT.set(Some((number, cause)));
            let outcome = filled(commit_merged);
            // Left by an earlier call.
            errno::set_errno(errno::Errno(Errno::NOSPC.raw_os_error()));
            outcome.map_err(|error| BackendError::sqlite("", Path::new(""), &error))
        };
        for harmless in [None, Some(Errno::INTR)] {
            assert!(with(harmless).unwrap() == expected, "write {number}, {harmless:?}");
        }
        for full in [Errno::NOSPC, Errno::DQUOT] {
            assert!(matches!(with(Some(full)), Err(BackendError::DiskFull { .. })), "{number}");
        }
        assert!(matches!(with(Some(Errno::IO)), Err(BackendError::Io { .. })), "{number}");
    }
}

/// Rows of each transaction of [`Active`], and the size of their records.
const ROWS: i64 = 20;
const RECORD_BYTES: usize = 16 << 10;

/// A database in WAL mode.
struct Active {
    writer: Tables,
    path: PathBuf,
    _place: TempDir,
}

impl Active {
    /// With few `cache_pages`, SQLite writes frames before the commit, reads them back and overwrites them.
    fn new(cache_pages: i64) -> Self {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("active.db");
        schema::create(&path).unwrap().close().unwrap();
        let writer = Tables::new(schema::open_writer(&path).unwrap(), Baseline::default());
        writer.pragma_update(None, "cache_size", cache_pages).unwrap();
        Self { writer, path, _place: place }
    }

    /// Commits the rows of transaction `main`, or rolls them back.
    fn commit(&self, main: i64) -> rusqlite::Result<FirstFrame> {
        WRITES.set(0);
        let outcome = transaction(|| {
            self.writer.begin()?;
            for sub in 0..ROWS {
                let record = noise((main * ROWS + sub) as u64, RECORD_BYTES);
                rows::insert(&self.writer, Revision::new(main, sub), schema::KIND_PUT, &record)?;
            }
            self.writer.commit()
        });
        if !self.writer.is_autocommit() {
            self.writer.execute_batch("ROLLBACK").unwrap();
        }
        outcome.map(Option::unwrap)
    }

    /// Returns whether all frames were copied.
    fn checkpoint(&self, newest: FirstFrame) -> rusqlite::Result<bool> {
        WRITES.set(0);
        let is_all = |row: &rusqlite::Row<'_>| Ok(row.get::<_, i64>(1)? == row.get::<_, i64>(2)?);
        checkpoint(newest, || self.writer.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], is_all))
    }

    /// Checks what a reader finds now, and what the next process would find after a kill.
    fn assert_transactions(&self, count: i64) {
        assert_eq!(verified_rows(&self.path), count * ROWS);
        let place = tempfile::tempdir().unwrap();
        let copy = place.path().join("copy.db");
        for extension in ["db", "db-wal"] {
            std::fs::copy(self.path.with_extension(extension), copy.with_extension(extension))
                .unwrap();
        }
        assert_eq!(verified_rows(&copy), count * ROWS);
    }
}

fn verified_rows(path: &Path) -> i64 {
    let reader = schema::open_reader(path).unwrap();
    digest::check_pages(&reader).unwrap();
    let mut select = reader.prepare("SELECT * FROM rev").unwrap();
    let rows = select.query_map([], |row| checksum::version(row).map(|_| 1)).unwrap();
    rows.map(Result::unwrap).sum()
}

fn assert_disk_full<T: std::fmt::Debug>(outcome: rusqlite::Result<T>) {
    assert_eq!(outcome.unwrap_err().sqlite_error_code(), Some(rusqlite::ErrorCode::DiskFull));
}

#[test]
fn a_commit_and_its_checkpoint_take_few_writes() {
    let (database, pages) = (Active::new(1000), ROWS as usize * RECORD_BYTES / 4096);
    for main in 1..=3 {
        let newest = database.commit(main).unwrap();
        assert!((1..pages / 4).contains(&WRITES.get()), "{} writes", WRITES.get());
        database.assert_transactions(main);
        assert!(database.checkpoint(newest).unwrap());
        assert!((1..pages / 4).contains(&WRITES.get()), "{} writes", WRITES.get());
        database.assert_transactions(main);
    }
}

#[test]
fn a_transaction_with_any_failed_write_is_rolled_back_and_can_be_repeated() {
    for cache_pages in [1000, 8] {
        let prepared = || {
            let database = Active::new(cache_pages);
            database.checkpoint(database.commit(1).unwrap()).unwrap();
            database
        };
        prepared().commit(2).unwrap();
        for number in 0..WRITES.get() {
            let database = prepared();
            FAULT.set(Some((number, Some(Errno::DQUOT))));
            assert_disk_full(database.commit(2));
            FAULT.set(None);
            database.assert_transactions(1);
            database.commit(2).unwrap();
            database.assert_transactions(2);
        }
    }
}

#[test]
fn a_checkpoint_with_any_failed_write_loses_nothing() {
    for is_limited_by_reader in [false, true] {
        let attempt = |fault| {
            let database = Active::new(1000);
            database.commit(1).unwrap();
            let reader = schema::open_reader(&database.path).unwrap();
            if is_limited_by_reader {
                reader.execute_batch("BEGIN").unwrap();
                schema::position(&reader).unwrap();
            }
            let newest = database.commit(2).unwrap();
            FAULT.set(fault);
            let outcome = database.checkpoint(newest);
            FAULT.set(None);
            let writes = WRITES.get();
            drop(reader);
            database.assert_transactions(2);
            // These would overwrite or skip the frames that SQLite believes to be copied.
            assert!(database.checkpoint(database.commit(3).unwrap()).unwrap());
            database.assert_transactions(3);
            (outcome, writes)
        };
        let (is_complete, writes) = attempt(None);
        assert_eq!(is_complete.unwrap(), !is_limited_by_reader);
        assert!(writes > 0);
        // A delay can go unnoticed below, if the last page happens to end a merged write.
        let has_write_per_page = writes >= ROWS as usize * RECORD_BYTES / 4096;
        assert_eq!(has_write_per_page, is_limited_by_reader, "{writes} writes");
        for number in 0..writes {
            assert_disk_full(attempt(Some((number, Some(Errno::NOSPC)))).0);
        }
    }
}

/// Gives a merger the writes of a transaction, each as an offset, a length and a byte to repeat. Returns the file, which
/// had `0xff` in every byte.
fn after_writes(writes: &[(usize, usize, u8)]) -> Vec<u8> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, [0xff; 2048]).unwrap();
    WRITES.set(0);
    let _ = transaction(|| {
        for &(offset, bytes, byte) in writes {
            let data = vec![byte; bytes];
            let _ = with_merger(|merger| merger.write(file.as_raw_fd(), offset as u64, &data));
        }
        Ok(())
    });
    std::fs::read(&file).unwrap()
}

/// Two frames with pages of 512 bytes, in SQLite's order.
const FRAMES: [(usize, usize, u8); 4] = [(56, 512, 1), (32, 24, 0), (592, 512, 2), (568, 24, 0)];
const COMMIT_FRAME: [(usize, usize, u8); 2] = [(1128, 512, 3), (1104, 24, 9)];

#[test]
fn replaced_pages_keep_the_headers_between_them() {
    let writes = [&FRAMES[..], &[(56, 512, 4), (592, 512, 5)], &COMMIT_FRAME].concat();
    let mut expected = vec![0xff; 2048];
    for &(offset, bytes, byte) in &writes {
        expected[offset..offset + bytes].fill(byte);
    }
    assert!(after_writes(&writes) == expected);
}

#[test]
fn the_header_of_the_commit_frame_is_written_last() {
    let writes = [&FRAMES[..], &COMMIT_FRAME].concat();
    let mut expected = after_writes(&writes);
    assert_eq!(WRITES.get(), 3);
    expected[1104..1128].fill(0xff);
    FAULT.set(Some((2, Some(Errno::IO))));
    assert!(after_writes(&writes) == expected);
}
