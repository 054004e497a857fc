//! One database as its readers see it.

use std::path::PathBuf;

use rusqlite::Connection;

use crate::backend::error::BackendError;
use crate::backend::schema::digest::Digests;
use crate::backend::schema::{self, catalogue};
use crate::history::{HistoryReader, SharedHistory};

/// An attempt to open a view fails only if the writer completes another commit within a few microseconds.
const ATTEMPTS_MAX: usize = 100;

/// One database file and its history. Installing a snapshot starts a new generation, and readers of the old one finish on
/// the old files. File names are never reused, because SQLite deletes a write-ahead file by name when its last connection
/// closes.
pub(crate) struct Generation {
    pub number: u64,
    pub path: PathBuf,
    pub history: SharedHistory,
}

/// The tables and the history as of one commit.
pub(crate) struct CommittedView {
    /// In a read transaction. The write-ahead file grows until that ends, so read the tables first.
    pub connection: Connection,
    pub digests: Digests,
    pub rows: HistoryReader,
}

impl Generation {
    /// Opens a view of the last commit. Never waits for the writer.
    pub fn view(&self) -> Result<CommittedView, BackendError> {
        let at = |error| BackendError::sqlite_read("reading", &self.path, &error);
        let connection = schema::open_reader(&self.path)?;
        for _ in 0..ATTEMPTS_MAX {
            // The first read of the transaction fixes the view.
            connection.execute_batch("BEGIN").map_err(at)?;
            let sequence = catalogue::sequence(&connection).map_err(at)?;
            let rows = self.history.reader_of(sequence);
            let digests = Digests::stored(&connection).map_err(at)?;
            if let Some(rows) = rows {
                return Ok(CommittedView { connection, digests, rows });
            }
            connection.execute_batch("COMMIT").map_err(at)?;
        }
        Err(BackendError::io("reading", &self.path, "no commit matches the history files"))
    }
}
