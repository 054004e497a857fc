//! Puts, bare or as a transaction of one.

use crate::load::Order;
use crate::load::requests;
use crate::load::worker::Worker;
use client::{Fields, Keep, Method};

pub async fn client(worker: &Worker, number: usize, as_txn: bool) {
    let (channel, keyspace) = (worker.channel(number), &worker.workload.keyspace);
    let mut rng = worker.rng(number);
    worker.ready().await;
    while let Some(started) = worker.next().await {
        let key_number = match keyspace.order {
            Order::Random => keyspace.random(&mut rng),
            Order::Sequential => worker.shared.numbers(1) % keyspace.count,
        };
        let (key, value) = (keyspace.key(key_number), worker.value(key_number));
        let value_bytes = value.len();
        let outcome = if as_txn {
            let frame = requests::put_all([(key, value)]);
            let reply = channel.call(Method::Txn, frame, Keep::Head).await;
            reply.and_then(|reply| succeeded(&reply.message))
        } else {
            let frame = requests::put(key, value);
            channel.call(Method::Put, frame, Keep::Head).await.map(drop)
        };
        if outcome.is_ok() {
            worker.stored(value_bytes);
        }
        worker.settle(started, &outcome).await;
    }
}

/// A transaction without a condition always takes its first branch.
pub fn succeeded(txn_response: &[u8]) -> Result<(), client::CallError> {
    match Fields::number(txn_response, 2) {
        Some(1) => Ok(()),
        _ => Err(client::CallError::Reply("unconditional transaction did not succeed")),
    }
}
