//! Which rows each long reader still needs, and how long deletions have waited for the readers.

use std::collections::BTreeMap;
use std::time::Duration;

use host::Instant;
use store::Revision;

/// Sorts before every revision.
pub(super) const BEFORE_ALL: Revision = Revision { main: i64::MIN, sub: 0 };
/// Sorts after every revision.
pub(super) const AFTER_ALL: Revision = Revision { main: i64::MAX, sub: i64::MAX };

/// Once readers have kept deletions waiting for this long in total, further readers get no hold until all deletions
/// are queued. Otherwise overlapping readers could starve compaction.
pub(super) const POSTPONED_MAX: Duration = Duration::from_secs(30 * 60);

/// Readers and deletions.
#[derive(Default)]
pub(crate) struct Holds {
    /// By the number of its hold: the last revision that a reader no longer needs.
    pub(super) readers: BTreeMap<u64, Revision>,
    holds_taken: u64,
    pub(super) removers: usize,
    /// Since when deletions have been waiting for a reader, and how long they have waited before that.
    postponed_since: Option<Instant>,
    postponed_before: Duration,
}

impl Holds {
    pub fn add_reader(&mut self, now: Instant) -> Option<u64> {
        let waiting = self.postponed_since.map(|since| now - since).unwrap_or_default();
        if self.postponed_before + waiting >= POSTPONED_MAX {
            return None;
        }
        self.holds_taken += 1;
        self.readers.insert(self.holds_taken, BEFORE_ALL);
        Some(self.holds_taken)
    }

    /// The last revision that may be deleted; `None` if a reader still needs `oldest`.
    pub fn add_remover(&mut self, oldest: Revision, now: Instant) -> Option<Revision> {
        let through = self.readers.values().copied().min().unwrap_or(AFTER_ALL);
        if through < oldest {
            self.postponed_since.get_or_insert(now);
            return None;
        }
        self.postponed_before +=
            self.postponed_since.take().map(|since| now - since).unwrap_or_default();
        self.removers += 1;
        Some(through)
    }

    pub fn forget_waiting(&mut self) {
        (self.postponed_since, self.postponed_before) = (None, Duration::ZERO);
    }
}
