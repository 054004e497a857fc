//! Keeps an old acknowledgement from confirming leadership at a later time.
//!
//! openraft matches a response to its requests by the last log ID, and takes the time of the newest match as the time
//! at which the follower accepted this leader. An append without entries has the log ID of the append before it. So a
//! leader that resumes after a pause, sends such an append and then reads a response from before the pause would believe
//! that it still leads. That response is withheld: the next one acknowledges the same entries, or reveals the new term.

use std::collections::VecDeque;
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use tokio::time::Instant;

/// The appends of one stream that have no response yet, oldest first. Bounded by the appends in flight.
pub(super) struct UnansweredAppends {
    /// By how much a response may be credited too late. Far below the time for which a follower keeps its promise.
    error_max: Duration,
    appends: Mutex<VecDeque<Append>>,
}

struct Append {
    has_entries: bool,
    at: Instant,
    /// The monotonic clock stands still while a machine is suspended.
    wall_clock: SystemTime,
}

impl UnansweredAppends {
    pub(super) fn new(error_max: Duration) -> Self {
        Self { error_max, appends: Mutex::default() }
    }

    /// Must be called as soon as openraft has handed the append over, without an await in between.
    pub(super) fn push(&self, has_entries: bool) {
        let append = Append { has_entries, at: Instant::now(), wall_clock: host::wall_clock() };
        self.appends.lock().push_back(append);
    }

    /// Removes the oldest append. Returns whether openraft would credit its response to a much later one.
    pub(super) fn pop_is_stale(&self) -> bool {
        let mut appends = self.appends.lock();
        let Some(answered) = appends.pop_front() else { return false };
        appends.iter().take_while(|later| !later.has_entries).any(|later| {
            let by_wall_clock = later.wall_clock.duration_since(answered.wall_clock);
            (later.at - answered.at).max(by_wall_clock.unwrap_or_default()) > self.error_max
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_much_later_append_without_entries_makes_a_response_stale() {
        let error_max = Duration::from_secs(100);
        for (gap, has_entries, is_stale) in [
            (error_max / 2, false, false),
            (2 * error_max, true, false),
            (2 * error_max, false, true),
        ] {
            let appends = UnansweredAppends::new(error_max);
            appends.push(true);
            tokio::time::advance(gap).await;
            appends.push(has_entries);
            assert_eq!(appends.pop_is_stale(), is_stale, "{gap:?}, {has_entries}");
            assert!(!appends.pop_is_stale(), "the last response is always passed on");
        }
    }
}
