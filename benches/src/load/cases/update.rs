//! Conditional updates, as Kubernetes renews its Leases: a few keys change often, the others now and then.

use std::collections::VecDeque;

use bytes::Bytes;
use rand::RngExt as _;

use crate::load::requests;
use crate::load::worker::Worker;
use client::{CallError, Channel, Fields, Keep, Method};

/// Keys that one client updates in turn.
const HOT_KEYS: usize = 100;

/// After one update in this many, the key is exchanged for another.
const EXCHANGE_EVERY: u32 = 100;

/// Clients do not share keys, so the revision that a failed attempt has read is still current.
const ATTEMPTS_MAX: usize = 2;

/// The mod revision to compare with for a key that has not been read.
const UNKNOWN: i64 = 0;

pub async fn client(worker: &Worker, number: usize) {
    let (channel, keyspace) = (worker.channel(number), &worker.workload.keyspace);
    let (own, mut rng) = (keyspace.part(number, worker.workload.clients), worker.rng(number));
    let mut hot = VecDeque::new();
    worker.ready().await;
    while let Some(started) = worker.next().await {
        let known = if hot.len() < HOT_KEYS { None } else { hot.pop_front() };
        let (key_number, revision) =
            known.unwrap_or_else(|| (rng.random_range(own.clone()), UNKNOWN));
        let value = worker.value(key_number);
        let outcome = update(channel, &keyspace.key(key_number), &value, revision).await;
        if outcome.is_ok() {
            worker.stored(value.len());
        }
        if let Ok(revision) = outcome
            && !rng.random_ratio(1, EXCHANGE_EVERY)
        {
            hot.push_back((key_number, revision));
        }
        worker.settle(started, &outcome).await;
    }
}

/// Returns the key's new mod revision.
async fn update(
    channel: &Channel,
    key: &Bytes,
    value: &Bytes,
    mut revision: i64,
) -> Result<i64, CallError> {
    for _ in 0..ATTEMPTS_MAX {
        let frame = requests::put_if_unchanged(key.clone(), value.clone(), revision, 0);
        let reply = channel.call(Method::Txn, frame, Keep::Whole).await?;
        if Fields::number(&reply.message, 2) == Some(1) {
            return reply.revision();
        }
        revision = revision_read(&reply.message)
            .ok_or(CallError::Reply("key not found: load keys first"))?;
    }
    Err(CallError::Reply("a key of this client was changed by somebody else"))
}

/// TxnResponse.responses, ResponseOp.response_range, RangeResponse.kvs, KeyValue.mod_revision.
fn revision_read(txn_response: &[u8]) -> Option<i64> {
    let kv = [3, 1, 2].into_iter().try_fold(txn_response, Fields::bytes)?;
    Fields::number(kv, 3).map(u64::cast_signed)
}
