//! A token bucket. A balance below zero stands for the requests that are waiting.

use std::time::Duration;

use host::Instant;

/// A full bucket holds the tokens of this time, and no request takes more.
const BURST: Duration = Duration::from_secs(1);

/// A bucket is full after this time, whatever its balance was.
const REFILL_MAX: Duration = Duration::from_secs(10);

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
        let Some(rate) = self.refill(now) else { return Duration::ZERO };
        time_for(TOKEN - self.balance, rate)
    }

    /// Takes the tokens of a request that has been admitted.
    pub(super) fn take(&mut self, tokens: u64, now: Instant) {
        let Some(rate) = self.refill(now) else { return };
        self.balance -= (i128::from(tokens) * TOKEN).min(gain(rate, BURST));
    }

    /// Takes as many of `tokens` as there are. Returns the time in which the bucket would gain the rest.
    pub(super) fn drain(&mut self, tokens: u64, now: Instant) -> Duration {
        let Some(rate) = self.refill(now) else { return Duration::ZERO };
        let wanted = i128::from(tokens) * TOKEN;
        let taken = wanted.min(self.balance.max(0));
        self.balance -= taken;
        time_for(wanted - taken, rate)
    }

    /// The tokens until `time` pay for what [`Self::drain`] could not take.
    pub(super) fn gain_nothing_until(&mut self, time: Instant) {
        self.refilled = self.refilled.max(time);
    }

    /// Adds the tokens of the time that has passed, and returns the rate.
    fn refill(&mut self, now: Instant) -> Option<i128> {
        let rate = self.rate?;
        let passed = now.saturating_duration_since(self.refilled).min(REFILL_MAX);
        self.refilled = self.refilled.max(now);
        self.balance = (self.balance + gain(rate, passed)).min(gain(rate, BURST));
        Some(rate)
    }
}

fn gain(rate: i128, time: Duration) -> i128 {
    rate * time.as_nanos() as i128
}

fn time_for(amount: i128, rate: i128) -> Duration {
    Duration::from_nanos((amount.max(0) / rate).try_into().unwrap_or(u64::MAX))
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
            assert_eq!(bucket.delay(now), Duration::ZERO);
            bucket.take(1, now);
        }
        assert_eq!(bucket.delay(now), Duration::from_millis(100));
    }

    #[test]
    fn huge_request_or_response_only_empties_the_bucket_at_any_rate() {
        for rate in [1, 1000, u64::MAX] {
            let now = Instant::now();
            let mut bucket = TokenBucket::full(Some(rate), now);
            bucket.take(u64::MAX, now);
            assert!(bucket.drain(u64::MAX, now) >= BURST, "{rate}");
            assert_eq!(bucket.delay(now + BURST), Duration::ZERO, "{rate}");
        }
    }
}
