//! Builds the store from the active database.

use std::sync::atomic::Ordering;

use store::{Loader, Options, Store};

use super::Backend;
use crate::backend::error::BackendError;
use crate::backend::files;
use crate::backend::read::load::{self, Versions};

/// A member reads a database of up to this size whole before it serves, which takes about a second.
const WHOLE_LOAD_BYTES_MAX: u64 = 256 << 20;

impl Backend {
    /// The store as of the last commit, in one scan in order of revision. Called at start-up, while nothing is
    /// enqueued. Blocks.
    ///
    /// # Errors
    /// When the database cannot be read, or a row is damaged or missing.
    pub fn load(&self, options: Options) -> Result<Store, BackendError> {
        self.complete(Store::loader(options), Versions::Whole)
    }

    /// Like [`Self::load`], but skips the values of a large database. Every later read verifies its row, and the
    /// caller must run [`store::SharedStore::read_skipped_values`] to verify the rest.
    ///
    /// # Errors
    /// As [`Self::load`].
    pub fn load_to_serve(&self, options: Options) -> Result<Store, BackendError> {
        let bytes_max = host::limit("whole load bytes", WHOLE_LOAD_BYTES_MAX, 1..=131_072);
        self.load_summaries_above(bytes_max, options)
    }

    pub(crate) fn load_summaries_above(
        &self,
        database_bytes: u64,
        options: Options,
    ) -> Result<Store, BackendError> {
        let damaged = files::damaged_path(self.directory());
        let skips_values = self.size_bytes() > database_bytes && !damaged.exists();
        let versions = if skips_values { Versions::WithoutValues } else { Versions::Whole };
        let store = self.complete(Store::loader(options), versions)?;
        self.0.shared.skips_values.store(skips_values, Ordering::Relaxed);
        files::remove(&damaged).map(|()| store)
    }

    /// Makes the next [`Self::load_to_serve`] read every value. A reader that finds damage does this itself. Blocks.
    pub fn require_whole_load(&self) {
        files::mark_damaged(self.directory());
    }

    /// Adds to `loader` what it lacks, and returns the store.
    pub(crate) fn complete(
        &self,
        mut loader: Loader,
        versions: Versions,
    ) -> Result<Store, BackendError> {
        let generation = self.generation();
        let outcome = load::read_verified(&generation, &mut loader, versions);
        outcome.map_err(|error| self.corruption_report(&generation).pass(error))?;
        Ok(loader.finish())
    }
}
