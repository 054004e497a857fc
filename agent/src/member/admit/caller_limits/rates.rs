//! Calls and bytes per second. Only an arriving request waits for them: no event, renewal or response does.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use host::Instant;

use super::CallerLimits;
use super::account::{Account, Enforcement, Rates};
use crate::member::model::identity::ClientIdentity;
use crate::metrics::request_stages::{self, Stage};

/// A request that would have to wait longer is refused. This also bounds the waiting requests, to one second's worth.
const DELAY_MAX: Duration = Duration::from_secs(1);

/// The accounts that have admitted a request, and count its response.
pub struct Charge {
    accounts: Vec<Arc<Account>>,
    delay: Duration,
}

impl CallerLimits {
    /// Charges a request of `bytes` to its user and address. `None` if neither has a limit.
    ///
    /// # Errors
    /// `Unavailable` if the request would wait for more than a second. It is then not charged.
    pub fn charge(&self, client: &ClientIdentity, bytes: u64) -> Result<Option<Charge>, Error> {
        let accounts = self.accounts_of(client);
        if accounts.is_empty() {
            return Ok(None);
        }
        Charge::of_request(accounts, bytes, Instant::now()).map(Some)
    }
}

impl Charge {
    fn of_request(accounts: Vec<Arc<Account>>, bytes: u64, now: Instant) -> Result<Self, Error> {
        // Both accounts stay locked, so that neither is charged if the other refuses.
        let mut locked: Vec<_> =
            accounts.iter().map(|account| (account, account.rates.lock())).collect();
        for (account, rates) in &mut locked {
            if queueing_time(rates, now) > DELAY_MAX {
                account.count(rates, Enforcement::Refused, now);
                return Err(refusal(account, rates, now));
            }
        }
        let mut longest = Duration::ZERO;
        for (account, mut rates) in locked {
            let pause = rates.paused_until.saturating_duration_since(now);
            let delay = queueing_time(&mut rates, now).max(pause);
            if !delay.is_zero() {
                account.count(&mut rates, Enforcement::Slowed, now);
            }
            longest = longest.max(delay);
            rates.calls.take(1, now);
            rates.bytes.take(bytes, now);
            account.measure_call(&mut rates, bytes, now);
        }
        Ok(Self { accounts, delay: longest })
    }

    /// Whether [`Self::wait`] takes any time.
    pub fn is_delayed(&self) -> bool {
        !self.delay.is_zero()
    }

    /// Waits for the request's turn.
    pub async fn wait(&self) {
        request_stages::passed(Stage::Admission);
        tokio::time::sleep(self.delay).await;
        request_stages::queued();
    }

    /// Counts bytes of the response. Those above the rate delay the next requests, and never have one refused.
    pub fn count_response(&self, bytes: u64, now: Instant) {
        for account in &self.accounts {
            let mut rates = account.rates.lock();
            rates.recent.add(0, bytes, now);
            let pause = rates.bytes.drain(bytes, now).min(DELAY_MAX);
            rates.paused_until = (rates.paused_until.max(now) + pause).min(now + DELAY_MAX);
            let Rates { bytes: bucket, paused_until, .. } = &mut *rates;
            bucket.gain_nothing_until(*paused_until);
        }
    }
}

/// The time until the earlier requests have had their turn.
fn queueing_time(rates: &mut Rates, now: Instant) -> Duration {
    rates.calls.delay(now).max(rates.bytes.delay(now))
}

fn refusal(account: &Account, rates: &mut Rates, now: Instant) -> Error {
    let (limit, unit) = if rates.calls.delay(now) > DELAY_MAX {
        (rates.values.calls_per_s, "calls per second")
    } else {
        (rates.values.bytes_per_s, "bytes per second")
    };
    let limit = limit.expect("only a bucket with a rate has a delay");
    Error::Unavailable(account.refusal_text(limit, unit, "retry later"))
}

#[cfg(test)]
mod tests {
    use api::limits::{LimitTarget, LimitValues};

    use super::*;

    fn account(calls_per_s: Option<u64>, bytes_per_s: Option<u64>) -> Arc<Account> {
        let account = Account::new(LimitTarget::User("a".to_owned()), Arc::default());
        account.configure(LimitValues { calls_per_s, bytes_per_s, ..LimitValues::default() });
        account
    }

    /// Runs a request, and returns its delay; `None` if it is refused.
    fn delay_ms(accounts: &[Arc<Account>], received: u64, sent: u64) -> Option<u128> {
        let charge = Charge::of_request(accounts.to_vec(), received, Instant::now()).ok()?;
        charge.count_response(sent, Instant::now());
        Some(charge.delay.as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn caller_is_slowed_then_refused_and_refusals_cost_neither_account() {
        let accounts = [account(Some(5), None), account(Some(2), None)];
        let delays = [(); 6].map(|()| delay_ms(&accounts, 0, 0));
        assert_eq!(delays, [Some(0), Some(0), Some(500), Some(1000), None, None]);
        assert_eq!(delay_ms(&accounts[..1], 0, 0), Some(0));
        tokio::time::advance(Duration::from_millis(1500)).await;
        assert_eq!(delay_ms(&accounts, 0, 0), Some(0));
    }

    #[tokio::test(start_paused = true)]
    async fn huge_response_delays_small_writes_for_one_second_and_has_none_refused() {
        let accounts = [account(None, Some(1000))];
        assert_eq!(delay_ms(&accounts, 10, 30_000), Some(0));
        assert_eq!([(); 3].map(|()| delay_ms(&accounts, 10, 10)), [Some(1000); 3]);
        tokio::time::advance(DELAY_MAX).await;
        assert!(
            delay_ms(&accounts, 10, 10).is_some_and(|delay| delay < 50),
            "only their own bytes are left"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn reader_of_responses_below_the_rate_is_kept_to_about_the_rate() {
        let (accounts, start) = ([account(None, Some(1000))], Instant::now());
        for _ in 0..100 {
            let charge = Charge::of_request(accounts.to_vec(), 0, Instant::now()).unwrap();
            tokio::time::sleep(charge.delay).await;
            charge.count_response(200, Instant::now());
        }
        assert!((17..=20).contains(&start.elapsed().as_secs()), "{:?}", start.elapsed());
    }

    #[tokio::test(start_paused = true)]
    async fn report_only_rate_measures_the_peak_and_predicts_nothing() {
        let accounts = [account(Some(1), None)];
        accounts[0].configure(LimitValues { report_only: true, ..accounts[0].values() });
        assert_eq!([(); 4].map(|()| delay_ms(&accounts, 0, 0)), [Some(0); 4]);
        tokio::time::advance(Duration::from_secs(30)).await;
        let usage = accounts[0].rates.lock().recent.usage(Instant::now());
        assert_eq!((usage.peak_calls_per_s, usage.is_exceeded()), (4, false));
    }
}
