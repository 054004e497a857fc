//! Decides when a failed request to a bucket is sent again.
//!
//! `object_store`'s own retries are off. They count from the start of a request, so a slow request gets none, and they
//! repeat a write whose response was lost.

use std::error::Error;
use std::fmt;
use std::time::{Duration, Instant};

/// A request is sent this often however long each attempt takes, unless the server is unreachable.
const ATTEMPTS_MIN: u32 = 3;
/// Bounds the attempts of one request; [`Access::retry_for`](super::Access::retry_for) normally ends them first.
const ATTEMPTS_MAX: u32 = 10_000;
/// A part is retried at least this long, because giving up discards all earlier parts.
const PART_RETRY_MIN: Duration = Duration::from_secs(30);
/// The pause after the first failure. It doubles with each further failure.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
/// The longest pause between two attempts of a request.
const BACKOFF_MAX: Duration = Duration::from_secs(5);

/// A request extension: the HTTP client does not retry the request, because the caller must first check its effect.
#[derive(Clone, Copy, Debug)]
pub struct SendOnce;

/// A failure that another attempt may not have. The request may have taken effect.
#[derive(Debug)]
pub struct Transient {
    /// The HTTP status or the network error.
    pub cause: String,
    /// The body of the response, if there was one.
    pub response: Option<String>,
    /// The server did not accept the connection, or was silent.
    pub is_unreachable: bool,
}

/// The failures of one request.
pub struct Retries {
    retry_for: Duration,
    is_part: bool,
    started: Instant,
    first_failure: Option<Instant>,
    failures: u32,
}

impl Transient {
    /// The transient failure that caused `error`, if any.
    pub fn within<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        let mut causes = std::iter::successors(Some(error), |error| (*error).source());
        causes.find_map(|cause| cause.downcast_ref::<Self>())
    }
}

impl fmt::Display for Transient {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.response.as_deref() {
            None | Some("") => out.write_str(&self.cause),
            Some(body) => write!(out, "{}: {body}", self.cause),
        }
    }
}

impl Error for Transient {}

impl Retries {
    /// For a request that starts now. A `retry_for` of zero allows no retry.
    pub fn new(retry_for: Duration) -> Self {
        Self {
            retry_for,
            is_part: false,
            started: Instant::now(),
            first_failure: None,
            failures: 0,
        }
    }

    /// As [`Self::new`], for a part of a multipart upload or the request that completes the upload.
    pub fn of_part(retry_for: Duration) -> Self {
        let retry_for = if retry_for.is_zero() { retry_for } else { retry_for.max(PART_RETRY_MIN) };
        Self { is_part: true, ..Self::new(retry_for) }
    }

    /// Counts a failure and waits until the next attempt is due. Returns false if there is to be none.
    pub async fn wait(&mut self, is_unreachable: bool) -> bool {
        let Some(pause) = self.pause(is_unreachable, Instant::now()) else { return false };
        tokio::time::sleep(pause).await;
        true
    }

    fn pause(&mut self, is_unreachable: bool, now: Instant) -> Option<Duration> {
        self.failures += 1;
        let failing_for = now - *self.first_failure.get_or_insert(now);
        let may_retry = if self.retry_for.is_zero() || self.failures >= ATTEMPTS_MAX {
            false
        } else if is_unreachable && !self.is_part {
            // The silence counts, so that `backup run` turns to its spool after one timeout.
            now - self.started < self.retry_for
        } else {
            self.failures < ATTEMPTS_MIN || failing_for < self.retry_for
        };
        let doubled = BACKOFF_MIN.saturating_mul(2_u32.saturating_pow(self.failures - 1));
        may_retry.then_some(doubled.min((self.retry_for / 4).clamp(BACKOFF_MIN, BACKOFF_MAX)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETRY_FOR: Duration = Duration::from_secs(3);

    /// How often a request is sent whose every attempt fails after `attempt_s`.
    fn attempts(mut retries: Retries, attempt_s: u64, is_unreachable: bool) -> u32 {
        let attempt = Duration::from_secs(attempt_s);
        let mut now = retries.started + attempt;
        while let Some(pause) = retries.pause(is_unreachable, now) {
            now += pause + attempt;
        }
        retries.failures
    }

    #[test]
    fn a_request_that_outlasts_the_retry_time_is_still_retried() {
        assert_eq!(attempts(Retries::new(RETRY_FOR), 60, false), ATTEMPTS_MIN);
        assert_eq!(attempts(Retries::new(RETRY_FOR), 0, false), 8);
        assert_eq!(attempts(Retries::of_part(RETRY_FOR), 4, false), 7);
    }

    #[test]
    fn only_a_part_is_retried_after_a_long_silence() {
        assert_eq!(attempts(Retries::new(RETRY_FOR), 20, true), 1);
        assert_eq!(attempts(Retries::of_part(RETRY_FOR), 20, true), ATTEMPTS_MIN);
    }

    #[test]
    fn retries_can_be_turned_off_and_always_end() {
        assert_eq!(attempts(Retries::of_part(Duration::ZERO), 0, false), 1);
        assert_eq!(attempts(Retries::new(Duration::MAX), 0, false), ATTEMPTS_MAX);
    }
}
