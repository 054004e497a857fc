//! References to the rows that one operation returns.

use api::Error;

use crate::model::ids::Revision;
use crate::model::record::Record;
use crate::state::budget::Reservation;

/// A row of a deferred response.
pub(super) enum RowRef {
    /// Shared with the store, and counted at its full size because it may outlive the store's copy.
    Cached(Record),
    /// To be read from the history; with the length of the record in bytes.
    Stored(Revision, u32),
}

/// The rows of one operation, in response order.
pub(crate) struct RowList<'a> {
    pub(super) rows: Vec<RowRef>,
    reservation: &'a mut Reservation,
}

impl<'a> RowList<'a> {
    pub(super) fn new(reservation: &'a mut Reservation) -> Self {
        Self { rows: Vec::new(), reservation }
    }

    /// Reserves memory for all rows. Called once, before the first [`Self::push`].
    ///
    /// # Errors
    /// As [`Reservation::grow`].
    pub fn reserve(&mut self, rows: usize) -> Result<(), Error> {
        self.reservation.grow(rows.saturating_mul(size_of::<RowRef>()))?;
        self.rows.reserve_exact(rows);
        Ok(())
    }

    /// Appends a row; `record` is present when the row is in memory.
    pub fn push(&mut self, revision: Revision, record_bytes: u32, record: Option<Record>) {
        let cached = record.filter(|record| self.reservation.grow_for_cache(record.memory_bytes()));
        self.rows.push(cached.map_or(RowRef::Stored(revision, record_bytes), RowRef::Cached));
    }
}
