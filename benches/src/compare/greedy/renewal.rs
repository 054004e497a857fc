//! A lease and a Kubernetes-style leader election, each of which is lost unless it is renewed in time.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use api::etcdserverpb::{LeaseGrantResponse, LeaseKeepAliveResponse, RangeResponse, TxnResponse};
use bytes::Bytes;
use client::{Channel, Keep, Method, Stream};
use prost::Message as _;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use crate::compare::security::PREFIX;
use crate::load::requests;

/// etcd's client renews a lease after a third of its TTL.
const LEASE_TTL: Duration = Duration::from_secs(5);

/// Kubernetes' default retry period and renew deadline, and the size of its Lease object.
const ELECTION_PERIOD: Duration = Duration::from_secs(2);
const ELECTION_DEADLINE: Duration = Duration::from_secs(10);
const ELECTION_VALUE_BYTES: usize = 484;

const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The result of keeping one lease or one leadership.
#[derive(Debug, Default)]
pub struct Renewals {
    /// How often the deadline passed without a renewal, or the server reported an expiry.
    pub losses: u32,
    /// From a renewal's scheduled time until its success or the loss, including retries.
    pub longest_ms: f64,
    /// The error of the last attempt that failed.
    pub last_error: Option<String>,
}

/// Grants a lease and keeps it alive until `end`. A lost lease is replaced.
pub async fn keep_lease(channel: &Channel, end: Instant) -> Renewals {
    keep(LEASE_TTL / 3, LEASE_TTL, end, || Lease { channel, id: None, stream: None }).await
}

/// Renews the leadership of the only candidate of the election `name` until `end`.
pub async fn keep_leadership(channel: &Channel, name: &str, end: Instant) -> Renewals {
    let key = Bytes::from(format!("{PREFIX}leases/{name}"));
    keep(ELECTION_PERIOD, ELECTION_DEADLINE, end, || Election { channel, key: key.clone() }).await
}

enum Verdict {
    Renewed,
    Expired,
}

trait Renewable {
    /// One attempt. The first success acquires the lease or the leadership.
    async fn renew(&mut self) -> Result<Verdict>;
}

/// A renewal that is due before `end` runs to its success or its deadline, so a short row cannot hide a loss.
async fn keep<R: Renewable>(
    period: Duration,
    deadline: Duration,
    end: Instant,
    create: impl Fn() -> R,
) -> Renewals {
    let (mut renewals, mut held) = (Renewals::default(), create());
    let mut due = Instant::now();
    let mut lost_at = due + deadline;
    while due < end {
        sleep_until(due).await;
        let verdict = timeout_at(lost_at, retry(&mut held, &mut renewals.last_error)).await;
        renewals.longest_ms = renewals.longest_ms.max(due.elapsed().as_secs_f64() * 1e3);
        if !matches!(verdict, Ok(Verdict::Renewed)) {
            renewals.losses += 1;
            held = create();
        }
        let now = Instant::now();
        lost_at = now + deadline;
        due = now.max(due + period);
    }
    renewals
}

/// The caller's deadline bounds the attempts.
async fn retry(held: &mut impl Renewable, last_error: &mut Option<String>) -> Verdict {
    loop {
        match held.renew().await {
            Ok(verdict) => return verdict,
            Err(error) => *last_error = Some(error.to_string()),
        }
        sleep(RETRY_PAUSE).await;
    }
}

struct Lease<'a> {
    channel: &'a Channel,
    id: Option<i64>,
    /// `None` before the first renewal and after a failed one.
    stream: Option<Stream>,
}

impl Renewable for Lease<'_> {
    async fn renew(&mut self) -> Result<Verdict> {
        let Some(id) = self.id else {
            let grant = requests::lease_grant(LEASE_TTL.as_secs().cast_signed());
            let reply = self.channel.call(Method::LeaseGrant, grant, Keep::Whole).await?;
            self.id = Some(LeaseGrantResponse::decode(reply.message)?.id);
            return Ok(Verdict::Renewed);
        };
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => self.channel.stream(Method::LeaseKeepAlive).await?,
        };
        stream.send(requests::lease_keepalive(id))?;
        let message = stream.next().await?.context("the keep-alive stream was closed")?;
        self.stream = Some(stream);
        let ttl_s = LeaseKeepAliveResponse::decode(message)?.ttl;
        Ok(if ttl_s > 0 { Verdict::Renewed } else { Verdict::Expired })
    }
}

struct Election<'a> {
    channel: &'a Channel,
    key: Bytes,
}

impl Renewable for Election<'_> {
    async fn renew(&mut self) -> Result<Verdict> {
        let get = requests::get(self.key.clone(), false);
        let reply = self.channel.call(Method::Range, get, Keep::Whole).await?;
        let found = RangeResponse::decode(reply.message)?.kvs;
        let revision = found.first().map_or(0, |record| record.mod_revision);
        let value = Bytes::from(vec![b'v'; ELECTION_VALUE_BYTES]);
        let update = requests::put_if_unchanged(self.key.clone(), value, revision, 0);
        let reply = self.channel.call(Method::Txn, update, Keep::Whole).await?;
        let response = TxnResponse::decode(reply.message)?;
        ensure!(response.succeeded, "the election's key changed after it was read");
        Ok(Verdict::Renewed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    enum Server {
        Healthy,
        Expiring,
        Rejecting,
    }

    impl Renewable for Server {
        async fn renew(&mut self) -> Result<Verdict> {
            match self {
                Self::Healthy => Ok(Verdict::Renewed),
                Self::Expiring => Ok(Verdict::Expired),
                Self::Rejecting => anyhow::bail!("too many requests"),
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_expiry_or_a_missed_deadline_is_a_loss_even_after_the_end() {
        let run = |server: fn() -> Server| {
            keep(ELECTION_PERIOD, ELECTION_DEADLINE, Instant::now() + LEASE_TTL, server)
        };
        let rejected = run(|| Server::Rejecting).await;
        assert_eq!(rejected.losses, 1);
        assert!(rejected.longest_ms >= 10_000.0 && rejected.last_error.is_some());
        assert_eq!(run(|| Server::Expiring).await.losses, 3);
        assert_eq!(run(|| Server::Healthy).await.losses, 0);
    }
}
