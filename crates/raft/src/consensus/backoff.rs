//! The pauses after a leadership transfer, during which some causes move no leadership.
//!
//! A pause must outlast the leader that began it, so every member passes it on in its echo responses.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::model::placement::BackoffLeft;

/// Until when leadership stays where it is; see [`BackoffLeft`].
pub(crate) struct Backoff {
    pub(super) automatic: Pause,
    pub(crate) operator: Pause,
    pub(super) links: Pause,
}

/// A period of a fixed length that may begin again at any time.
pub(crate) struct Pause {
    length: Duration,
    until: Mutex<Instant>,
}

impl Backoff {
    /// No pause has begun. Those against priorities last `length`.
    pub(crate) fn new(length: Duration, links_length: Duration) -> Self {
        let pause = |length| Pause { length, until: Mutex::new(Instant::now()) };
        Self { automatic: pause(length), operator: pause(length), links: pause(links_length) }
    }

    pub(crate) fn left(&self) -> BackoffLeft {
        BackoffLeft {
            automatic_ms: self.automatic.left_ms(),
            operator_ms: self.operator.left_ms(),
            links_ms: self.links.left_ms(),
        }
    }

    /// Adopts a peer's pauses. They count from the request, because two members that counted from each other's responses
    /// would extend them for ever.
    pub(crate) fn learn(&self, asked_at: Instant, left: BackoffLeft) {
        self.automatic.extend(asked_at, left.automatic_ms);
        self.operator.extend(asked_at, left.operator_ms);
        self.links.extend(asked_at, left.links_ms);
    }
}

impl Pause {
    pub(crate) fn begin(&self) {
        *self.until.lock() = Instant::now() + self.length;
    }

    fn left_ms(&self) -> u64 {
        self.until.lock().saturating_duration_since(Instant::now()).as_millis() as u64
    }

    fn extend(&self, from: Instant, by_ms: u64) {
        let mut until = self.until.lock();
        *until = (*until).max(from + self.length.min(Duration::from_millis(by_ms)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn pause_is_passed_on_and_ends_in_time_over_a_slow_link() {
        let length = Duration::from_secs(600);
        let (first, second) = (Backoff::new(length, length), Backoff::new(length, length));
        first.automatic.begin();
        for round in 0..300 {
            let (asking, asked) =
                if round % 2 == 0 { (&second, &first) } else { (&first, &second) };
            let asked_at = Instant::now();
            tokio::time::advance(Duration::from_secs(1)).await;
            let left = asked.left();
            tokio::time::advance(Duration::from_secs(1)).await;
            asking.learn(asked_at, left);
            assert!(round == 299 || second.left().automatic_ms > 0, "round {round}");
        }
        assert_eq!([first.left(), second.left()], [BackoffLeft::default(); 2]);
    }
}
