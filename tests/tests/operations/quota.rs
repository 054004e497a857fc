//! Exceeding the backend quota.

use bytes::Bytes;
use quorate_tests::{Client, Cluster, ClusterConfig, Server, WebRequest, eventually, fetch, pb};
use tonic::Code;

async fn put(client: &Client, number: usize) -> Result<i64, tonic::Status> {
    let key = format!("k{number:03}").into();
    let request =
        pb::PutRequest { key, value: Bytes::from(vec![b'v'; 1_000]), ..Default::default() };
    client.put(request).await.map(|answer| answer.header.unwrap().revision)
}

/// etcd needs a manual defragmentation and alarm disarm to recover. Quorate always accepts deletes and compactions, and
/// they are enough.
pub async fn delete_and_compact_succeed_over_quota(server: Server) {
    let shape = ClusterConfig::of(3).flag("--quota-backend-bytes=100000");
    let cluster = Cluster::start(&server, shape).await;
    let client = cluster.client();
    let mut written = 0;
    let refusal = loop {
        match put(&client, written).await {
            Ok(_) => written += 1,
            Err(status) => break status,
        }
    };
    assert_eq!(refusal.code(), Code::ResourceExhausted);
    assert!((50..100).contains(&written), "{written} keys of a kilobyte in 100 kB");
    let page =
        fetch(WebRequest::get(&cluster.members[0].client_address(), "/metrics")).await.unwrap();
    let low = page.body.lines().find_map(|line| line.strip_prefix("quorate_quota_low "));
    assert_eq!(
        low.and_then(|value| value.parse().ok()),
        Some(1.0),
        "the low-quota warning is raised first"
    );

    // Deletes also write to the database, but every member accepts them until no key is left.
    let mut revision = 0;
    for number in 0..written {
        let client = cluster.members[number % 3].client();
        let key = format!("k{number:03}").into();
        let delete = pb::DeleteRangeRequest { key, ..Default::default() };
        let answer = client.delete_range(delete).await.expect("deletions fit");
        assert_eq!(answer.deleted, 1);
        revision = answer.header.unwrap().revision;
    }
    // Now the history uses up the quota.
    assert_eq!(put(&client, 0).await.unwrap_err().code(), Code::ResourceExhausted);
    let compact = pb::CompactionRequest { revision, physical: true };
    client.compact(compact).await.expect("a compaction fits");
    for client in cluster.clients() {
        eventually("writes", async || put(&client, 0).await.ok()).await;
        let alarms = client.alarm(pb::AlarmRequest::default()).await.unwrap().alarms;
        assert_eq!(alarms, []);
    }
}

/// The member that raised the alarm is down, so the others have to clear it.
pub async fn alarm_clears_once_deleted_keys_are_compacted(server: Server) {
    let shape =
        ClusterConfig::of(3).flag("--quota-backend-bytes=100000").flag("--quota-compaction=on");
    let mut cluster = Cluster::start(&server, shape).await;
    let follower = (cluster.leader().await + 1) % 3;
    let client = cluster.members[follower].client();
    let mut written = 0;
    while put(&client, written).await.is_ok() {
        written += 1;
    }
    cluster.members[follower].kill();

    let client = cluster.members[(follower + 1) % 3].client();
    assert_eq!(put(&client, 0).await.unwrap_err().code(), Code::ResourceExhausted);
    let (key, range_end) = ("k".into(), "k050".into());
    let delete = pb::DeleteRangeRequest { key, range_end, ..Default::default() };
    assert_eq!(client.delete_range(delete).await.unwrap().deleted, 50);
    eventually("writes", async || put(&client, 0).await.ok()).await;
    for _ in 0..300 {
        put(&client, 0).await.expect("history never fills the quota");
    }
}
