//! Detects clients that issue calls back to back. Any delay to one call directly reduces such a client's throughput.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Maximum gap between a response and the next call of a back-to-back client: one round trip within a data center.
const GAP_MAX: Duration = Duration::from_millis(1);

/// Consecutive short gaps required to classify a client as back to back.
const STREAK_MIN: u8 = 3;

tokio::task_local! {
    pub(crate) static IS_BACK_TO_BACK: bool;
}

/// Whether the current call comes from a back-to-back client; false outside a call.
pub fn is_back_to_back() -> bool {
    IS_BACK_TO_BACK.try_with(|it| *it).unwrap_or(false)
}

/// Follows the calls of one connection.
#[derive(Debug, Default)]
pub(crate) struct Cadence(Mutex<LastEvent>);

/// The last event on the connection, with the number of consecutive short gaps before it.
#[derive(Clone, Copy, Debug, Default)]
enum LastEvent {
    /// No call yet, or the last response was to overlapping calls.
    #[default]
    Unknown,
    OneCall(u8),
    ManyCalls,
    OneAnswer(u8, Instant),
}

impl Cadence {
    /// Records a call. Returns whether calls and responses have been alternating without pauses.
    pub fn called(&self, now: impl FnOnce() -> Instant) -> bool {
        let mut last = self.0.lock();
        *last = match *last {
            LastEvent::OneAnswer(streak, then) if now() < then + GAP_MAX => {
                LastEvent::OneCall(streak.saturating_add(1))
            }
            LastEvent::Unknown | LastEvent::OneAnswer(..) => LastEvent::OneCall(0),
            LastEvent::OneCall(_) | LastEvent::ManyCalls => LastEvent::ManyCalls,
        };
        matches!(*last, LastEvent::OneCall(STREAK_MIN..))
    }

    /// Records that a response, or the start of a stream, is ready.
    pub fn answered(&self, now: impl FnOnce() -> Instant) {
        let mut last = self.0.lock();
        *last = match *last {
            LastEvent::OneCall(streak) => LastEvent::OneAnswer(streak, now()),
            _ => LastEvent::Unknown,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a call counts as back to back after this sequence of calls, responses and pauses.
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
    fn only_consecutive_single_calls_without_pauses_are_back_to_back() {
        assert_eq!(["cacaca", "c.ac.ac.a", &"ca".repeat(256)].map(after), [true; 3]);
        assert_eq!(["", "caca", "cacaca.", "cacacac", "cacaccaa"].map(after), [false; 5]);
    }

    #[test]
    fn a_call_that_was_cancelled_is_forgotten() {
        assert!(after("c.cacacaca"));
    }
}
