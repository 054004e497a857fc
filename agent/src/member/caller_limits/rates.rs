//! Calls and bytes per second.
//!
//! A request waits until the debt of earlier requests is repaid, and adds its own cost to the debt for later ones. So
//! its own size never keeps a request from passing.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use host::Instant;

use super::account::{Account, Enforcement, Rates};
use super::accounts_of;
use crate::member::Member;
use crate::member::request::RequestContext;
use crate::metrics::request_stages::{self, Stage};

/// A request that would have to wait longer is refused. This also bounds the waiting requests, to one second's worth.
const DELAY_MAX: Duration = Duration::from_secs(1);

/// A waiting request or stream notices a change of the limits within this time.
const RECHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The number of responses over which the expected response size is averaged.
const AVERAGED_RESPONSES: u64 = 8;

/// The tokens that a request has taken from its accounts.
pub struct Charge {
    debits: Vec<Debit>,
    delay: Duration,
    /// A request that is dropped while it waits gets its tokens back. Otherwise a caller with short deadlines would
    /// spend its whole rate on requests that never run.
    is_refundable: bool,
}

/// Charges a request to its user and address, and waits while either is above its rate. Call it after authentication.
///
/// # Errors
/// `Unavailable` if the wait would exceed a second. The request is then not charged.
pub async fn admit(member: &Member, context: &mut RequestContext<'_>) -> Result<(), Error> {
    let version = member.store.limits_version();
    let accounts = accounts_of(member, &context.client);
    if accounts.is_empty() {
        return Ok(());
    }
    let mut charge = Charge::of_request(&accounts, context.received_bytes as u64, Instant::now())?;
    if !charge.delay.is_zero() {
        context.was_slowed = true;
        request_stages::passed(Stage::Admission);
        charge.wait(member, version).await;
        request_stages::queued();
    }
    context.charge = Some(Box::new(charge));
    Ok(())
}

struct Debit {
    account: Arc<Account>,
    calls: u64,
    bytes: u64,
    /// Taken in advance for the response.
    advance_bytes: u64,
    /// False for a request that a report-only limit would have refused.
    pays_response: bool,
}

impl Charge {
    fn of_request(accounts: &[Arc<Account>], bytes: u64, now: Instant) -> Result<Self, Error> {
        // Both accounts stay locked, so that neither is charged if the other refuses.
        let mut locked: Vec<_> =
            accounts.iter().map(|account| (account, account.rates.lock())).collect();
        for (account, rates) in &mut locked {
            if !rates.values.report_only && delay_of(rates, 1, now) > DELAY_MAX {
                account.count(rates, Enforcement::Refused, now);
                return Err(refusal(account, rates, now));
            }
        }
        let mut charge = Self::empty();
        for (account, mut rates) in locked {
            let debit = if delay_of(&mut rates, 1, now) > DELAY_MAX {
                account.count(&mut rates, Enforcement::Refused, now);
                record(&mut rates, 1, bytes, now);
                Debit {
                    account: account.clone(),
                    calls: 0,
                    bytes: 0,
                    advance_bytes: 0,
                    pays_response: false,
                }
            } else {
                let debit = charge.debit(account, &mut rates, 1, bytes, now);
                let expected = rates.response_bytes.min(rates.values.bytes_per_s.unwrap_or(0));
                Debit { advance_bytes: rates.bytes.take(expected, now), ..debit }
            };
            charge.debits.push(debit);
        }
        Ok(charge)
    }

    /// Charges part of an open stream, which is delayed for as long as it takes and never refused.
    pub(super) fn of_stream(account: &Arc<Account>, calls: u64, bytes: u64, now: Instant) -> Self {
        let mut charge = Self::empty();
        let debit = charge.debit(account, &mut account.rates.lock(), calls, bytes, now);
        charge.debits.push(debit);
        charge
    }

    /// Waits for the delay, or until the limits are no longer at `version`.
    pub(super) async fn wait(&mut self, member: &Member, version: u64) {
        let end = Instant::now() + self.delay;
        while Instant::now() < end && member.store.limits_version() == version {
            tokio::time::sleep_until(end.min(Instant::now() + RECHECK_INTERVAL)).await;
        }
        self.is_refundable = false;
    }

