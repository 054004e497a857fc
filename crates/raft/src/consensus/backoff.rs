//! The pauses after a leadership transfer, during which some causes move no leadership.
//!
//! A pause must outlast the leader that began it, so every member passes it on in its echo responses.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::model::placement::BackoffLeft;

/// Until when leadership stays where it is; see [`BackoffLeft`].
pub(crate) struct Backoff {
    pub(super) automatic: Pause,
    operator: Pause,
    chosen: AtomicU64,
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
        Self {
            automatic: pause(length),
            operator: pause(length),
            chosen: AtomicU64::default(),
            links: pause(links_length),
        }
    }

    /// Begins the pause for an operator's choice of this member as the leader.
    pub(crate) fn choose(&self, member: u64) {
        self.chosen.store(member, Ordering::Relaxed);
        self.operator.begin();
    }

    pub(crate) fn left(&self) -> BackoffLeft {
        BackoffLeft {
            automatic_ms: self.automatic.left_ms(),
            operator_ms: self.operator.left_ms(),
            chosen: self.chosen.load(Ordering::Relaxed),
            links_ms: self.links.left_ms(),
        }
    }

    /// Adopts a peer's pauses. They count from the request, because two members that counted from each other's responses
    /// would extend them for ever.
    pub(crate) fn learn(&self, asked_at: Instant, left: BackoffLeft) {
        self.automatic.extend(asked_at, left.automatic_ms);
        // The latest choice has the pause that ends last.
        if self.operator.extend(asked_at, left.operator_ms) && left.operator_ms > 0 {
            self.chosen.store(left.chosen, Ordering::Relaxed);
        }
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

    /// Returns whether the pause now ends later.
    fn extend(&self, from: Instant, by_ms: u64) -> bool {
        let mut until = self.until.lock();
        let before = *until;
        *until = before.max(from + self.length.min(Duration::from_millis(by_ms)));
        *until > before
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

    #[tokio::test(start_paused = true)]
    async fn the_latest_choice_of_a_leader_spreads() {
        let length = Duration::from_secs(600);
        let (first, second) = (Backoff::new(length, length), Backoff::new(length, length));
        first.choose(7);
        tokio::time::advance(Duration::from_secs(1)).await;
        second.choose(8);
        second.learn(Instant::now(), first.left());
        first.learn(Instant::now(), second.left());
        assert_eq!([first.left().chosen, second.left().chosen], [8, 8]);
    }
}
