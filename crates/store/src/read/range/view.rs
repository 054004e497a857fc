//! How a range read accesses the store: under a lock that is already held, or by locking once per batch.

use std::cell::{Cell, RefCell};

use api::Error;

use super::Stop;
use crate::model::history::{History, HistoryError};
use crate::model::ids::Revision;
use crate::model::record::Record;
use crate::state::pins::Pin;
use crate::state::shared::SharedStore;
use crate::state::store::Store;

/// The most bytes of records that are loaded together, unless one record is longer.
const LOADED_BYTES_MAX: usize = 1 << 20;

/// What a quick read may load from the history, in bytes. Each row counts as at least `ROW_COST_BYTES`, for its block.
const QUICK_LOADED_BYTES_MAX: usize = 128 << 10;
const ROW_COST_BYTES: usize = 8 << 10;

/// A row whose record is not in memory.
#[derive(Clone, Copy)]
pub(crate) struct ColdRow {
    pub revision: Revision,
    pub record_bytes: u32,
}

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

    /// As [`Self::load`], for several rows.
    fn load_many(&self, rows: &[ColdRow]) -> Result<Vec<Record>, Stop>;

    /// The size limits of a response read through this view.
    fn bounds(&self) -> QuickReadLimits;

    /// Loads any number of rows in batches, and visits each record with its position in `rows`, in order.
    fn load_each(
        &self,
        rows: &[ColdRow],
        mut visit: impl FnMut(usize, &Record),
    ) -> Result<(), Stop> {
        let (mut first, mut bytes) = (0, 0);
        for (last, row) in rows.iter().enumerate() {
            bytes += row.record_bytes as usize;
            let next = rows.get(last + 1);
            if next.is_none_or(|next| bytes + next.record_bytes as usize > LOADED_BYTES_MAX) {
                for (position, record) in (first..).zip(self.load_many(&rows[first..=last])?) {
                    visit(position, &record);
                }
                (first, bytes) = (last + 1, 0);
            }
        }
        Ok(())
    }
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

/// A view for callers that hold the lock throughout.
pub(crate) struct Direct<'a> {
    store: &'a Store,
    history: &'a dyn History,
    bounds: QuickReadLimits,
    /// What a quick read may still load; `None` for a read that may wait for the disk.
    quick_bytes_left: Option<Cell<usize>>,
}

impl<'a> Direct<'a> {
    /// A view without limits, which waits for the disk.
    pub fn new(store: &'a Store, history: &'a dyn History) -> Self {
        Self { store, history, bounds: QuickReadLimits::UNLIMITED, quick_bytes_left: None }
    }

    /// A view that stops with `NotQuick` instead of waiting for the disk, or loading more than a few rows.
    pub fn quick(store: &'a Store, history: &'a dyn History, bounds: QuickReadLimits) -> Self {
        Self { store, history, bounds, quick_bytes_left: Some(Cell::new(QUICK_LOADED_BYTES_MAX)) }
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
        if self.quick_bytes_left.is_some() {
            return Err(Stop::NotQuick);
        }
        Ok(self.history.load(revision)?)
    }

    fn load_many(&self, rows: &[ColdRow]) -> Result<Vec<Record>, Stop> {
        let Some(bytes_left) = &self.quick_bytes_left else {
            return Ok(self.history.load_many(&revisions(rows))?);
        };
        let bytes = rows.iter().map(|row| ROW_COST_BYTES.max(row.record_bytes as usize)).sum();
        bytes_left.set(bytes_left.get().checked_sub(bytes).ok_or(Stop::NotQuick)?);
        let load = |row: &ColdRow| self.history.load_without_waiting(row.revision);
        rows.iter().map(|row| load(row).ok_or(Stop::NotQuick)).collect()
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

    fn failed(&self, error: HistoryError) -> Stop {
        Stop::Failed(self.shared.read_error(error, self.pin.borrow().as_ref()))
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
        self.shared.history().load(revision).map_err(|error| self.failed(error))
    }

    fn load_many(&self, rows: &[ColdRow]) -> Result<Vec<Record>, Stop> {
        self.shared.history().load_many(&revisions(rows)).map_err(|error| self.failed(error))
    }

    fn bounds(&self) -> QuickReadLimits {
        QuickReadLimits::UNLIMITED
    }
}

fn revisions(rows: &[ColdRow]) -> Vec<Revision> {
    rows.iter().map(|row| row.revision).collect()
}
