//! Test data for a source cluster, and a comparison that is independent of the tool's own.

use std::time::Duration;

use futures::future::join_all;
use quorate_tests::{Client, Cluster, eventually_within, pb};

use crate::migrate::tool::ctl;

pub fn put(key: &str, lease: i64) -> pb::Request {
    let value = format!("{:0256x}", rand::random::<u64>()).into();
    pb::Request::Put(pb::PutRequest {
        key: key.to_owned().into(),
        value,
        lease,
        ..Default::default()
    })
}

pub fn delete(key: &str, end: &str) -> pb::Request {
    let (key, range_end) = (key.to_owned().into(), end.to_owned().into());
    pb::Request::DeleteRange(pb::DeleteRangeRequest { key, range_end, ..Default::default() })
}

pub fn txn(requests: impl IntoIterator<Item = pb::Request>) -> pb::TxnRequest {
    let success = requests.into_iter().map(|it| pb::RequestOp { request: Some(it) }).collect();
    pb::TxnRequest { success, ..Default::default() }
}

/// Applies the requests in one transaction, and so in one revision.
pub async fn write(client: &Client, requests: impl IntoIterator<Item = pb::Request>) {
    client.txn(txn(requests)).await.unwrap();
}

pub async fn grant(client: &Client, ttl: i64) -> i64 {
    client.lease_grant(pb::LeaseGrantRequest { ttl, id: 0 }).await.unwrap().id
}

/// Concurrent clients create, update and delete keys over a few hundred revisions.
pub async fn churn(client: &Client) {
    let writers = (0..16).map(async |writer| {
        for round in 0..15 {
            let key = format!("churn/{}", (writer * 7 + round) % 24);
            write(
                client,
                [if (writer + round) % 4 == 0 { delete(&key, "") } else { put(&key, 0) }],
            )
            .await;
        }
    });
    join_all(writers).await;
}

pub async fn revision(cluster: &Cluster) -> i64 {
    let request = pb::RangeRequest { key: "-".into(), ..Default::default() };
    let ask = async || cluster.client().range(request.clone()).await.ok();
    quorate_tests::eventually("an answer", ask).await.header.unwrap().revision
}

pub async fn reaches(cluster: &Cluster, wanted: i64) {
    let has = async || (revision(cluster).await >= wanted).then_some(());
    eventually_within(Duration::from_secs(120), "the revision is reached", has).await;
}

/// Compares keys, every event after `since`, leases, users and roles.
pub async fn assert_same(one: &Cluster, other: &Cluster, since: i64) {
    assert_eq!(revision(one).await, revision(other).await);
    let all = pb::RangeRequest { key: "\0".into(), range_end: "\0".into(), ..Default::default() };
    let keys = async |cluster: &Cluster| cluster.client().range(all.clone()).await.unwrap().kvs;
    assert!(keys(one).await == keys(other).await, "the keys differ");
    assert!(events(one, since).await == events(other, since).await, "the histories differ");
    assert_eq!(leases(one).await, leases(other).await);
    assert_eq!(users_and_roles(one, "").await, users_and_roles(other, "").await);
}

/// Users and roles as printed for a client that logs in with these flags.
pub async fn users_and_roles(cluster: &Cluster, login: &str) -> String {
    let mut all = String::new();
    for kind in ["user", "role"] {
        for name in ctl(cluster, &format!("{login} {kind} list")).await.lines() {
            all += name;
            // Releases differ in what they show of the built-in role.
            if (kind, name) != ("role", "root") {
                all += &ctl(cluster, &format!("{login} {kind} get {name}")).await;
            }
        }
    }
    all
}

async fn events(cluster: &Cluster, since: i64) -> Vec<pb::KeyValue> {
    let (key, range_end, start_revision) = ("\0".into(), "\0".into(), since + 1);
    let create = pb::WatchCreateRequest { key, range_end, start_revision, ..Default::default() };
    let mut watch = cluster.client().watch().await.unwrap();
    watch.send(pb::WatchRequest { ask: Some(pb::WatchAsk::Create(create)) }).await;
    let (mut events, last) = (Vec::<pb::KeyValue>::new(), revision(cluster).await);
    while events.last().map_or(since, |event| event.mod_revision) < last {
        events.extend(watch.expect().await.events.into_iter().filter_map(|event| event.kv));
    }
    events
}

async fn leases(cluster: &Cluster) -> Vec<(i64, i64)> {
    let (client, mut ttls) = (cluster.client(), Vec::new());
    for id in client.lease_leases(pb::Empty {}).await.unwrap().leases.iter().map(|it| it.id) {
        let asked = client.lease_time_to_live(pb::LeaseTimeToLiveRequest { id, keys: false });
        ttls.push((id, asked.await.unwrap().granted_ttl));
    }
    ttls.sort_unstable();
    ttls
}
