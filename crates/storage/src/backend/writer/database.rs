//! The active database as the writer has it open: SQLite's file with its write-ahead file, and the history files.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use host::files::File;
use rusqlite::Connection;

use crate::backend::error::BackendError;
use crate::backend::files::{self, wal_path};
use crate::backend::read::generation::Generation;
use crate::backend::schema::tables::Tables;
use crate::backend::schema::{self, catalogue};
use crate::history::{Catalogue, HistoryFiles, HistoryOptions};
use crate::position::LogPosition;

const PAGE_BYTES: u64 = 4096;

/// About what the smallest commit adds to the write-ahead file.
const COMMIT_BYTES_MIN: u64 = 3 * PAGE_BYTES;

/// How long running reads may delay truncating the write-ahead file. If they take longer, it is truncated next time.
const READS_WAIT: Duration = Duration::from_millis(100);

pub(in crate::backend) struct Database {
    pub number: u64,
    pub path: PathBuf,
    pub tables: Tables,
    pub history: HistoryFiles,
    /// As of the last commit.
    pub catalogue: Catalogue,
    pub position: Option<LogPosition>,
    wal: Arc<dyn File>,
    /// Pages in the write-ahead file, as SQLite reports them after each commit.
    wal_pages: Arc<AtomicU64>,
    /// Pages in the write-ahead file at the last checkpoint, if that was incomplete.
    checkpointed_pages: u64,
}

impl Database {
    /// Opens the database of that number, and removes the history files that it does not list.
    pub fn open(directory: &Path, number: u64) -> Result<Self, BackendError> {
        let path = files::state_path(directory, number);
        files::reread_wal(&path)?;
        let mut connection = schema::open_writer(&path)?;
        let at = |error| BackendError::sqlite_read("reading", &path, &error);
        // This also verifies `meta`, before the position in it is trusted.
        let catalogue = catalogue::load(&connection).map_err(at)?;
        let position = schema::position(&connection).map_err(at)?;
        let options = HistoryOptions::new(files::history_path(directory, number));
        let history = HistoryFiles::open(options, &catalogue)?;
        let wal = open_wal(&connection, &path)?;
        let wal_pages = watch_wal(&mut connection).map_err(at)?;
        let tables = Tables::new(connection);
        Ok(Self {
            number,
            path,
            tables,
            history,
            catalogue,
            position,
            wal,
            wal_pages,
            checkpointed_pages: 0,
        })
    }

    pub fn generation(&self) -> Arc<Generation> {
        let (number, path) = (self.number, self.path.clone());
        Arc::new(Generation { number, path, history: self.history.shared().clone() })
    }

    pub fn membership(&self) -> Result<Option<Bytes>, BackendError> {
        let stored = schema::meta::<Vec<u8>>(&self.tables, schema::META_MEMBERSHIP);
        let at = |error| BackendError::sqlite_read("reading", &self.path, &error);
        Ok(stored.map_err(at)?.map(Bytes::from))
    }

    /// The size of the tables, including pages that are still in the write-ahead file.
    pub fn tables_bytes(&self) -> Result<u64, BackendError> {
        let count =
            || self.tables.prepare_cached("PRAGMA page_count")?.query_row([], |row| row.get(0));
        let pages: i64 =
            count().map_err(|error| BackendError::sqlite("reading", &self.path, &error))?;
        Ok(pages.unsigned_abs() * PAGE_BYTES)
    }

    /// Rolls back a failed transaction and classifies its error.
    pub fn undo(&self, error: &rusqlite::Error) -> BackendError {
        // Before the rollback, which may overwrite `errno`.
        let error = BackendError::sqlite("writing", &self.path, error);
        if !self.tables.is_autocommit() {
            // A failed rollback shows in the next attempt, as an error of its own.
            let _ = self.tables.execute_batch("ROLLBACK");
        }
        error
    }

    /// Lets a simulated disk reject the next commit.
    pub fn check_commit_fits(&self) -> Result<(), BackendError> {
        check_fits(&wal_path(&self.path), self.wal_bytes() + COMMIT_BYTES_MIN)
    }

    pub fn wal_bytes(&self) -> u64 {
        self.wal_pages.load(Ordering::Relaxed) * PAGE_BYTES
    }

