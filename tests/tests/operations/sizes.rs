//! The database sizes that members report.

use bytes::Bytes;
use quorate_tests::{Client, Cluster, ClusterConfig, Server, eventually, pb};

const ROUNDS: usize = 100;
/// A value size at which each row once took its own overflow page.
const VALUE_BYTES: usize = 1_100;
/// etcd's fragmentation alert fires above this ratio of size to size in use.
const SHARE_MAX: i64 = 2;

async fn write(client: &Client, round: usize) -> i64 {
    let put = |number| pb::PutRequest {
        key: format!("k{number:03}").into(),
        value: Bytes::from(vec![round as u8; VALUE_BYTES]),
        ..Default::default()
    };
    let op = |number| pb::RequestOp { request: Some(pb::Request::Put(put(number))) };
    let request = pb::TxnRequest { success: (0..100).map(op).collect(), ..Default::default() };
    client.txn(request).await.unwrap().header.unwrap().revision
}

/// The size and the size in use, once all writes have reached the database.
async fn sizes(client: &Client, in_use: i64) -> i64 {
    eventually("the writes have reached the database", async || {
        let status = client.status(pb::Empty {}).await.ok()?;
        (status.db_size_in_use == in_use && status.db_size > in_use).then_some(status.db_size)
    })
    .await
}

/// Regression: the size included SQLite's write-ahead file, whose length depends on recent load.
pub async fn reported(server: Server) {
    let cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let client = cluster.client();
    let mut revision = 0;
    for round in 0..ROUNDS {
        revision = write(&client, round).await;
    }
    let in_use = client.status(pb::Empty {}).await.unwrap().db_size_in_use;
    assert!(in_use > (ROUNDS * 100 * VALUE_BYTES) as i64);
    let mut all = Vec::new();
    for client in cluster.clients() {
        all.push(sizes(&client, in_use).await);
    }
    let (least, most) = (*all.iter().min().unwrap(), *all.iter().max().unwrap());
    assert!(most - least <= most / 20, "{all:?} for {in_use} in use");
    assert!(most * 10 <= in_use * 13, "{all:?} for {in_use} in use");

    client.compact(pb::CompactionRequest { revision, physical: true }).await.unwrap();
    for client in cluster.clients() {
        eventually("the database has shrunk to the size of its data", async || {
            client.defragment(pb::Empty {}).await.ok()?;
            let status = client.status(pb::Empty {}).await.ok()?;
            let is_small = status.db_size <= SHARE_MAX * status.db_size_in_use;
            (is_small && status.db_size_in_use < in_use / 50).then_some(())
        })
        .await;
    }
}
