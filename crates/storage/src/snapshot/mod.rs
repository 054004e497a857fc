//! The state as a stream of logical records, for a follower that is too far behind or an operator.

mod format;
mod lease_deadline;
mod reader;
#[cfg(test)]
mod tests;
mod v2_node;
mod writer;

pub use reader::SnapshotReader;
pub use writer::SnapshotWriter;

use crate::backend::incoming::IncomingDatabase;
use crate::backend::read::load::Versions;
use crate::backend::{Backend, BackendError};

impl Backend {
    /// Freezes the state as of the last commit, for reading. Writes and further snapshots go on
    /// meanwhile, but the history files of this moment stay on disk until the reader is dropped. Blocks for moments.
    ///
    /// # Errors
    /// If another connection to the database cannot be opened.
    pub fn snapshot(&self) -> Result<SnapshotReader, BackendError> {
        let generation = self.generation();
        let reader = SnapshotReader::open(&generation, self.corruption_report(&generation));
        if self.generation().number == generation.number {
            return reader;
        }
        // A snapshot installation has removed the files, possibly while they were being opened.
        drop(reader);
        let generation = self.generation();
        SnapshotReader::open(&generation, self.corruption_report(&generation))
    }

    /// Starts receiving a snapshot into a new database next to the active one, and into a new store with `options`.
    ///
    /// # Errors
    /// When the file cannot be made.
    pub fn receive(&self, options: store::Options) -> Result<SnapshotWriter, BackendError> {
        let database = IncomingDatabase::create(self.directory(), self.next_number())?;
        Ok(SnapshotWriter::new(database, options))
    }

    /// Makes a finished snapshot the active database and returns its store. All later reads see its content, and
    /// batches enqueued earlier are discarded. A crash leaves either the old database or the new one. Blocks.
    ///
    /// # Errors
    /// When the snapshot was not finished; any other error is fatal.
    pub fn install(&self, snapshot: SnapshotWriter) -> Result<store::Store, BackendError> {
        assert!(snapshot.is_indexed(), "the snapshot's index is incomplete");
        let (received, loader) = snapshot.into_received()?;
        self.activate(received)?;
        self.complete(loader, Versions::Loaded)
    }

    /// As [`Self::install`], but the caller must then [`Self::load`] the store.
    ///
    /// # Errors
    /// As [`Self::install`].
    pub fn install_unindexed(&self, snapshot: SnapshotWriter) -> Result<(), BackendError> {
        self.activate(snapshot.into_received()?.0)
    }
}
