//! Fills the keyspace with transactions of sequential puts, once.

use std::time::Instant;

use crate::load::cases::put::succeeded;
use crate::load::requests;
use crate::load::worker::Worker;
use client::{Keep, Method};

/// Times a transaction is tried before its keys count as missing.
const TRIES_MAX: u32 = 3;

pub async fn client(worker: &Worker, number: usize, keys_per_txn: u64) {
    worker.ready().await;
    while worker.next().await.is_some() {
        let first = worker.shared.numbers(keys_per_txn);
        if first >= worker.workload.keyspace.count {
            return;
        }
        let end = worker.workload.keyspace.count.min(first + keys_per_txn);
        for _ in 0..TRIES_MAX {
            if put_range(worker, number, first, end).await {
                break;
            }
        }
    }
}

async fn put_range(worker: &Worker, number: usize, first: u64, end: u64) -> bool {
    let started = Instant::now();
    let pair = |key| (worker.workload.keyspace.key(key), worker.value(key));
    let pairs: Vec<_> = (first..end).map(pair).collect();
    let value_bytes: usize = pairs.iter().map(|(_, value)| value.len()).sum();
    let frame = requests::put_all(pairs);
    let reply = worker.channel(number).call(Method::Txn, frame, Keep::Head).await;
    let outcome = reply.and_then(|reply| succeeded(&reply.message));
    if outcome.is_ok() {
        worker.stored(value_bytes);
    }
    worker.settle_many(started, &outcome, end - first).await;
    outcome.is_ok()
}
