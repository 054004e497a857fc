//! Counters after a fixed series of requests. The expected values are those of etcd 3.5, less its internal v2 reads.

use http::Method;

use super::sample;
use crate::tests::client::TestMember;
use crate::tests::v2::watch;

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn v2_requests_are_counted_as_in_etcd() {
    let member = TestMember::start(&[]).await;
    for (method, path, status) in [
        (Method::PUT, "a?value=1", 201),
        (Method::PUT, "a?value=2&prevValue=0", 412),
        (Method::PUT, "a?ttl=malformed", 400),
        (Method::GET, "a?quorum=true", 200),
        (Method::GET, "missing?recursive=true", 404),
    ] {
        assert_eq!(member.http(method, &format!("/v2/keys/{path}")).await.0, status, "{path}");
    }
    let open_watch = watch(&member, "/a?wait=true").await;
    let (_, _, page) = member.http(Method::GET, "/metrics").await;
    for (series, expected) in [
        (r#"etcd_http_received_total{method="PUT"}"#, 2),
        (r#"etcd_http_received_total{method="QGET"}"#, 1),
        (r#"etcd_http_received_total{method="GET"}"#, 1),
        (r#"etcd_http_failed_total{code="412",method="PUT"}"#, 1),
        (r#"etcd_http_failed_total{code="404",method="GET"}"#, 1),
        (r#"etcd_http_successful_duration_seconds_count{method="PUT"}"#, 1),
        (r#"etcd_debugging_store_reads_total{action="getRecursive"}"#, 1),
        (r#"etcd_debugging_store_writes_total{action="compareAndSwap"}"#, 1),
        (r#"etcd_server_apply_duration_seconds_count{op="PUT",success="false",version="v2"}"#, 1),
        ("etcd_debugging_store_watch_requests_total", 1),
        ("etcd_debugging_store_watchers", 1),
    ] {
        assert_eq!(sample(&page, series), Some(expected), "{series}");
    }
    assert_eq!(sample(&page, r#"etcd_http_failed_total{code="400",method="PUT"}"#), None);
    assert_eq!(sample(&page, r#"etcd_http_successful_duration_seconds_count{method="GET"}"#), None);
    drop(open_watch);
    member.running.stop().await;
}
