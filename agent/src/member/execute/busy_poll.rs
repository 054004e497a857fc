//! Busy-polls for the next write of a single sequential client.
//!
//! A client that writes in a loop sends its next request within about 60 us. A thread that sleeps meanwhile
//! wakes on a halted CPU with cold caches, which costs that client 10% or more (docs/design/decisions/0015). So
//! the thread that responded polls its sockets without sleeping, for at most [`POLL_MAX`], and only if the
//! previous write arrived that quickly. Other tasks run first, and there is no polling while other writes
//! are in flight.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

/// A write must arrive this soon after the last response to enable polling. A client on the same machine is
/// fast enough; one across a network is not.
const POLL_MAX: Duration = Duration::from_micros(120);

/// Follows the pace of writes that come one at a time.
#[derive(Clone, Debug)]
pub struct BusyPoll {
    /// False with a single CPU, where polling would keep the client from running.
    is_possible: bool,
    epoch: Instant,
    /// Time of the last write response, in nanoseconds since `epoch`; [`NO_RESPONSE`] once the next write
    /// arrives.
    answered: Arc<AtomicU64>,
}

const NO_RESPONSE: u64 = 0;

impl Default for BusyPoll {
    fn default() -> Self {
        Self {
            is_possible: host::processors() > 1,
            epoch: Instant::now(),
            answered: Arc::new(AtomicU64::new(NO_RESPONSE)),
        }
    }
}

impl BusyPoll {
    /// Stops polling when a write arrives with no other in flight. Returns whether it came quickly enough
    /// to poll again.
    pub fn end(&self) -> bool {
        match self.answered.swap(NO_RESPONSE, Relaxed) {
            NO_RESPONSE => false,
            answered => self.is_possible && self.since(answered) < POLL_MAX,
        }
    }

    /// Called after a write response with no other write in flight. Starts polling if `keeps_pace`, the
    /// result of [`Self::end`], is true.
    pub fn begin(&self, keeps_pace: bool) {
        let now = self.now();
        self.answered.store(now, Relaxed);
        if keeps_pace {
            host::task::spawn(self.clone().keep(now));
        }
    }

    /// An always-runnable task keeps the thread awake; the runtime polls the sockets when nothing else can
    /// run.
    async fn keep(self, answered: u64) {
        while self.answered.load(Relaxed) == answered && self.since(answered) < POLL_MAX {
            tokio::task::yield_now().await;
        }
    }

    fn now(&self) -> u64 {
        // A u64 holds five centuries of nanoseconds. Never returns the `NO_RESPONSE` sentinel.
        (self.epoch.elapsed().as_nanos() as u64).max(NO_RESPONSE + 1)
    }

    fn since(&self, earlier: u64) -> Duration {
        Duration::from_nanos(self.now().saturating_sub(earlier))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn busy_poll() -> BusyPoll {
        BusyPoll { is_possible: true, ..BusyPoll::default() }
    }

    /// As if the last answer had been given `age` ago.
    fn answered(busy_poll: &BusyPoll, age: Duration) {
        // An epoch that has just begun is too young for that.
        let now = busy_poll.now() + 1;
        busy_poll.answered.store(now.saturating_sub(age.as_nanos() as u64).max(1), Relaxed);
    }

    fn old() -> BusyPoll {
        let epoch = Instant::now().checked_sub(Duration::from_secs(10));
        BusyPoll { epoch: epoch.expect("the machine's uptime is long enough"), ..busy_poll() }
    }

    #[test]
    fn busy_polling_starts_only_when_the_next_write_follows_immediately() {
        let busy_poll = old();
        assert!(!busy_poll.end(), "the first write");
        answered(&busy_poll, Duration::from_secs(1));
        assert!(!busy_poll.end(), "a write after a pause");
        // From the future: a slow test machine cannot make it late.
        busy_poll.answered.store(busy_poll.now() + 1_000_000_000, Relaxed);
        assert!(busy_poll.end());
        assert!(!busy_poll.end(), "each response starts at most one poll");
    }

    #[test]
    fn busy_polling_is_disabled_on_a_single_cpu() {
        let busy_poll = BusyPoll { is_possible: false, ..old() };
        busy_poll.answered.store(busy_poll.now() + 1_000_000_000, Relaxed);
        assert!(!busy_poll.end());
    }

    #[tokio::test]
    async fn busy_polling_stops_at_the_next_write_or_the_time_limit() {
        let busy_poll = old();
        let late = busy_poll.now() + 3_600_000_000_000;
        busy_poll.answered.store(late, Relaxed);
        let waiting = host::task::spawn(busy_poll.clone().keep(late));
        tokio::task::yield_now().await;
        assert!(!waiting.is_finished());
        busy_poll.end();
        waiting.await.expect("polling stops");
        let now = busy_poll.now();
        busy_poll.answered.store(now, Relaxed);
        busy_poll.keep(now).await;
    }
}
