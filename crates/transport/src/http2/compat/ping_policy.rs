//! Clients that ping too often (`--grpc-keepalive-min-time`).
//!
//! The rule is that of grpc-go's server, which etcd's clients are written against: a ping that comes sooner than
//! allowed after the one before is a strike, unless the member has sent headers or data in between, which resets the
//! strikes; the third strike ends the connection. While no call is open only one ping in two hours is allowed.
//!
//! etcd serves TLS ports with Go's HTTP server, which does not count pings, and jetcd and other clients rely on that.
//! Over TLS only a flood ends the connection.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::activity::Activity;

/// Strikes tolerated before the connection is closed.
const STRIKES_MAX: u32 = 2;

/// Minimum time between two pings while no call is open.
const IDLE_MIN: Duration = Duration::from_secs(2 * 3600);

/// Over TLS, more pings than this within [`FLOOD_WINDOW`] are a flood.
const FLOOD_PINGS_MAX: u32 = 100;
const FLOOD_WINDOW: Duration = Duration::from_secs(1);

/// The pings of one connection.
#[derive(Debug)]
pub struct Pings {
    /// `None` limits only floods.
    min: Option<Duration>,
    activity: Arc<Activity>,
    /// The last ping; without `min`, the first ping of the current window.
    last: Option<Instant>,
    strikes: u32,
}

impl Pings {
    /// `min` is the minimum time between two pings while a call is open.
    pub fn new(min: Duration, activity: Arc<Activity>) -> Self {
        Self { min: Some(min), activity, last: None, strikes: 0 }
    }

    /// Allows everything but a flood, whether or not a call is open.
    pub fn lenient(activity: Arc<Activity>) -> Self {
        Self { min: None, activity, last: None, strikes: 0 }
    }

    /// Records a ping. Returns true if the client has exceeded the limit.
    pub fn take(&mut self, now: Instant) -> bool {
        if self.activity.take_answered() {
            (self.last, self.strikes) = (Some(now), 0);
            return false;
        }
        let Some(min) = self.min else { return self.floods(now) };
        let min = if self.activity.has_calls() { min } else { IDLE_MIN };
        if self.last.replace(now).is_some_and(|last| now < last + min) {
            self.strikes += 1;
        }
        self.strikes > STRIKES_MAX
    }

    fn floods(&mut self, now: Instant) -> bool {
        if self.last.is_none_or(|first| now >= first + FLOOD_WINDOW) {
            (self.last, self.strikes) = (Some(now), 0);
        }
        self.strikes += 1;
        self.strikes > FLOOD_PINGS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activity::Call;
    use crate::rpc::response_body::Answer;

    const SECOND: Duration = Duration::from_secs(1);

    fn pings() -> (Pings, Arc<Activity>) {
        let activity = Arc::<Activity>::default();
        (Pings::new(5 * SECOND, activity.clone()), activity)
    }

    /// How many of twenty pings at this interval are accepted.
    fn taken(pings: &mut Pings, pace: Duration) -> usize {
        let start = Instant::now();
        (0..20).take_while(|&count| !pings.take(start + pace * count)).count()
    }

    #[tokio::test]
    async fn first_ping_and_two_strikes_are_tolerated() {
        let (mut pings, _) = pings();
        assert_eq!(taken(&mut pings, SECOND), 3);
    }

    #[tokio::test]
    async fn pings_at_the_configured_interval_are_allowed_during_a_call() {
        let (mut pings, activity) = pings();
        let call = Call::open(activity);
        assert_eq!(taken(&mut pings, 5 * SECOND), 20);
        drop(call);
        assert_eq!(taken(&mut pings, 5 * SECOND), 2, "its first one is a strike already");
    }

    #[tokio::test]
    async fn faster_pings_are_rejected_during_a_call() {
        let (mut pings, activity) = pings();
        let _call = Call::open(activity);
        assert_eq!(taken(&mut pings, 4 * SECOND), 3);
    }

    #[tokio::test]
    async fn idle_pings_every_two_hours_are_allowed() {
        let (mut pings, _) = pings();
        assert_eq!(taken(&mut pings, IDLE_MIN), 20);
    }

    #[tokio::test]
    async fn lenient_policy_allows_idle_pings_and_ends_a_flood() {
        let (mut pings, start) = (Pings::lenient(Arc::default()), Instant::now());
        assert!((0..1000).all(|count| !pings.take(start + SECOND / 50 * count)));
        let later = start + IDLE_MIN;
        let allowed = (0..1000).take_while(|_| !pings.take(later)).count();
        assert_eq!(allowed, FLOOD_PINGS_MAX as usize);
    }

    #[tokio::test]
    async fn sending_data_resets_the_strikes() {
        let (mut pings, activity) = pings();
        let now = Instant::now();
        for _ in 0..10 {
            assert!(!pings.take(now) && !pings.take(now));
            drop(Call::open(activity.clone()).answer(Answer::Empty));
        }
    }
}
