//! Waiting for a condition, with a deadline: the only way a test waits.

use std::time::{Duration, Instant};

/// The deadline of [`eventually`]: generous, because a loaded 2-core machine elects slowly.
const EVENTUALLY: Duration = Duration::from_secs(30);
/// Interval between two polls of the condition.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Polls until `condition` returns a value. Panics with `what` after 30 s.
pub async fn eventually<T, F>(what: &str, condition: F) -> T
where
    F: AsyncFnMut() -> Option<T>,
{
    eventually_within(EVENTUALLY, what, condition).await
}

/// As [`eventually`], with the deadline as an argument.
pub async fn eventually_within<T, F>(limit: Duration, what: &str, condition: F) -> T
where
    F: AsyncFnMut() -> Option<T>,
{
    eventually_every(POLL_INTERVAL, limit, what, condition).await
}

/// As [`eventually_within`], with this pause between two polls.
pub async fn eventually_every<T, F>(pause: Duration, limit: Duration, what: &str, mut poll: F) -> T
where
    F: AsyncFnMut() -> Option<T>,
{
    let deadline = Instant::now() + limit;
    loop {
        if let Some(value) = poll().await {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out after {limit:?} waiting for: {what}");
        tokio::time::sleep(pause).await;
    }
}

/// As [`eventually`], for synchronous tests.
pub fn eventually_blocking(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + EVENTUALLY;
    while !holds() {
        assert!(Instant::now() < deadline, "timed out after {EVENTUALLY:?} waiting for: {what}");
        std::thread::sleep(POLL_INTERVAL);
    }
}
