//! A new database under temporary names: an empty one, a received snapshot, a restore or a conversion.

use std::fs;
use std::path::{Path, PathBuf};

use super::encoder::{BulkRow, ParallelEncoder};
use super::error::BackendError;
use super::files;
use super::schema::tables::Tables;
use super::schema::{self, catalogue};
use crate::history::{Catalogue, HistoryFiles, HistoryFilesError, HistoryOptions, HistoryRow};

/// Bytes that one fsync of the history covers. The raft logs on the same disk wait for about as much I/O.
const SYNC_BYTES: usize = 8 << 20;

/// A database that is being filled, in one transaction. It leaves nothing behind if it is dropped.
pub(crate) struct IncomingDatabase {
    tables: Tables,
    history: HistoryFiles,
    encoder: ParallelEncoder,
    /// Declared last, so that the files are closed before they are removed.
    files: IncomingFiles,
}

/// The files of a new database. They are removed unless they are activated.
pub(crate) struct IncomingFiles {
    directory: PathBuf,
    database: PathBuf,
    history: PathBuf,
}

impl IncomingDatabase {
    /// `number` must differ from that of every other incoming database in `directory`.
    pub fn create(directory: &Path, number: u64) -> Result<Self, BackendError> {
        let (database, history) = files::incoming_paths(directory, number);
        let files = IncomingFiles { directory: directory.to_owned(), database, history };
        let options =
            HistoryOptions { sync_bytes: SYNC_BYTES, ..HistoryOptions::new(&files.history) };
        let encoder = ParallelEncoder::new(options.block_bytes);
        let history = HistoryFiles::open(options, &Catalogue::default())?;
        let tables = schema::create(&files.database)
            .map_err(|error| BackendError::sqlite("making", &files.database, &error))?;
        Ok(Self { tables, history, encoder, files })
    }

    /// Appends versions of keys in order of revision, at most a few MiB at a time.
    pub fn append<'a>(
        &mut self,
        rows: impl IntoIterator<Item = HistoryRow<'a>>,
    ) -> Result<(), BackendError> {
        self.write_encoded(ParallelEncoder::is_working)?;
        self.history.append(rows).map_err(classified)
    }

    /// As [`Self::append`], but compresses on other cores, with a few more MiB of memory. A later call may report the error.
    pub fn append_in_parallel(&mut self, rows: Vec<BulkRow>) -> Result<(), BackendError> {
        let started = self.encoder.start(rows);
        started.map_err(|error| {
            BackendError::io("starting a thread for", &self.files.history, error)
        })?;
        self.write_encoded(ParallelEncoder::is_full)
    }

    fn write_encoded(&mut self, goes_on: fn(&ParallelEncoder) -> bool) -> Result<(), BackendError> {
        while goes_on(&self.encoder) {
            let rows = self.encoder.take_oldest()?;
            self.history.append_encoded(rows).map_err(classified)?;
        }
        Ok(())
    }

    /// Writes to the tables.
    pub fn write<R>(
        &self,
        write: impl FnOnce(&Tables) -> rusqlite::Result<R>,
    ) -> Result<R, BackendError> {
        write(&self.tables)
            .map_err(|error| BackendError::sqlite("writing", &self.files.database, &error))
    }

    /// Commits, closes and syncs the database.
    pub fn finish(mut self) -> Result<IncomingFiles, BackendError> {
        self.write_encoded(ParallelEncoder::is_working)?;
        let listed = self.history.sync().map_err(classified)?;
        self.write(|tables| {
            catalogue::write(tables, &Catalogue::default(), &listed)?;
            tables.commit()
        })?;
        let Self { tables, files, .. } = self;
        let path = &files.database;
        tables.close().map_err(|error| BackendError::sqlite("closing", path, &error))?;
        let synced = fs::File::open(path).and_then(|file| file.sync_all());
        synced.map_err(|error| BackendError::syncing(path, &error))?;
        Ok(files)
    }
}

/// NFS reports a full disk only at an fsync. The active database cannot go on after that, but a new one is discarded anyway.
fn classified(error: HistoryFilesError) -> BackendError {
    match error {
        HistoryFilesError::Io { path, source, .. } if host::files::is_full(&source) => {
            BackendError::DiskFull { path }
        }
        error => error.into(),
    }
}

impl IncomingFiles {
    /// Durably gives the database its final names. The rename of its file is the step that counts.
    pub fn activate(self, number: u64) -> Result<(), BackendError> {
        let history = files::history_path(&self.directory, number);
        files::remove_history(&history)?;
        let database = files::state_path(&self.directory, number);
        for (from, to) in [(&self.history, history), (&self.database, database)] {
            linux::files::rename(from, &to)
                .map_err(|error| BackendError::io("renaming", from, error))?;
            host::step("database part renamed");
        }
        Ok(())
    }
}

impl Drop for IncomingFiles {
    fn drop(&mut self) {
        // Whatever is left is removed when the directory is next opened.
        let _ = files::remove(&self.database);
        let _ = files::remove_history(&self.history);
    }
}
