//! Requests whose cost is a multiple of their size.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{
    DeleteRangeRequest, DeleteRangeResponse, PutRequest, RangeRequest, RequestOp, TxnRequest,
    TxnResponse,
};
use http::Method;

use super::client::TestMember;

const KEYS: usize = 4;
const VALUE_BYTES: usize = 1_000_000;
const RESOURCE_EXHAUSTED: i32 = 8;
const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

async fn filled(flags: &[&str]) -> TestMember {
    let member = TestMember::start(flags).await;
    for number in 0..KEYS {
        let put = member.put(&format!("k{number}"), &vec![b'x'; VALUE_BYTES]).await;
        put.expect("accepted");
    }
    member
}

fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

/// Reads all keys `count` times, then writes `z` if `writes`.
fn reads(count: usize, writes: bool) -> TxnRequest {
    let range = RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
    let mut success = vec![op(Request::RequestRange(range)); count];
    let put = PutRequest { key: "z".into(), ..Default::default() };
    success.extend(writes.then(|| op(Request::RequestPut(put))));
    TxnRequest { success, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_responses_of_transactions_and_deletions_arrive_whole() {
    let member = filled(&[]).await;
    let mut pairs = Vec::new();
    for writes in [false, true] {
        let response: TxnResponse =
            member.unary("KV/Txn", &reads(2, writes)).await.expect("accepted");
        assert_ne!(response.header.expect("a header").cluster_id, 0);
        assert_eq!(response.responses.len(), 2 + usize::from(writes));
        let Some(Response::ResponseRange(range)) = &response.responses[1].response else {
            panic!("not a range");
        };
        pairs.clone_from(&range.kvs);
        assert_eq!(pairs.iter().map(|pair| pair.value.len()).sum::<usize>(), KEYS * VALUE_BYTES);
    }
    let delete = DeleteRangeRequest { key: "k".into(), range_end: "l".into(), prev_kv: true };
    let deleted: DeleteRangeResponse =
        member.unary("KV/DeleteRange", &delete).await.expect("accepted");
    assert!(deleted.prev_kvs == pairs);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_with_an_oversized_response_is_applied_and_the_error_says_so() {
    let member = filled(&["--max-txn-ops=1000"]).await;
    for writes in [false, true] {
        let refused = member.unary::<_, TxnResponse>("KV/Txn", &reads(600, writes)).await;
        let (code, text) = refused.expect_err("over 2 GiB");
        assert_eq!(code, RESOURCE_EXHAUSTED, "{text}");
        assert_eq!(text.contains("was applied at revision 6"), writes, "{text}");
        assert_eq!(member.get("z").await.count, i64::from(writes));
    }
    let ranges = r#"{"request_range":{"key":"aw==","range_end":"bA=="}},"#.repeat(100);
    let body = format!(r#"{{"success":[{ranges}{{"request_put":{{"key":"eQ=="}}}}]}}"#);
    let (status, _, text) = member.http_with(Method::POST, "/v3/kv/txn", &[], &body).await;
    assert!(status == 429 && text.contains("was applied at revision 7"), "{status} {text}");
    assert_eq!(member.get("y").await.count, 1);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn values_that_a_put_keeps_count_against_the_quota() {
    let member = filled(&["--quota-backend-bytes=4500000"]).await;
    let put = PutRequest { key: "k0".into(), ignore_value: true, ..Default::default() };
    let txn = TxnRequest { success: vec![op(Request::RequestPut(put))], ..Default::default() };
    let (_, text) = member.unary::<_, TxnResponse>("KV/Txn", &txn).await.expect_err("over quota");
    assert_eq!(text, "etcdserver: mvcc: database space exceeded");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lock_is_acquired_behind_a_large_value() {
    let member = filled(&[]).await;
    let value = "eHh4".repeat(VALUE_BYTES / 4);
    let grant = r#"{"ID":7,"TTL":600}"#;
    assert_eq!(member.http_with(Method::POST, "/v3/lease/grant", &[], grant).await.0, 200);
    let campaign = format!(r#"{{"name":"ZQ==","lease":7,"value":"{value}"}}"#);
    let (status, _, text) =
        member.http_with(Method::POST, "/v3/election/campaign", &[], &campaign).await;
    assert!(status == 200 && text.contains("leader"), "{status} {text}");
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn v2_rejects_long_deep_paths_and_oversized_forms() {
    let member = TestMember::start(&[]).await;
    let put = async |path: &str, form: &str| {
        let path = format!("/v2/keys{path}");
        let (status, _, text) = member.http_with(Method::PUT, &path, &[FORM], form).await;
        (status, text)
    };
    let part = format!("/{}", "a".repeat(50));
    let (status, text) = put(&part.repeat(200), "value=1").await;
    assert!(status == 400 && text.contains("directories"), "{status} {text}");
    // Directories that exist do not count.
    for depth in [130, 180, 200] {
        assert_eq!(put(&format!("{}/key", part.repeat(depth)), "value=1").await.0, 201);
    }
    let (status, _, listing) = member.http(Method::GET, "/v2/keys?recursive=true").await;
    assert_eq!((status, listing.matches(r#""value":"1""#).count()), (200, 3));
    let (status, text) = put("/b", &"a&".repeat(20_000)).await;
    assert!(status == 400 && text.contains("parameters"), "{status} {text}");
    member.running.stop().await;
}
