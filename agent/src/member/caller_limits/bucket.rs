//! A token bucket that may go into debt, so that a request larger than the bucket can pass.

use std::time::Duration;

use host::Instant;

/// A full bucket holds the tokens of this time.
const BURST: Duration = Duration::from_secs(1);

/// Debt that would take longer to repay is canceled, so one huge response cannot lock its caller out for hours.
const DEBT_MAX: Duration = Duration::from_secs(60);

/// One token in the unit of a balance. In this unit, a bucket gains its rate every nanosecond.
const TOKEN: i128 = 1_000_000_000;

pub(super) struct TokenBucket {
    /// Tokens per second, at least 1; `None` is unlimited.
    rate: Option<i128>,
    balance: i128,
    refilled: Instant,
}

impl TokenBucket {
    pub(super) fn full(rate: Option<u64>, now: Instant) -> Self {
        let rate = rate.map(|rate| i128::from(rate.max(1)));
        Self { rate, balance: rate.map_or(0, |rate| gain(rate, BURST)), refilled: now }
    }

    /// The time until the bucket has a token.
    pub(super) fn delay(&mut self, now: Instant) -> Duration {
        let Some(rate) = self.rate else { return Duration::ZERO };
        self.refill(0, now);
        Duration::from_nanos(((TOKEN - self.balance).max(0) / rate) as u64)
    }

    /// Takes as many of `tokens` as [`DEBT_MAX`] allows, and returns that number.
    pub(super) fn take(&mut self, tokens: u64, now: Instant) -> u64 {
        let Some(rate) = self.rate else { return 0 };
        self.refill(0, now);
        let taken = i128::from(tokens).min((self.balance + gain(rate, DEBT_MAX)) / TOKEN);
        self.balance -= taken * TOKEN;
        taken as u64
    }

    /// Adds the tokens of the time that has passed, and `refund`.
    pub(super) fn refill(&mut self, refund: u64, now: Instant) {
        let Some(rate) = self.rate else { return };
        let passed = now.saturating_duration_since(self.refilled).min(DEBT_MAX + BURST);
        self.refilled = self.refilled.max(now);
        let balance = self.balance + gain(rate, passed) + i128::from(refund) * TOKEN;
        self.balance = balance.min(gain(rate, BURST));
    }
}

fn gain(rate: i128, time: Duration) -> i128 {
    rate * time.as_nanos() as i128
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_bucket_holds_one_second_of_tokens() {
        let start = Instant::now();
        let mut bucket = TokenBucket::full(Some(10), start);
        let now = start + Duration::from_secs(3600);
        for _ in 0..10 {
            assert_eq!((bucket.delay(now), bucket.take(1, now)), (Duration::ZERO, 1));
        }
        assert_eq!(bucket.delay(now), Duration::from_millis(100));
    }

    #[test]
    fn debt_is_bounded_at_any_rate() {
        for rate in [1, 1000, u64::MAX] {
            let now = Instant::now();
            let mut bucket = TokenBucket::full(Some(rate), now);
            for _ in 0..100 {
                bucket.take(u64::MAX, now);
            }
            assert!(bucket.delay(now) >= DEBT_MAX, "{rate}");
            assert_eq!(bucket.delay(now + DEBT_MAX + BURST), Duration::ZERO, "{rate}");
        }
    }
}
