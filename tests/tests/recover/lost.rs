//! Recovery after most members have lost their disks.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use quorate_tests::{Client, Cluster, ClusterConfig, Server, eventually, pb};

use crate::recover::program::{WAIT_TIMEOUT, lose, put, recover, values, vote, writes};

/// Writes that have to be acknowledged before the members are lost.
const WRITES_MIN: usize = 200;

/// Writes one key after the other until it cannot; counts what was acknowledged.
async fn write(client: Client, acknowledged: Arc<AtomicUsize>) {
    let client = client.with_timeout(Duration::from_secs(2));
    let mut number = 0;
    while client.put(put(&format!("k/{number:06}"), &number.to_string())).await.is_ok() {
        number += 1;
        acknowledged.store(number, Ordering::Relaxed);
    }
}

/// The leader is among the lost, and the survivor has been killed too.
pub async fn two_of_three_are_destroyed_under_writes_and_come_back(server: Server) {
    let mut cluster = Cluster::start(&server, ClusterConfig::of(3)).await;
    let survivor = cluster.follower().await;
    let lost = [(survivor + 1) % 3, (survivor + 2) % 3];
    let count = Arc::new(AtomicUsize::new(0));
    let writing = tokio::spawn(write(cluster.members[survivor].client(), count.clone()));
    eventually("there are writes", async || {
        (count.load(Ordering::Relaxed) >= WRITES_MIN).then_some(())
    })
    .await;
    for member in lost {
        lose(&mut cluster, member, true);
    }
    writing.await.unwrap();
    let acknowledged = count.load(Ordering::Relaxed);
    let seen = cluster.members[survivor].client().status(pb::Empty {}).await.unwrap();
    let seen = seen.header.unwrap();
    lose(&mut cluster, survivor, false);

    let (went_well, text) = recover(&server, &cluster.members[survivor], &["--dry-run"]);
    assert!(went_well && text.contains("What may be lost") && text.contains("index "), "{text}");
    let (went_well, text) = recover(&server, &cluster.members[survivor], &[]);
    assert!(!went_well && text.contains("confirm with --yes"), "{text}");
    let (went_well, text) = recover(&server, &cluster.members[survivor], &["--yes"]);
    assert!(went_well && text.contains("does not answer"), "{text}");
    cluster.members[survivor].start();
    cluster.members[survivor].ready().await;
    let client = cluster.members[survivor].client();
    all_are_there(&client, acknowledged).await;
    is_new(&client, &seen).await;

    // Restart the lost members with their original flags and empty disks.
    for member in lost {
        cluster.members[member].start();
    }
    for member in lost {
        cluster.members[member].ready_within(WAIT_TIMEOUT).await;
        writes(&cluster.members[member], "back").await;
        all_are_there(&cluster.members[member].client(), acknowledged).await;
    }
    vote(&client, 3).await;

    // Lose the quorum again, with a rejoined member as the survivor.
    for member in [survivor, lost[0]] {
        lose(&mut cluster, member, true);
    }
    lose(&mut cluster, lost[1], false);
    let (went_well, text) = recover(&server, &cluster.members[lost[1]], &["--yes"]);
    assert!(went_well, "{text}");
    cluster.members[lost[1]].start();
    cluster.members[lost[1]].ready().await;
    all_are_there(&cluster.members[lost[1]].client(), acknowledged).await;
    cluster.members[survivor].start();
    cluster.members[survivor].ready_within(WAIT_TIMEOUT).await;
}

async fn all_are_there(client: &Client, acknowledged: usize) {
    let found = values(client).await;
    let expected: Vec<String> = (0..acknowledged).map(|number| number.to_string()).collect();
    assert!(found.len() >= acknowledged, "{} of {acknowledged} are there", found.len());
    // The one unacknowledged write may have been applied.
    assert!(found.len() <= acknowledged + 1 && found[..acknowledged] == expected);
}

/// Checks that no revision a client has seen is reused, and that watchers are told to list again.
async fn is_new(client: &Client, seen: &pb::Header) {
    let now = client.status(pb::Empty {}).await.unwrap().header.unwrap();
    assert!(now.revision > seen.revision + 1_000_000, "{now:?} after {seen:?}");
    assert!(now.cluster_id != seen.cluster_id && now.member_id == seen.member_id);
    let watch = pb::WatchCreateRequest {
        key: "k/000001".into(),
        start_revision: seen.revision + 1,
        ..Default::default()
    };
    let mut watching = client.watch().await.unwrap();
    watching.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(watch)) }).await;
    let mut answer = watching.expect().await;
    if !answer.canceled {
        answer = watching.expect().await;
    }
    assert!(answer.canceled && answer.compact_revision >= now.revision - 10, "{answer:?}");
}
