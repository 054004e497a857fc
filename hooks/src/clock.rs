//! Polling with a timeout.

use std::thread;
use std::time::{Duration, Instant};

/// Calls `condition` every `poll` until it returns `Some`, for at most `time_max`. Calls it at least once.
pub fn wait_for<T>(
    time_max: Duration,
    poll: Duration,
    mut condition: impl FnMut() -> Option<T>,
) -> Option<T> {
    let deadline = Instant::now() + time_max;
    loop {
        if let Some(found) = condition() {
            return Some(found);
        }
        if Instant::now() >= deadline {
            return None;
        }
        thread::sleep(poll.min(time_max));
    }
}
