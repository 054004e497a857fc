//! Grants no lease after a restore in place, until the leases that the restore has ended would have expired.
//!
//! Their holders still count on them. A client with a new lease could otherwise take a lock that another client
//! believes it holds.

use std::time::Duration;

use host::task::blocking;
use parking_lot::Mutex;
use storage::{BootRecord, DataDir};
use tokio::time::Instant;

/// The longest pause from a member's start on, whatever the wall clock and the record say.
const PAUSE_S_MAX: u64 = 60;

/// The end of the pause, on the monotonic clock. [`BootRecord::LeasePause`] carries it across a restart.
#[derive(Debug, Default)]
pub struct LeasePause(Mutex<Option<Instant>>);

impl LeasePause {
    /// Resumes the pause that `directory` records. An unreadable record counts as the longest pause.
    pub fn load(directory: &DataDir) -> Self {
        let pause = Self::default();
        let Some(record) = blocking(|| directory.boot_record(BootRecord::LeasePause)).transpose()
        else {
            return pause;
        };
        let until_s = record.ok().and_then(|line| line.parse::<u64>().ok()).unwrap_or(u64::MAX);
        // The recorded second is rounded down.
        pause.begin(until_s.saturating_add(1).saturating_sub(host::unix_time_s()));
        pause
    }

    /// Takes over the pause of another member, which has `left_s` to go, unless this member has one.
    pub fn adopt(&self, directory: &DataDir, left_s: u64) {
        if left_s == 0 || self.end().is_some() {
            return;
        }
        self.begin(left_s);
        let until_s = (host::unix_time_s() + self.left_s()).to_string();
        if let Err(error) =
            blocking(|| directory.set_boot_record(BootRecord::LeasePause, Some(&until_s)))
        {
            tracing::warn!(%error, "cannot record the pause of lease grants");
        }
    }

    /// The seconds until leases are granted again, rounded up.
    pub fn left_s(&self) -> u64 {
        let left = self.end().map_or(Duration::ZERO, |end| end.duration_since(Instant::now()));
        left.as_secs() + u64::from(left.subsec_nanos() > 0)
    }

    /// Returns once leases may be granted.
    pub async fn wait(&self) {
        if let Some(end) = self.end().filter(|end| *end > Instant::now()) {
            tokio::time::sleep_until(end).await;
        }
    }

    /// Removes the record once the pause is over, so that a clock that is set back cannot bring the pause back.
    pub async fn finish(&self, directory: &DataDir) {
        if self.end().is_none() {
            return;
        }
        self.wait().await;
        if let Err(error) = blocking(|| directory.set_boot_record(BootRecord::LeasePause, None)) {
            tracing::warn!(%error, "cannot remove the record of the pause of lease grants");
        }
    }

    fn begin(&self, left_s: u64) {
        let left_s = left_s.min(PAUSE_S_MAX);
        if left_s > 0 {
            tracing::info!(
                left_s,
                "lease grants wait until the leases from before the restore would have expired"
            );
        }
        *self.0.lock() = Some(Instant::now() + Duration::from_secs(left_s));
    }

    fn end(&self) -> Option<Instant> {
        *self.0.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn pause_survives_a_restart_and_is_bounded_whatever_the_record_says() {
        let place = tempfile::tempdir().unwrap();
        let directory = DataDir::open(place.path()).unwrap();
        let record = |line| directory.set_boot_record(BootRecord::LeasePause, Some(line)).unwrap();
        let pause = LeasePause::load(&directory);
        assert_eq!(pause.left_s(), 0);
        pause.adopt(&directory, 40);
        assert!((20..=41).contains(&LeasePause::load(&directory).left_s()));

        for line in ["99999999999", "no number"] {
            record(line);
            assert!((40..=PAUSE_S_MAX).contains(&LeasePause::load(&directory).left_s()));
        }
        record("1");
        LeasePause::load(&directory).finish(&directory).await;
        assert_eq!(directory.boot_record(BootRecord::LeasePause).unwrap(), None);
    }
}
