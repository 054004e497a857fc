//! One database file and the connections that read it.

use std::path::{Path, PathBuf};

use host::thread::Condvar;
use parking_lot::Mutex;
use rusqlite::Connection;

use crate::backend::error::BackendError;
use crate::backend::schema;
use crate::backend::schema::digest::Baseline;

/// Reads that run at the same time; more wait their turn.
const READERS: usize = 2;

/// One database file and its read connections. Installing a snapshot starts a new generation, and readers of the
/// old one finish on the old file. File names are never reused, because SQLite deletes a write-ahead file by name
/// when its last connection closes.
pub(crate) struct Generation {
    pub number: u64,
    pub path: PathBuf,
    pub baseline: Baseline,
    idle: Mutex<Vec<Connection>>,
    returned: Condvar,
}

impl Generation {
    /// Opens the readers; the file is in WAL mode already.
    pub fn open(number: u64, path: &Path) -> Result<Self, BackendError> {
        let idle = (0..READERS).map(|_| schema::open_reader(path)).collect::<Result<_, _>>()?;
        let (path, baseline) = (path.to_owned(), Baseline::default());
        Ok(Self { number, path, baseline, idle: Mutex::new(idle), returned: Condvar::default() })
    }

    /// Runs a read that is short: while it runs, the write-ahead file cannot be reused.
    pub fn read<R>(
        &self,
        read: impl FnOnce(&Connection) -> rusqlite::Result<R>,
    ) -> Result<R, BackendError> {
        let connection = self.take();
        let outcome = read(&connection);
        self.idle.lock().push(connection);
        self.returned.notify_one();
        outcome.map_err(|error| BackendError::sqlite_read("reading", &self.path, &error))
    }

    fn take(&self) -> Connection {
        let mut idle = self.idle.lock();
        loop {
            if let Some(connection) = idle.pop() {
                return connection;
            }
            self.returned.wait(&mut idle);
        }
    }
}
