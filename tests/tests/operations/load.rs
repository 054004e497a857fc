//! Maintenance while clients write.

use std::time::{Duration, Instant};

use quorate_tests::{Client, Cluster, ClusterConfig, Server, eventually, noise, pb};
use tokio::task::JoinSet;

/// The longest that a write may take during defragmentation: too short to hide an election.
const WRITE_MAX: Duration = Duration::from_secs(6);

async fn write(client: &Client, number: usize) -> Duration {
    let request = pb::PutRequest {
        key: format!("k{:03}", number % 500).into(),
        value: noise(2_000),
        ..Default::default()
    };
    let begin = Instant::now();
    client.put(request).await.expect("nothing is refused");
    begin.elapsed()
}

pub async fn defragmenting_under_load_blocks_nobody(server: Server) {
    let cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let mut writers = JoinSet::new();
    for client in cluster.clients() {
        writers.spawn(async move {
            let mut slowest = Duration::ZERO;
            for number in 0..400 {
                slowest = slowest.max(write(&client, number).await);
            }
            slowest
        });
    }
    let mut rounds = 0;
    while writers.try_join_next().is_none() {
        for client in cluster.clients() {
            client.defragment(pb::Empty {}).await.expect("defragmented");
        }
        rounds += 1;
    }
    while let Some(slowest) = writers.join_next().await {
        let slowest = slowest.unwrap();
        assert!(slowest < WRITE_MAX, "a write took {slowest:?} beside {rounds} defragmentations");
    }
    assert!(rounds > 0);
}

pub async fn hashes_agree_while_members_compact_and_write(server: Server) {
    let cluster = Cluster::start_steady(&server, ClusterConfig::of(3)).await;
    let client = cluster.client();
    for number in 0..300 {
        write(&client, number).await;
    }
    client.compact(pb::CompactionRequest { revision: 150, physical: false }).await.unwrap();
    let writer = tokio::spawn(async move {
        for number in 300..600 {
            write(&client, number).await;
        }
    });
    let ask = pb::HashKvRequest { revision: 250 };
    let hash = async |client: &Client| {
        eventually("the hash at 250 after the compaction", async || {
            let answer = client.hash_kv(ask.clone()).await.ok()?;
            (answer.compact_revision == 150).then_some(answer.hash)
        })
        .await
    };
    let mut hashes = Vec::new();
    for _ in 0..3 {
        for client in cluster.clients() {
            hashes.push(hash(&client).await);
        }
    }
    writer.await.unwrap();
    assert!(hashes.windows(2).all(|pair| pair[0] == pair[1]), "{hashes:?}");
}
