//! The row source of a range response that is sent incrementally.

use api::etcdserverpb::RangeRequest;

use super::output::{Output, RowLengths};
use super::sorted::Sorted;
use super::walk::Walk;
use super::{CHUNK_ROWS_MAX, Stop, View, is_custom};

/// Where the next rows come from.
pub(super) enum Rows {
    /// Read from the index on demand.
    Index(Walk),
    /// Not yet collected and sorted, which requires visiting every row.
    Unsorted(Walk, Box<RangeRequest>),
    /// Already collected and sorted.
    Sorted(Sorted),
}

impl Rows {
    pub fn new(walk: Walk, request: &RangeRequest) -> Self {
        if is_custom(request) {
            Self::Unsorted(walk, Box::new(request.clone()))
        } else {
            Self::Index(walk)
        }
    }

    /// Collects and sorts the rows, if the request needs that and it has not been done yet.
    pub fn prepare<V: View>(&mut self, view: &V) -> Result<(), Stop> {
        if let Self::Unsorted(walk, request) = self {
            let mut sorted = Sorted::gather(view, request, walk.main())?;
            sorted.shrink(view)?;
            *self = Self::Sorted(sorted);
        }
        Ok(())
    }

    /// Whether the limit cuts keys off; for rows that are prepared.
    pub fn more(&self) -> bool {
        match self {
            Self::Index(walk) | Self::Unsorted(walk, _) => walk.more(),
            Self::Sorted(sorted) => sorted.more(),
        }
    }

    /// Rows still to come; for rows that are prepared.
    pub fn left(&self) -> u64 {
        match self {
            Self::Index(walk) | Self::Unsorted(walk, _) => walk.rows_left(),
            Self::Sorted(sorted) => sorted.rows_left(),
        }
    }

    /// Encoded length of the remaining rows in the response. Call [`Self::prepare`] first.
    pub fn encoded_len<V: View>(&self, view: &V) -> Result<RowLengths, Stop> {
        match self {
            Self::Index(walk) | Self::Unsorted(walk, _) => walk.encoded_len(view),
            Self::Sorted(sorted) => Ok(sorted.encoded_len()),
        }
    }

    /// Appends up to `rows_max` rows while `output` has capacity, releasing the store's lock between batches.
    pub fn fill<V: View>(
        &mut self,
        view: &V,
        rows_max: u64,
        output: &mut Output,
    ) -> Result<(), Stop> {
        self.prepare(view)?;
        let end = self.left().saturating_sub(rows_max);
        while self.left() > end && !output.is_full() {
            let rows_max = (self.left() - end).min(CHUNK_ROWS_MAX as u64) as usize;
            match self {
                Self::Index(walk) | Self::Unsorted(walk, _) => {
                    walk.fill_through(view, rows_max, output)?;
                }
                Self::Sorted(sorted) => sorted.fill(view, rows_max, output)?,
            }
        }
        Ok(())
    }
}
