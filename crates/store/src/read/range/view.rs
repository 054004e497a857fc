//! How a range read accesses the store: under a lock that is already held, or by locking once per batch.

use std::cell::RefCell;

use api::Error;

use super::Stop;
use crate::model::history::History;
use crate::model::ids::Revision;
use crate::model::record::Record;
use crate::state::pins::Pin;
use crate::state::shared::SharedStore;
use crate::state::store::Store;

/// Access to the store for one range read, which may release the lock between batches.
pub(crate) trait View {
    /// Calls `look` with the store locked for reading.
    fn with<T>(&self, look: impl FnOnce(&Store) -> T) -> T;

    /// Protects the rows visible at `main` from removal until the view is dropped. Call inside [`Self::with`].
    fn pin(&self, main: i64) -> Result<(), Stop>;

    /// Fails if the pin has been invalidated. Call inside [`Self::with`].
    fn check(&self) -> Result<(), Stop>;

    /// Loads a row that is not in memory. Never called inside a [`Self::with`] that takes the lock.
    fn load(&self, revision: Revision) -> Result<Record, Stop>;

    /// The size limits of a response read through this view.
    fn bounds(&self) -> QuickReadLimits;
}

/// Size limits of a quick read, which completes under a single lock acquisition.
#[derive(Clone, Copy, Debug)]
pub struct QuickReadLimits {
    /// Maximum number of rows.
    pub rows_max: usize,
    /// Maximum response size in bytes. A single row may exceed it.
    pub bytes_max: usize,
}

impl QuickReadLimits {
    pub(crate) const UNLIMITED: Self = Self { rows_max: usize::MAX, bytes_max: usize::MAX };
}

/// A view for callers that hold the lock throughout. Without `history`, a read that needs the database stops with
/// `NotQuick`.
pub(crate) struct Direct<'a> {
    store: &'a Store,
    history: Option<&'a dyn History>,
    bounds: QuickReadLimits,
}

impl<'a> Direct<'a> {
    pub fn new(
        store: &'a Store,
        history: Option<&'a dyn History>,
        bounds: QuickReadLimits,
    ) -> Self {
        Self { store, history, bounds }
    }
}

impl View for Direct<'_> {
    fn with<T>(&self, look: impl FnOnce(&Store) -> T) -> T {
        look(self.store)
    }

    fn pin(&self, _main: i64) -> Result<(), Stop> {
        Ok(())
    }

    fn check(&self) -> Result<(), Stop> {
        Ok(())
    }

    fn load(&self, revision: Revision) -> Result<Record, Stop> {
        let history = self.history.ok_or(Stop::NotQuick)?;
        Ok(history.load(revision)?)
    }

    fn bounds(&self) -> QuickReadLimits {
        self.bounds
    }
}

/// A view that locks the store once per batch and pins its revision in between.
pub(crate) struct Shared<'a> {
    shared: &'a SharedStore,
    pin: RefCell<Option<Pin>>,
}

impl<'a> Shared<'a> {
    pub fn new(shared: &'a SharedStore, pin: Option<Pin>) -> Self {
        Self { shared, pin: RefCell::new(pin) }
    }

    /// Fails unless the scans of the history so far have seen all pinned rows. A scan cannot tell by itself.
    pub fn check_scans(&self) -> Result<(), Stop> {
        if self.shared.is_replacing() {
            return Err(Error::Compacted.into());
        }
        self.with(|_| self.check())
    }

    /// Takes the pin out, for a range that goes on later.
    pub fn into_pin(self) -> Option<Pin> {
        self.pin.into_inner()
    }
}

impl View for Shared<'_> {
    fn with<T>(&self, look: impl FnOnce(&Store) -> T) -> T {
        self.shared.read(look)
    }

    fn pin(&self, main: i64) -> Result<(), Stop> {
        let mut pin = self.pin.borrow_mut();
        if pin.is_none() {
            *pin = Some(self.shared.pins().pin(main).ok_or(Error::TooManyRequests)?);
        }
        Ok(())
    }

    fn check(&self) -> Result<(), Stop> {
        match &*self.pin.borrow() {
            Some(pin) if !pin.holds() => Err(Error::Compacted.into()),
            _ => Ok(()),
        }
    }

    fn load(&self, revision: Revision) -> Result<Record, Stop> {
        let loaded = self.shared.history().load(revision);
        loaded.map_err(|error| {
            Stop::Failed(self.shared.read_error(error, self.pin.borrow().as_ref()))
        })
    }

    fn bounds(&self) -> QuickReadLimits {
        QuickReadLimits::UNLIMITED
    }
}
