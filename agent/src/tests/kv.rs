//! The KV service over a real connection.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    CompactionRequest, CompactionResponse, PutRequest, RangeRequest, RangeResponse,
    RangeStreamResponse, RequestOp, TxnRequest, TxnResponse,
};
use bytes::{Buf, Bytes};
use http_body_util::BodyExt;
use prost::Message;

use super::client::{TestMember, refusal};
use crate::member::model::caller::CallerId;
use crate::services::kv::LongRange;
use transport::rpc::frame::Frame;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn errors_have_etcds_codes_and_texts() {
    let member = TestMember::start(&["--max-request-bytes=1000"]).await;
    let empty = (3, "etcdserver: key is not provided".to_owned());
    assert_eq!(member.put("", b"v").await.unwrap_err(), empty);
    let large = (3, "etcdserver: request is too large".to_owned());
    assert_eq!(member.put("k", &[0; 1001]).await.unwrap_err(), large);
    let text = format!("grpc: received message larger than max ({} vs. {})", 600_009, 525_288);
    assert_eq!(member.put("k", &[0; 600_002]).await.unwrap_err(), (8, text));
    let future = RangeRequest { key: "k".into(), revision: 99, ..Default::default() };
    let refused = member.unary::<_, RangeResponse>("KV/Range", &future).await.unwrap_err();
    let text = "etcdserver: mvcc: required revision is a future revision".to_owned();
    assert_eq!(refused, (11, text));
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_that_only_reads_does_not_enter_the_log() {
    let member = TestMember::start(&[]).await;
    member.put("k", b"v").await.expect("accepted");
    let range = RangeRequest { key: "k".into(), ..Default::default() };
    let range = RequestOp { request: Some(Request::RequestRange(range)) };
    let reading = TxnRequest { success: vec![range.clone()], ..Default::default() };
    let (_, _, before) = member.http(http::Method::GET, "/metrics").await;
    // A new member also proposes a few entries of its own.
    const READS: u64 = 20;
    for _ in 0..READS {
        let read: TxnResponse = member.unary("KV/Txn", &reading).await.expect("accepted");
        assert_eq!((read.succeeded, read.responses.len()), (true, 1));
    }
    let (_, _, after) = member.http(http::Method::GET, "/metrics").await;
    let applied = |page: &str| -> u64 {
        let name = "etcd_server_proposals_applied_total ";
        let value = page.lines().find_map(|line| line.strip_prefix(name)).expect("the gauge");
        value.parse().expect("a number")
    };
    assert!(applied(&after) - applied(&before) < READS / 2, "{after}");
    let put = PutRequest { key: "k".into(), value: "w".into(), ..Default::default() };
    let put = RequestOp { request: Some(Request::RequestPut(put)) };
    let writing = TxnRequest { success: vec![put, range], ..Default::default() };
    let wrote: TxnResponse = member.unary("KV/Txn", &writing).await.expect("accepted");
    assert_eq!(wrote.header.expect("a header").revision, 3);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn range_stream_chunks_add_up_to_the_range() {
    let member = TestMember::start(&[]).await;
    for number in 0..60 {
        member.put(&format!("k{number:02}"), &[b'v'; 100]).await.expect("accepted");
    }
    let all = RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
    let whole: RangeResponse = member.unary("KV/Range", &all).await.expect("readable");
    let mut frame = Frame::encode(&all);
    let request = frame.copy_to_bytes(frame.remaining());
    let (head, mut body, trailers) = member.call("etcdserverpb.KV/RangeStream", request).await;
    assert_eq!(refusal(&head, &trailers), Ok(()));
    let mut chunks = Vec::new();
    while !body.is_empty() {
        chunks.push(take_chunk(&mut body));
    }
    assert!(chunks.len() > 1);
    let last = chunks.last().expect("a chunk");
    assert_eq!((last.count, last.more, last.header), (60, false, whole.header));
    let kvs: Vec<_> = chunks.into_iter().flat_map(|chunk| chunk.kvs).collect();
    assert_eq!(kvs, whole.kvs);
    member.running.stop().await;
}

fn take_chunk(body: &mut Bytes) -> RangeResponse {
    body.advance(1);
    let length = body.get_u32() as usize;
    let message = RangeStreamResponse::decode(body.split_to(length)).expect("a chunk");
    message.range_response.expect("a range")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_physical_compaction_waits_until_the_rows_are_gone() {
    let member = TestMember::start(&["--compaction-batch-limit=2"]).await;
    for _ in 0..10 {
        member.put("k", b"v").await.expect("accepted");
    }
    let compact = CompactionRequest { revision: 8, physical: true };
    let _: CompactionResponse = member.unary("KV/Compact", &compact).await.expect("accepted");
    let again = member.unary::<_, CompactionResponse>("KV/Compact", &compact).await.unwrap_err();
    let text = "etcdserver: mvcc: required revision has been compacted".to_owned();
    assert_eq!(again, (11, text));
    let old = RangeRequest { key: "k".into(), revision: 8, ..Default::default() };
    let read: RangeResponse = member.unary("KV/Range", &old).await.expect("still readable");
    assert_eq!(read.kvs[0].mod_revision, 8);
    member.running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_physical_compaction_waits_for_a_reader_that_pins_its_rows() {
    let member = TestMember::start(&[]).await;
    for number in 0..30 {
        member.put(&format!("k{number:02}"), &[b'v'; 100]).await.expect("accepted");
    }
    let inner = member.lifecycle.member().expect("the member is serving");
    let store = &inner.store;
    let all = RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
    let mut reader = store.range_stream(all, Default::default(), 200).expect("readable");
    reader.next().expect("a chunk").expect("readable");
    let pinned = store.current_revision();
    member.put("k29", b"w").await.expect("accepted");
    let compact = CompactionRequest { revision: pinned + 1, physical: true };
    let trimmed = || store.read(|store| store.trimmed_revision());
    let compacting = async {
        let _: CompactionResponse = member.unary("KV/Compact", &compact).await.expect("accepted");
        assert_eq!(trimmed(), pinned + 1);
    };
    let reading = async {
        inner.applied.removed_up_to(pinned).await;
        assert_eq!(trimmed(), pinned);
        drop(reader);
    };
    tokio::join!(compacting, reading);
    member.running.stop().await;
}

/// Regression test: the response ended in the middle of its message, which clients report as `unexpected EOF`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expired_list_completes_its_message_and_ends_with_the_error() {
    const KEYS: usize = 8;
    let member = TestMember::start(&[]).await;
    for number in 0..KEYS {
        member.put(&format!("k{number}"), &vec![7; 300_000]).await.expect("accepted");
    }
    let inner = member.lifecycle.member().expect("the member is serving");
    let all = RangeRequest { key: "k".into(), range_end: "l".into(), ..Default::default() };
    let list = LongRange::open(&inner, CallerId::default(), all).await.expect("readable");
    let (message_bytes, mut frames) = (list.message_bytes(), list.frames());
    let first = frames.frame().await.expect("a frame").expect("no error");
    let mut body = first.into_data().expect("data").into_bytes().to_vec();
    let revision = member.put("z", b"").await.expect("accepted").header.expect("a header").revision;
    let compact = CompactionRequest { revision, physical: false };
    let _: CompactionResponse = member.unary("KV/Compact", &compact).await.expect("accepted");
    inner.store.expire_readers(revision);
    let trailers = loop {
        match frames.frame().await.expect("a frame").expect("no error").into_data() {
            Ok(data) => body.extend(data.into_bytes()),
            Err(frame) => break frame.into_trailers().expect("trailers"),
        }
    };
    assert_eq!(body.len(), 5 + message_bytes);
    assert!(RangeResponse::decode(&body[5..]).expect("a valid message").kvs.len() < KEYS);
    let compacted = (11, api::Error::Compacted.text().to_owned());
    assert_eq!(refusal(&Default::default(), &trailers), Err(compacted));
    member.running.stop().await;
}
