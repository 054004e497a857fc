//! Whether a client makes its calls back to back: it then loses all the time that one of them is held.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// From an answer to the next call of such a client: a round trip within a site.
const GAP_MAX: Duration = Duration::from_millis(1);

/// So many such gaps in a row are no coincidence.
const STREAK_MIN: u8 = 3;

tokio::task_local! {
    pub(crate) static IS_BACK_TO_BACK: bool;
}

/// Whether the call that is being answered is one of such a client; false outside of a call.
pub fn is_back_to_back() -> bool {
    IS_BACK_TO_BACK.try_with(|it| *it).unwrap_or(false)
}

/// Follows the calls of one connection.
#[derive(Debug, Default)]
pub(crate) struct Cadence(Mutex<Last>);

/// What has happened last, with the number of short gaps before it.
#[derive(Clone, Copy, Debug, Default)]
enum Last {
    /// Nothing, or calls that overlapped have been answered.
    #[default]
    Unknown,
    OneCall(u8),
    ManyCalls,
    OneAnswer(u8, Instant),
}

impl Cadence {
    /// A call has come; returns whether calls and answers have been taking turns without pauses.
    pub fn called(&self, now: impl FnOnce() -> Instant) -> bool {
        let mut last = self.0.lock();
        *last = match *last {
            Last::OneAnswer(streak, then) if now() < then + GAP_MAX => {
                Last::OneCall(streak.saturating_add(1))
            }
            Last::Unknown | Last::OneAnswer(..) => Last::OneCall(0),
            Last::OneCall(_) | Last::ManyCalls => Last::ManyCalls,
        };
        matches!(*last, Last::OneCall(STREAK_MIN..))
    }

    /// An answer, or the beginning of a stream, is ready.
    pub fn answered(&self, now: impl FnOnce() -> Instant) {
        let mut last = self.0.lock();
        *last = match *last {
            Last::OneCall(streak) => Last::OneAnswer(streak, now()),
            _ => Last::Unknown,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of a call after these calls, answers and pauses.
    fn after(events: &str) -> bool {
        let (cadence, mut now) = (Cadence::default(), Instant::now());
        for event in events.chars() {
            match event {
                'c' => drop(cadence.called(|| now)),
                'a' => cadence.answered(|| now),
                _ => now += GAP_MAX,
            }
        }
        cadence.called(|| now)
    }

    #[test]
    fn only_a_row_of_single_calls_without_pauses_is_back_to_back() {
        assert_eq!(["cacaca", "c.ac.ac.a", &"ca".repeat(256)].map(after), [true; 3]);
        assert_eq!(["", "caca", "cacaca.", "cacacac", "cacaccaa"].map(after), [false; 5]);
    }

    #[test]
    fn a_call_that_was_cancelled_is_forgotten() {
        assert!(after("c.cacacaca"));
    }
}
