//! The maximum duration over the last few seconds, as context for a slow request's log line.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

/// Seconds that are remembered.
const SECONDS: usize = 32;

/// Bits of a slot for microseconds; the second stands above them.
const MICROSECOND_BITS: u32 = 40;
const MICROSECONDS_MAX: u64 = (1 << MICROSECOND_BITS) - 1;

/// The longest duration that ended in each of the last few seconds. Recording takes one atomic operation.
#[derive(Debug)]
pub struct RecentMax {
    created: Instant,
    /// By second modulo the number of slots: that second, then microseconds. A later second is a
    /// larger number, so the maximum of both replaces what is outdated.
    slots: [AtomicU64; SECONDS],
}

impl Default for RecentMax {
    fn default() -> Self {
        Self { created: Instant::now(), slots: std::array::from_fn(|_| AtomicU64::new(0)) }
    }
}

impl RecentMax {
    /// Records the duration of an operation that has just ended.
    pub fn note(&self, took: Duration) {
        self.note_at(self.created.elapsed(), took);
    }

    fn note_at(&self, now: Duration, took: Duration) {
        // Seconds start at 1, so that 0 marks an unused slot.
        let second = now.as_secs() + 1;
        let took = u64::try_from(took.as_micros()).unwrap_or(u64::MAX).min(MICROSECONDS_MAX);
        let slot = &self.slots[(second % SECONDS as u64) as usize];
        slot.fetch_max(second << MICROSECOND_BITS | took, Relaxed);
    }

    /// The longest of those that ended within the last `window`, as far back as is remembered.
    pub fn within(&self, window: Duration) -> Duration {
        self.within_at(self.created.elapsed(), window)
    }

    fn within_at(&self, now: Duration, window: Duration) -> Duration {
        let oldest = now.saturating_sub(window).as_secs() + 1;
        let slots = self.slots.iter().map(|slot| slot.load(Relaxed));
        let recent = slots.filter(|slot| *slot >> MICROSECOND_BITS >= oldest);
        Duration::from_micros(recent.map(|slot| slot & MICROSECONDS_MAX).max().unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn maximum_covers_only_the_window() {
        let recent_max = RecentMax::default();
        let ms = Duration::from_millis;
        recent_max.note_at(s(1), ms(900));
        recent_max.note_at(s(3), ms(20));
        recent_max.note_at(s(3), ms(10));
        assert_eq!(recent_max.within_at(s(3), s(1)), ms(20));
        assert_eq!(recent_max.within_at(s(3), s(5)), ms(900));
        assert_eq!(recent_max.within_at(s(5), s(1)), Duration::ZERO);
    }

    #[test]
    fn slot_of_an_expired_second_is_reused() {
        let recent_max = RecentMax::default();
        recent_max.note_at(s(2), s(9));
        let later = s(2 + SECONDS as u64);
        recent_max.note_at(later, s(1));
        assert_eq!(recent_max.within_at(later, s(1000)), s(1));
    }
}
