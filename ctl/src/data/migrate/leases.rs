//! Mirrors the source's leases on the target, with the same IDs and TTLs, and keeps them from expiring there.
//!
//! An expiry on the target would consume a revision. Expiries on the source arrive as key deletions; the emptied lease
//! is revoked later, which consumes no revision.

use std::collections::{BTreeSet, HashMap};
use std::convert::Infallible;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseLeasesRequest,
    LeaseRevokeRequest, LeaseTimeToLiveRequest,
};
use client::{CallError, Method, encode};
use futures::{StreamExt, TryStreamExt, stream};
use prost::Message;
use tokio::time::{Instant, sleep, timeout};

use super::marker::is_marked;
use super::say;
use super::side::{AttemptError, ClusterClient, TARGET};
use crate::session::target::Target;

/// Calls or renewals in flight.
const CALLS_MAX: usize = 256;

/// The TTL for a lease that a replayed put refers to but that no longer exists on the source.
const ENDED_TTL_S: i64 = 24 * 3600;

/// The interval between checks for leases to renew: a quarter of etcd's default minimum TTL.
const RENEW_EVERY: Duration = Duration::from_millis(500);

/// The timeout for a keep-alive response.
const RENEW_MAX: Duration = Duration::from_secs(5);

/// Grants and revokes leases on the target. Used between replay rounds, never concurrently with one.
pub struct Leases<'a> {
    source: &'a ClusterClient,
    target: &'a ClusterClient,
    granted: BTreeSet<i64>,
}

impl<'a> Leases<'a> {
    /// Starts with no known leases.
    pub fn new(source: &'a ClusterClient, target: &'a ClusterClient) -> Self {
        Self { source, target, granted: BTreeSet::new() }
    }

    /// Grants the leases in `ids` that the target lacks. ID 0 means no lease.
    pub async fn grant(&mut self, ids: impl Iterator<Item = i64>) -> Result<(), AttemptError> {
        let missing: BTreeSet<_> =
            ids.filter(|id| *id != 0 && !self.granted.contains(id)).collect();
        each(&missing, async |id| {
            let ttl = granted_ttl_s(self.source, id).await?.unwrap_or(ENDED_TTL_S);
            self.target
                .ask_unless(&LeaseGrantRequest { id, ttl }, Error::LeaseExist)
                .await
                .map(drop)
        })
        .await?;
        self.granted.extend(missing);
        Ok(())
    }

    /// Revokes a lease, deleting its keys, and returns the target's revision.
    pub async fn revoke(&mut self, id: i64) -> Result<i64, AttemptError> {
        self.granted.remove(&id);
        self.target.ask_unless(&LeaseRevokeRequest { id }, Error::LeaseNotFound).await?;
        self.target.revision().await
    }

    /// Grants the leases that are new on the source, and revokes those that are gone there and have no keys on the
    /// target.
    pub async fn reconcile(&mut self) -> Result<(), AttemptError> {
        let wanted = list(self.source).await?;
        self.granted = list(self.target).await?;
        let ended = &self.granted - &wanted;
        each(&ended, async |id| revoke_if_empty(self.target, id).await.map(drop)).await?;
        self.granted.retain(|id| wanted.contains(id));
        self.grant(wanted.into_iter()).await
    }

    /// Compares all granted TTLs. They differ if a lease ID was reused, or if the TTL is below the target's minimum.
    pub async fn compare(&mut self) -> Result<(), AttemptError> {
        self.reconcile().await?;
        each(&self.granted, async |id| {
            let ttls = (granted_ttl_s(self.source, id).await?, granted_ttl_s(self.target, id).await?);
            if let (Some(wanted), Some(found)) = ttls
                && wanted != found
                && !revoke_if_empty(self.target, id).await?
            {
                say(&format!("warning: lease {id:x} has a TTL of {found}s on the target, {wanted}s on the source"))?;
            }
            Ok(())
        })
        .await
    }

