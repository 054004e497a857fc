//! The member's memory limit for the row lists of responses in progress.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use api::Error;

/// Bytes of each reservation that are not counted, so that small responses are never refused.
const UNCOUNTED_BYTES: usize = 4 << 10;

/// Records that could be read again from the database use at most this fraction of the budget.
const CACHE_DIVISOR: usize = 4;

/// Shared by all responses of a member. Not replicated state.
pub(crate) struct Budget {
    used_bytes: AtomicUsize,
    bytes_max: usize,
    single_bytes_max: usize,
}

/// One response's share of the [`Budget`], released on drop.
pub(crate) struct Reservation {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Budget {
    pub fn new(bytes_max: usize, single_bytes_max: usize) -> Arc<Self> {
        Arc::new(Self { used_bytes: AtomicUsize::new(0), bytes_max, single_bytes_max })
    }

    /// Starts an empty reservation.
    pub fn reserve(self: &Arc<Self>) -> Reservation {
        Reservation { budget: self.clone(), bytes: 0 }
    }
}

impl Reservation {
    /// The bytes that count against the budget.
    pub fn counted_bytes(&self) -> usize {
        counted(self.bytes)
    }

    /// Reserves memory that the response cannot do without.
    ///
    /// # Errors
    /// `ResourceExhausted` when the budget would be exceeded.
    pub fn grow(&mut self, bytes: usize) -> Result<(), Error> {
        let bytes_max = self.budget.bytes_max;
        let total = self.bytes.saturating_add(bytes);
        let used_max = if total <= self.budget.single_bytes_max {
            bytes_max.max(bytes_max / 2 + counted(total))
        } else {
            bytes_max
        };
        if self.grow_within(bytes, used_max) {
            return Ok(());
        }
        Err(Error::ResourceExhausted(format!(
            "etcdserver: responses in progress exceed this member's memory limit of {} MiB; \
             request fewer keys at a time",
            bytes_max >> 20
        )))
    }

    /// Reserves memory for a record that could also be read again later; false when it is scarce.
    pub fn grow_for_cache(&mut self, bytes: usize) -> bool {
        self.grow_within(bytes, self.budget.bytes_max / CACHE_DIVISOR)
    }

    fn grow_within(&mut self, bytes: usize, used_max: usize) -> bool {
        let total = self.bytes.saturating_add(bytes);
        let more = counted(total) - counted(self.bytes);
        let add = |used: usize| used.checked_add(more).filter(|used| *used <= used_max);
        let fits = more == 0 || self.budget.used_bytes.try_update(Relaxed, Relaxed, add).is_ok();
        if fits {
            self.bytes = total;
        }
        fits
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.used_bytes.fetch_sub(counted(self.bytes), Relaxed);
    }
}

fn counted(bytes: usize) -> usize {
    bytes.saturating_sub(UNCOUNTED_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_response_may_exceed_the_budget_while_the_others_use_little() {
        let budget = Budget::new(10 << 20, 40 << 20);
        let (mut large, mut other) = (budget.reserve(), budget.reserve());
        assert!(other.grow(6 << 20).is_ok() && large.grow(30 << 20).is_err());
        drop(other);
        assert!(large.grow(30 << 20).is_ok());
        assert!(large.grow(11 << 20).is_err());
    }
}
