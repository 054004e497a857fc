//! Rate limiting for log lines that a busy or unhealthy member would write by the thousand.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use tokio::time::Instant;

/// Lines of one kind in a second.
const LINES_PER_SECOND_MAX: u64 = 10;

/// Bits for the lines of the current second; the second stands above them.
const COUNT_BITS: u32 = 32;
const COUNT_MASK: u64 = (1 << COUNT_BITS) - 1;

/// Admits so many lines a second and counts those it does not.
#[derive(Debug)]
pub struct Limiter {
    created: Instant,
    /// The current second, and the number of lines attempted in it.
    current: AtomicU64,
    suppressed: AtomicU64,
}

impl Default for Limiter {
    fn default() -> Self {
        Self { created: Instant::now(), current: AtomicU64::new(0), suppressed: AtomicU64::new(0) }
    }
}

impl Limiter {
    /// Returns `None` if the line must be suppressed, or else how many were suppressed since the last one.
    pub fn admit(&self) -> Option<u64> {
        self.admit_at(self.created.elapsed().as_secs())
    }

    fn admit_at(&self, second: u64) -> Option<u64> {
        // Two threads may both reset the count for a new second, which only lets a few extra lines through.
        let current = self.current.load(Relaxed);
        if current >> COUNT_BITS != second {
            self.current.store(second << COUNT_BITS, Relaxed);
        }
        let lines = self.current.fetch_add(1, Relaxed) & COUNT_MASK;
        if lines < LINES_PER_SECOND_MAX {
            return Some(self.suppressed.swap(0, Relaxed));
        }
        self.suppressed.fetch_add(1, Relaxed);
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_over_the_rate_limit_are_counted_and_reported_in_the_next_second() {
        let limiter = Limiter::default();
        let admitted = (0..100).filter_map(|_| limiter.admit_at(5)).count() as u64;
        assert_eq!(admitted, LINES_PER_SECOND_MAX);
        assert_eq!(limiter.admit_at(6), Some(100 - LINES_PER_SECOND_MAX));
        assert_eq!(limiter.admit_at(6), Some(0));
    }
}
