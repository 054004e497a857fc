//! The leases of the target: those of the source, with the same ids and TTLs, and none expires by itself.
//!
//! An expiry on the target would take a revision. The source's expiries arrive as deletions; the lease that
//! is left without keys is revoked later, which takes none.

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
use super::side::{Side, Stop, TARGET};
use crate::target::Target;

/// Calls or renewals in flight.
const CALLS_MAX: usize = 256;

/// The TTL of a lease that history needs and the source has no more.
const ENDED_TTL_S: i64 = 24 * 3600;

/// Between two looks for leases to renew; a quarter of the shortest TTL that etcd grants by default.
const RENEW_EVERY: Duration = Duration::from_millis(500);

/// How long the answer to a renewal may take.
const RENEW_MAX: Duration = Duration::from_secs(5);

/// Grants and revokes on the target. Used between rounds of the replay, never beside one.
pub struct Leases<'a> {
    source: &'a Side,
    target: &'a Side,
    granted: BTreeSet<i64>,
}

impl<'a> Leases<'a> {
    /// Knows of none yet.
    pub fn new(source: &'a Side, target: &'a Side) -> Self {
        Self { source, target, granted: BTreeSet::new() }
    }

    /// Grants those that the target lacks; 0 is no lease.
    pub async fn grant(&mut self, ids: impl Iterator<Item = i64>) -> Result<(), Stop> {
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

    /// Revokes one with its keys, and gives the target's revision.
    pub async fn revoke(&mut self, id: i64) -> Result<i64, Stop> {
        self.granted.remove(&id);
        self.target.ask_unless(&LeaseRevokeRequest { id }, Error::LeaseNotFound).await?;
        self.target.revision().await
    }

    /// Grants what is new on the source, and revokes what has ended there and has no keys here.
    pub async fn reconcile(&mut self) -> Result<(), Stop> {
        let wanted = list(self.source).await?;
        self.granted = list(self.target).await?;
        let ended = &self.granted - &wanted;
        each(&ended, async |id| revoke_if_empty(self.target, id).await.map(drop)).await?;
        self.granted.retain(|id| wanted.contains(id));
        self.grant(wanted.into_iter()).await
    }

    /// Compares every TTL. One differs when its id was used twice, or is below the target's minimum.
    pub async fn compare(&mut self) -> Result<(), Stop> {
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

    /// Gives the source's leases their whole TTL on the target, and tells how many they are.
    pub async fn hand_over(&mut self) -> Result<usize, Stop> {
        self.reconcile().await?;
        let ids: Vec<_> = self.granted.iter().copied().collect();
        match renew(self.target, &ids).await?.iter().find(|lease| lease.ttl <= 0) {
            Some(lease) => Err(Stop::Retry(format!("lease {:x} could not be renewed", lease.id))),
            None => Ok(ids.len()),
        }
    }
}

/// Renews the leases of the target over a connection of its own, also while the source is away.
pub async fn keep_alive(cluster: &Target) -> Infallible {
    loop {
        // The replay meets the same errors, reports them, and bounds the waiting.
        let _ = renew_when_due(cluster).await;
        sleep(RENEW_EVERY).await;
    }
}

async fn renew_when_due(cluster: &Target) -> Result<Infallible, Stop> {
    let target = Side::open(TARGET, cluster).await?;
    // A cluster that was named by mistake is left alone.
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

async fn renew(target: &Side, ids: &[i64]) -> Result<Vec<LeaseKeepAliveResponse>, Stop> {
    let renewing = async {
        let mut renewed = Vec::with_capacity(ids.len());
        for ids in ids.chunks(CALLS_MAX) {
            let mut stream = target.session.stream(Method::LeaseKeepAlive).await?;
            ids.iter().try_for_each(|&id| stream.send(encode(&LeaseKeepAliveRequest { id })))?;
            for _ in ids {
                let message = timeout(RENEW_MAX, stream.next()).await.unwrap_or(Ok(None))?;
                let answer = message.and_then(|it| LeaseKeepAliveResponse::decode(it).ok());
                renewed.push(answer.ok_or(CallError::Reply("none to a renewal"))?);
            }
            // etcd logs a warning for a stream that is reset.
            stream.finish()?;
            let _ = timeout(RENEW_MAX, stream.next()).await;
        }
        Ok(renewed)
    };
    renewing.await.map_err(|error| target.stop(&error))
}

async fn list(side: &Side) -> Result<BTreeSet<i64>, Stop> {
    // The list is one member's own: a linearizable read brings that member up to date.
    side.revision().await?;
    Ok(side.ask(&LeaseLeasesRequest {}).await?.leases.iter().map(|lease| lease.id).collect())
}

async fn granted_ttl_s(side: &Side, id: i64) -> Result<Option<i64>, Stop> {
    let lease = side.ask(&LeaseTimeToLiveRequest { id, keys: false }).await?;
    Ok(Some(lease.granted_ttl).filter(|ttl| *ttl > 0))
}

async fn revoke_if_empty(target: &Side, id: i64) -> Result<bool, Stop> {
    let lease = target.ask(&LeaseTimeToLiveRequest { id, keys: true }).await?;
    let is_empty = lease.granted_ttl > 0 && lease.keys.is_empty();
    if is_empty {
        target.ask_unless(&LeaseRevokeRequest { id }, Error::LeaseNotFound).await?;
    }
    Ok(is_empty)
}

async fn each(
    ids: &BTreeSet<i64>,
    call: impl AsyncFn(i64) -> Result<(), Stop>,
) -> Result<(), Stop> {
    stream::iter(ids).map(Ok).try_for_each_concurrent(CALLS_MAX, |id| call(*id)).await
}