    /// The first commit after a complete checkpoint truncates a write-ahead file that a long read has made grow. On a
    /// disk that discards blocks, that takes about a second for each gigabyte.
    pub fn truncatable_bytes(&self) -> u64 {
        let is_checkpoint_incomplete = self.checkpointed_pages > 0;
        if is_checkpoint_incomplete {
            return 0;
        }
        self.wal_bytes().saturating_sub(schema::WAL_BYTES_KEPT.unsigned_abs())
    }

    /// What was added to the write-ahead file since the last checkpoint.
    pub fn bytes_to_checkpoint(&mut self) -> u64 {
        let pages = self.wal_pages.load(Ordering::Relaxed);
        if pages < self.checkpointed_pages {
            // SQLite has restarted the write-ahead file.
            self.checkpointed_pages = 0;
        }
        (pages - self.checkpointed_pages) * PAGE_BYTES
    }

    /// Makes the last commit durable. In NORMAL mode SQLite syncs the write-ahead file only around a checkpoint. Its frames
    /// carry checksums, so once the file is synced, recovery finds the last commit in it.
    pub fn sync(&mut self) -> Result<(), BackendError> {
        let synced = self.wal.sync();
        synced.map_err(|error| BackendError::io("syncing", &wal_path(&self.path), error))?;
        self.history.confirm_durable(&self.catalogue);
        Ok(())
    }

    /// Checkpoints the write-ahead file as far as readers allow. If all of it was copied and no reader uses it, the
    /// next transaction restarts the file. On a full disk the pages stay in it.
    pub fn checkpoint(&mut self) -> Result<(), BackendError> {
        self.checkpointed_pages = self.wal_pages.load(Ordering::Relaxed);
        check_fits(&self.path, self.tables_bytes()?)?;
        let is_all = |row: &rusqlite::Row<'_>| Ok(row.get::<_, i64>(1)? == row.get::<_, i64>(2)?);
        let outcome = self.tables.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], is_all);
        if outcome.map_err(|error| BackendError::sqlite("copying", &self.path, &error))? {
            self.checkpointed_pages = 0;
        }
        Ok(())
    }

    /// Checkpoints the whole write-ahead file and then empties it, unless a reader prevents that.
    pub fn truncate_wal(&mut self) -> Result<(), BackendError> {
        check_fits(&self.path, self.tables_bytes()?)?;
        let at = |error| BackendError::sqlite("shrinking", &self.path, &error);
        self.tables.busy_timeout(READS_WAIT).map_err(at)?;
        let checkpoint = "PRAGMA wal_checkpoint(TRUNCATE)";
        let outcome =
            self.tables.query_row(checkpoint, [], |row| row.get::<_, bool>(0)).map_err(at);
        self.tables.busy_timeout(schema::BUSY_TIMEOUT).map_err(at)?;
        let is_held_off = outcome?;
        if !is_held_off {
            self.wal_pages.store(0, Ordering::Relaxed);
        }
        self.checkpointed_pages = self.wal_pages.load(Ordering::Relaxed);
        Ok(())
    }
}

fn check_fits(path: &Path, bytes: u64) -> Result<(), BackendError> {
    match host::files::check_fits(path, bytes) {
        Err(error) if host::files::is_full(&error) => {
            Err(BackendError::DiskFull { path: path.to_owned() })
        }
        _ => Ok(()),
    }
}

/// Opens a separate handle on the write-ahead file for fsyncs, and makes its directory entry durable. SQLite holds
/// its locks on other files, so closing this handle releases none.
fn open_wal(connection: &Connection, path: &Path) -> Result<Arc<dyn File>, BackendError> {
    // The file comes into being with the first transaction.
    connection
        .execute_batch("BEGIN IMMEDIATE; DELETE FROM meta WHERE name = ''; COMMIT")
        .map_err(|error| BackendError::sqlite_read("opening", path, &error))?;
    let wal = wal_path(path);
    let file = host::files::current()
        .open(&wal)
        .map_err(|error| BackendError::io("opening", &wal, error))?;
    files::sync_directory(path.parent().expect("the database is in a directory"))?;
    Ok(file)
}

fn watch_wal(connection: &mut Connection) -> rusqlite::Result<Arc<AtomicU64>> {
    let pages = Arc::new(AtomicU64::new(0));
    let reported = pages.clone();
    connection.wal_hook(Some(move |_: &mut rusqlite::hooks::Wal, count| {
        reported.store(u64::try_from(count).unwrap_or(0), Ordering::Relaxed);
        Ok(())
    }))?;
    Ok(pages)
}
