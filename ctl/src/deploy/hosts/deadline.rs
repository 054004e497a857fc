//! The bound and the progress messages of a polling loop.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::console::say;

/// The pause between two attempts.
const POLL_PAUSE: Duration = Duration::from_millis(300);

/// How often a long wait says what it waits for.
const REPORT_EVERY: Duration = Duration::from_secs(10);

pub struct Deadline {
    began: Instant,
    reported: Instant,
    time_max: Duration,
}

impl Deadline {
    pub fn after(time_max: Duration) -> Self {
        let now = Instant::now();
        Self { began: now, reported: now, time_max }
    }

    /// Pauses before the next attempt. Returns false at once if the time is up.
    pub async fn pause(&mut self, missing: &str) -> bool {
        if self.began.elapsed() >= self.time_max {
            return false;
        }
        if self.reported.elapsed() >= REPORT_EVERY {
            say(&format!("  waiting for {} s: {missing}", self.began.elapsed().as_secs()));
            self.reported = Instant::now();
        }
        sleep(POLL_PAUSE).await;
        true
    }
}
