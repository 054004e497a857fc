//! Exceeding the quota, and recovering from it.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, AlarmResponse, AlarmType, CompactionRequest, CompactionResponse,
    DefragmentRequest, DefragmentResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest,
    RequestOp, StatusRequest, StatusResponse, TxnRequest, TxnResponse,
};
use client::details::{FindingsRequest, FindingsResponse};

use super::client::{TestMember, eventually};
use super::metrics::sample;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_are_rejected_over_quota_until_space_is_freed() {
    let member = TestMember::start(&["--quota-backend-bytes=10000"]).await;
    let refused =
        eventually("the quota to be reached", async || member.put("k", &[0; 1000]).await.err())
            .await;
    assert_eq!(refused, (8, "etcdserver: mvcc: database space exceeded".to_owned()));
    let alarms: AlarmResponse =
        member.unary("Maintenance/Alarm", &AlarmRequest::default()).await.expect("listed");
    assert_eq!(alarms.alarms[0].alarm, AlarmType::Nospace as i32);
    let (status, _, body) = member.http(http::Method::GET, "/health").await;
    let reason = "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}\n";
    assert_eq!((status, body.as_str()), (503, reason));

    let findings = async |wants_findings| {
        let request = FindingsRequest { wants_findings };
        let response: FindingsResponse =
            member.unary("Maintenance/Status", &request).await.expect("a status");
        response.findings
    };
    assert_eq!(findings(false).await, []);
    let found = findings(true).await;
    assert_eq!(Vec::from_iter(found.iter().map(|it| &it.kind)), ["no_space", "no_backup"]);
    assert!(!found[0].message.contains("prefix"), "any user may ask: {found:?}");
    let (_, _, page) = member.http(http::Method::GET, "/metrics").await;
    assert_eq!(sample(&page, "quorate_findings{kind=\"no_space\"}"), Some(1));

    assert_eq!(member.get("k").await.count, 1, "reads are served");
    let delete = DeleteRangeRequest { key: "k".into(), ..Default::default() };
    let deleted: DeleteRangeResponse =
        member.unary("KV/DeleteRange", &delete).await.expect("deletions are accepted");
    let revision = deleted.header.expect("a header").revision;
    let compact = CompactionRequest { revision, physical: false };
    let _: CompactionResponse = member.unary("KV/Compact", &compact).await.expect("accepted");
    eventually("writes to be accepted", async || member.put("k", b"v").await.ok()).await;
    member.running.stop().await;
}

/// Regression: `dbSize` included SQLite's overhead, so it was up to 144% of the quota at NOSPACE, and the overhead
/// looked like fragmentation.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn size_reaches_the_quota_at_nospace_for_values_of_any_size() {
    const QUOTA_BYTES: i64 = 1 << 20;
    for value_bytes in [16_usize, 1_400, 2_100] {
        let member = TestMember::start(&[&format!("--quota-backend-bytes={QUOTA_BYTES}")]).await;
        let put = |number: usize| {
            let (key, value) = (format!("{number:032}").into(), vec![0_u8; value_bytes].into());
            let put = PutRequest { key, value, ..Default::default() };
            RequestOp { request: Some(Request::RequestPut(put)) }
        };
        let success = (0..(32_000 / value_bytes).min(128)).map(put).collect();
        let txn = TxnRequest { success, ..Default::default() };
        let refused = loop {
            if let Err((code, _)) = member.unary::<_, TxnResponse>("KV/Txn", &txn).await {
                break code;
            }
        };
        assert_eq!(refused, 8);
        let defragment = DefragmentRequest::default();
        let _: DefragmentResponse =
            member.unary("Maintenance/Defragment", &defragment).await.expect("defragmented");

        let status: StatusResponse =
            member.unary("Maintenance/Status", &StatusRequest::default()).await.expect("a status");
        let percent = status.db_size * 100 / QUOTA_BYTES;
        assert!((95..=102).contains(&percent), "{percent}% with values of {value_bytes} bytes");
        assert_eq!(status.db_size_in_use, status.db_size);
        let (_, _, page) = member.http(http::Method::GET, "/metrics").await;
        let size = Some(status.db_size.unsigned_abs());
        assert_eq!(sample(&page, "etcd_mvcc_db_total_size_in_bytes"), size);
        assert_eq!(sample(&page, "etcd_mvcc_db_total_size_in_use_in_bytes"), size);
        let is_smaller = sample(&page, "quorate_database_file_bytes") < size;
        assert_eq!(is_smaller, value_bytes > 16, "only long values are compressed");
        member.running.stop().await;
    }
}
