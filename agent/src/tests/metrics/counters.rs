//! Counters after a fixed series of requests. etcd 3.5 shows the same values after the same requests.

use http::Method;

use super::sample;
use crate::tests::client::TestMember;

async fn post(member: &TestMember, path: &str, body: &str) {
    let (status, _, text) = member.http_with(Method::POST, path, &[], body).await;
    assert_eq!(status, 200, "{text}");
}

/// The ranges, puts, deletions and transactions so far.
async fn operations(member: &TestMember) -> [u64; 4] {
    let (_, _, page) = member.http(Method::GET, "/metrics").await;
    ["range", "put", "delete", "txn"]
        .map(|name| sample(&page, &format!("etcd_mvcc_{name}_total")).expect("exported"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn key_operations_are_counted_as_in_etcd() {
    let member = TestMember::start(&[]).await;
    for (path, body, expected) in [
        ("lease/grant", r#"{"ID":7,"TTL":600}"#, [0, 0, 0, 0]),
        ("kv/put", r#"{"key":"YQ==","value":"eHl6","lease":7}"#, [0, 1, 0, 0]),
        ("kv/put", r#"{"key":"Yg==","lease":7,"prev_kv":true}"#, [1, 1, 0, 1]),
        ("kv/range", r#"{"key":"YQ=="}"#, [1, 0, 0, 0]),
        ("kv/deleterange", r#"{"key":"eg=="}"#, [0, 0, 1, 0]),
        (
            "kv/txn",
            r#"{"compare":[{"key":"Yw=="}],"success":[{"request_put":{"key":"Yw=="}}]}"#,
            [1, 1, 0, 0],
        ),
        (
            "kv/txn",
            r#"{"compare":[{"key":"Yw=="}],"failure":[{"request_range":{"key":"Yw=="}}]}"#,
            [2, 0, 0, 1],
        ),
        (
            "kv/txn",
            r#"{"success":[{"request_range":{"key":"YQ=="}},
                {"request_txn":{"success":[{"request_delete_range":{"key":"Yw=="}}]}}]}"#,
            [1, 0, 1, 1],
        ),
        ("lock/lock", r#"{"name":"bA==","lease":7}"#, [2, 1, 0, 1]),
        ("lease/revoke", r#"{"ID":7}"#, [0, 0, 3, 1]),
    ] {
        let before = operations(&member).await;
        post(&member, &format!("/v3/{path}"), body).await;
        let after = operations(&member).await;
        let added: [u64; 4] = std::array::from_fn(|at| after[at] - before[at]);
        assert_eq!(added, expected, "{path} {body}");
    }
    let (_, _, page) = member.http(Method::GET, "/metrics").await;
    assert_eq!(sample(&page, "etcd_debugging_mvcc_total_put_size_in_bytes"), Some(9));
    member.running.stop().await;
}
