//! The first rows of a `keys_only` response at an old revision, encoded before the response begins.
//!
//! The length of such a row is known only from its record. Keeping the row saves loading the record again to send it.

use std::collections::VecDeque;

use bytes::Bytes;

use super::output::{Output, RowLengths};
use super::walk::Walk;
use super::{CHUNK_ROWS_MAX, Stop, View};
use crate::state::budget::Reservation;

/// The most bytes of records, with their values, from which one run of rows is encoded.
const RUN_RECORD_BYTES_MAX: usize = 1 << 20;

/// The most that one response keeps, about 200,000 keys. A stalled client must leave the budget to others.
const KEPT_BYTES_MAX: usize = 8 << 20;

/// Runs of whole encoded rows, in order.
#[derive(Default)]
pub(super) struct RowsAhead {
    runs: VecDeque<Bytes>,
    reservation: Option<Reservation>,
}

impl RowsAhead {
    /// Takes rows from `walk` for as long as the budget for responses has memory to spare.
    pub fn encode<V: View>(view: &V, walk: &mut Walk) -> Result<Self, Stop> {
        let mut reservation = view.with(|store| store.response_budget.reserve());
        let mut runs = VecDeque::new();
        while walk.rows_left() > 0 && reservation.counted_bytes() < KEPT_BYTES_MAX {
            let (mut after, mut output) = (walk.clone(), Output::new(RUN_RECORD_BYTES_MAX));
            after.fill_through(view, CHUNK_ROWS_MAX, &mut output)?;
            if !reservation.grow_for_cache(output.len()) {
                break;
            }
            if output.len() > 0 {
                // The copy has no spare capacity.
                runs.push_back(Bytes::copy_from_slice(&output.into_bytes()));
            }
            *walk = after;
        }
        Ok(Self { runs, reservation: Some(reservation) })
    }

    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// The lengths of the runs, each of which is sent whole.
    pub fn lengths(&self) -> RowLengths {
        self.runs.iter().map(|run| run.len() as u64).collect()
    }

    pub fn reserved_bytes(&self) -> usize {
        self.reservation.as_ref().map_or(0, Reservation::counted_bytes)
    }

    /// Appends runs until `output` has `bytes_max` bytes, and at least one. Returns whether other rows may follow them.
    pub fn fill(&mut self, bytes_max: usize, output: &mut Output) -> bool {
        while let Some(run) = self.runs.pop_front() {
            output.raw(&run);
            if output.len() >= bytes_max {
                return false;
            }
        }
        true
    }
}