    /// Renews the leases of the last [`Self::reconcile`] on the target to their full TTL, and returns their number.
    pub async fn renew_for_cutover(&self) -> Result<usize, AttemptError> {
        let ids: Vec<_> = self.granted.iter().copied().collect();
        match renew(self.target, &ids).await?.iter().find(|lease| lease.ttl <= 0) {
            Some(lease) => {
                Err(AttemptError::Retry(format!("lease {:x} could not be renewed", lease.id)))
            }
            None => Ok(ids.len()),
        }
    }
}

/// Keeps the target's leases alive over a separate connection, even while the source is unavailable.
pub async fn keep_alive(cluster: &Target) -> Infallible {
    loop {
        // Ignore errors: the replay hits the same ones, reports them and enforces the retry timeout.
        let _ = renew_when_due(cluster).await;
        sleep(RENEW_EVERY).await;
    }
}

async fn renew_when_due(cluster: &Target) -> Result<Infallible, AttemptError> {
    let target = ClusterClient::open(TARGET, cluster).await?;
    // Wait for the migration marker, so that a cluster given as `--to` by mistake is not touched.
    while !is_marked(&target).await? {
        sleep(RENEW_EVERY).await;
    }
    let mut due = HashMap::new();
    loop {
        let (ids, now) = (list(&target).await?, Instant::now());
        due.retain(|id, at| *at > now && ids.contains(id));
        let ids: Vec<_> = ids.into_iter().filter(|id| !due.contains_key(id)).collect();
        for lease in renew(&target, &ids).await? {
            due.insert(lease.id, now + Duration::from_secs(lease.ttl.max(0).unsigned_abs()) / 4);
        }
        sleep(RENEW_EVERY).await;
    }
}

async fn renew(
    target: &ClusterClient,
    ids: &[i64],
) -> Result<Vec<LeaseKeepAliveResponse>, AttemptError> {
    let renewing = async {
        let mut renewed = Vec::with_capacity(ids.len());
        for ids in ids.chunks(CALLS_MAX) {
            let mut stream = target.session.stream(Method::LeaseKeepAlive).await?;
            ids.iter().try_for_each(|&id| stream.send(encode(&LeaseKeepAliveRequest { id })))?;
            for _ in ids {
                let message = timeout(RENEW_MAX, stream.next()).await.unwrap_or(Ok(None))?;
                let answer = message.and_then(|it| LeaseKeepAliveResponse::decode(it).ok());
                renewed.push(answer.ok_or(CallError::Reply("no response to a lease renewal"))?);
            }
            // etcd logs a warning for a stream that is reset.
            stream.finish()?;
            let _ = timeout(RENEW_MAX, stream.next()).await;
        }
        Ok(renewed)
    };
    renewing.await.map_err(|error| target.stop(&error))
}

async fn list(side: &ClusterClient) -> Result<BTreeSet<i64>, AttemptError> {
    // The lease list is served from a member's local state, so a linearizable read first brings that member up to date.
    side.revision().await?;
    Ok(side.ask(&LeaseLeasesRequest {}).await?.leases.iter().map(|lease| lease.id).collect())
}

async fn granted_ttl_s(side: &ClusterClient, id: i64) -> Result<Option<i64>, AttemptError> {
    let lease = side.ask(&LeaseTimeToLiveRequest { id, keys: false }).await?;
    Ok(Some(lease.granted_ttl).filter(|ttl| *ttl > 0))
}

async fn revoke_if_empty(target: &ClusterClient, id: i64) -> Result<bool, AttemptError> {
    let lease = target.ask(&LeaseTimeToLiveRequest { id, keys: true }).await?;
    let is_empty = lease.granted_ttl > 0 && lease.keys.is_empty();
    if is_empty {
        target.ask_unless(&LeaseRevokeRequest { id }, Error::LeaseNotFound).await?;
    }
    Ok(is_empty)
}

async fn each(
    ids: &BTreeSet<i64>,
    call: impl AsyncFn(i64) -> Result<(), AttemptError>,
) -> Result<(), AttemptError> {
    stream::iter(ids).map(Ok).try_for_each_concurrent(CALLS_MAX, |id| call(*id)).await
}
