//! Rejects snapshots for a while after one has filled the disk.
//!
//! The leader retries at once. Each attempt would fill the disk again, and postpone the leader's compaction. The first
//! attempt is always made, because the announced size includes free pages, which are not sent.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long snapshots that seem too large are rejected.
pub(crate) const RETRY_AFTER: Duration = Duration::from_secs(10 * 60);

/// The last snapshot that did not fit.
#[derive(Default)]
pub(crate) struct SnapshotSpace {
    last: Mutex<Option<Shortage>>,
    /// The applied index at the last rejection, while that rejection is reported.
    pub(crate) stuck_at: Mutex<Option<Option<u64>>>,
}

#[derive(Clone, Copy)]
struct Shortage {
    retry_at: Instant,
    bytes_received: u64,
}

impl SnapshotSpace {
    /// Records that the disk was full after `bytes_received`. Returns `false` if a shortage is already known.
    pub(crate) fn ran_out(&self, bytes_received: u64, now: Instant) -> bool {
        let mut last = self.last.lock();
        let known = last.map(|last| last.retry_at).filter(|retry_at| now < *retry_at);
        *last = Some(Shortage { retry_at: known.unwrap_or(now + RETRY_AFTER), bytes_received });
        known.is_none()
    }

    /// Whether to receive a snapshot. Earlier releases announce no size, so twice what did not fit is assumed.
    pub(crate) fn admits(&self, announced: Option<u64>, free_bytes: u64, now: Instant) -> bool {
        self.last.lock().is_none_or(|Shortage { retry_at, bytes_received }| {
            now >= retry_at || free_bytes > announced.unwrap_or(2 * bytes_received)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_are_rejected_after_a_shortage_until_they_fit_or_time_passes() {
        let (space, now) = (SnapshotSpace::default(), Instant::now());
        assert!(space.admits(Some(100), 30, now), "the first attempt");
        assert!(space.ran_out(30, now));
        assert!(!space.admits(Some(100), 30, now));
        assert!(space.admits(Some(100), 101, now), "space was freed");
        assert!(space.admits(Some(20), 30, now), "the database has shrunk");
        assert_eq!([60, 61].map(|free| space.admits(None, free, now)), [false, true]);

        assert!(!space.ran_out(30, now + RETRY_AFTER / 2));
        assert!(space.admits(Some(100), 30, now + RETRY_AFTER));
        assert!(space.ran_out(30, now + RETRY_AFTER));
        assert!(!space.admits(Some(100), 30, now + RETRY_AFTER));
    }
}
