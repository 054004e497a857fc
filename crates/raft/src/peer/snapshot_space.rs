//! Rejects snapshots for a while after one has filled the disk.
//!
//! The leader retries at once. Each attempt would fill the disk again, and postpone the leader's compaction. The first
//! attempt is always made, because the announced size includes compacted rows, which are not sent.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// How long snapshots that seem too large are rejected.
pub(crate) const RETRY_AFTER: Duration = Duration::from_secs(10 * 60);

/// The last snapshot that did not fit.
#[derive(Default)]
pub(crate) struct SnapshotSpace {
    /// When a snapshot is tried again although it seems too large.
    retry_at: Mutex<Option<Instant>>,
    /// The applied index at the last rejection, while that rejection is reported.
    pub(crate) stuck_at: Mutex<Option<Option<u64>>>,
}

impl SnapshotSpace {
    /// Records that the disk was full. Returns `false` if a shortage is already known.
    pub(crate) fn ran_out(&self, now: Instant) -> bool {
        let mut retry_at = self.retry_at.lock();
        let known = retry_at.filter(|retry_at| now < *retry_at);
        *retry_at = Some(known.unwrap_or(now + RETRY_AFTER));
        known.is_none()
    }

    /// Whether to receive a snapshot of about `announced_bytes`.
    pub(crate) fn admits(&self, announced_bytes: u64, free_bytes: u64, now: Instant) -> bool {
        free_bytes > announced_bytes || self.retry_at.lock().is_none_or(|retry_at| now >= retry_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_are_rejected_after_a_shortage_until_they_fit_or_time_passes() {
        let (space, now) = (SnapshotSpace::default(), Instant::now());
        assert!(space.admits(100, 30, now), "the first attempt");
        assert!(space.ran_out(now));
        assert!(!space.admits(100, 30, now));
        assert!(space.admits(100, 101, now), "space was freed");
        assert!(space.admits(20, 30, now), "the database has shrunk");

        assert!(!space.ran_out(now + RETRY_AFTER / 2));
        assert!(space.admits(100, 30, now + RETRY_AFTER));
        assert!(space.ran_out(now + RETRY_AFTER));
        assert!(!space.admits(100, 30, now + RETRY_AFTER));
    }
}
