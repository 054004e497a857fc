//! Bounds the CPU time that a caller at its limit can cause by having its watches or leases recounted.

use std::time::Duration;

use host::Instant;

/// A recount of up to this many streams or leases may be repeated at once.
const CHEAP_ITEMS_MAX: usize = 256;

/// The pause after a larger recount. During the pause, a freed watch or lease still counts.
const PAUSE_US_PER_ITEM: u64 = 5;

/// The earliest time for the next recount.
#[derive(Default)]
pub(super) struct RecountTimer(Option<Instant>);

impl RecountTimer {
    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.0.is_none_or(|due| now >= due)
    }

    pub(super) fn counted(&mut self, items: usize, now: Instant) {
        let pause = Duration::from_micros(PAUSE_US_PER_ITEM * items as u64);
        self.0 = if items > CHEAP_ITEMS_MAX { Some(now + pause) } else { None };
    }
}