    /// Replaces the advance with the real size of the response.
    pub fn settle(&mut self, sent_bytes: u64, now: Instant) {
        for debit in self.debits.drain(..) {
            let mut rates = debit.account.rates.lock();
            record(&mut rates, 0, sent_bytes, now);
            if debit.pays_response {
                rates.bytes.refill(debit.advance_bytes, now);
                rates.bytes.take(sent_bytes, now);
                let earlier = rates.response_bytes * (AVERAGED_RESPONSES - 1);
                rates.response_bytes = (earlier + sent_bytes) / AVERAGED_RESPONSES;
            }
        }
    }

    fn empty() -> Self {
        Self { debits: Vec::new(), delay: Duration::ZERO, is_refundable: false }
    }

    /// Takes tokens from one account, and extends the delay to what that account demands.
    fn debit(
        &mut self,
        account: &Arc<Account>,
        rates: &mut Rates,
        calls: u64,
        bytes: u64,
        now: Instant,
    ) -> Debit {
        let delay = delay_of(rates, calls, now);
        if !delay.is_zero() {
            account.count(rates, Enforcement::Slowed, now);
            if !rates.values.report_only {
                self.delay = self.delay.max(delay);
                self.is_refundable = true;
            }
        }
        record(rates, calls, bytes, now);
        let (calls, bytes) = (rates.calls.take(calls, now), rates.bytes.take(bytes, now));
        Debit { account: account.clone(), calls, bytes, advance_bytes: 0, pays_response: true }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        if !self.is_refundable {
            return;
        }
        let now = Instant::now();
        for debit in &self.debits {
            let mut rates = debit.account.rates.lock();
            rates.calls.refill(debit.calls, now);
            rates.bytes.refill(debit.bytes + debit.advance_bytes, now);
        }
    }
}

/// Watch events are no calls, so a debt of calls does not delay them.
fn delay_of(rates: &mut Rates, calls: u64, now: Instant) -> Duration {
    let for_calls = if calls > 0 { rates.calls.delay(now) } else { Duration::ZERO };
    for_calls.max(rates.bytes.delay(now))
}

fn record(rates: &mut Rates, calls: u64, bytes: u64, now: Instant) {
    let slice = rates.recent.at(now);
    slice.calls += calls;
    slice.bytes += bytes;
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
        let mut charge = Charge::of_request(accounts, received, Instant::now()).ok()?;
        charge.settle(sent, Instant::now());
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
    async fn request_or_response_larger_than_the_rate_passes_and_is_repaid() {
        let accounts = [account(None, Some(1000))];
        for (received, sent) in [(5000, 0), (0, 5000)] {
            assert_eq!(delay_ms(&accounts, received, sent), Some(0));
            assert_eq!(delay_ms(&accounts, 0, 0), None);
            tokio::time::advance(Duration::from_secs(5)).await;
        }
        assert_eq!(delay_ms(&accounts, 0, 0), Some(0));
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_large_reads_pay_in_advance() {
        let accounts = [account(None, Some(1000))];
        assert_eq!(delay_ms(&accounts, 0, 20_000), Some(0));
        tokio::time::advance(Duration::from_secs(20)).await;
        let reads = [(); 20].map(|()| Charge::of_request(&accounts, 0, Instant::now()));
        assert_eq!(reads.iter().flatten().count(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn request_that_is_canceled_while_it_waits_is_refunded() {
        let accounts = [account(Some(1), None)];
        assert_eq!(delay_ms(&accounts, 0, 0), Some(0));
        drop(Charge::of_request(&accounts, 0, Instant::now()));
        assert_eq!(delay_ms(&accounts, 0, 0), Some(1000));
    }

    #[tokio::test(start_paused = true)]
    async fn report_only_limit_counts_what_it_would_have_done() {
        let accounts = [account(Some(1), None)];
        accounts[0].configure(LimitValues { report_only: true, ..accounts[0].values() });
        assert_eq!([(); 4].map(|()| delay_ms(&accounts, 0, 0)), [Some(0); 4]);
        let usage = accounts[0].rates.lock().recent.usage(Instant::now());
        assert_eq!((usage.calls_per_s, usage.slowed_recently, usage.refused_recently), (4, 1, 2));
    }
}
