//! The service over a real store with its history in memory; a client that speaks gRPC frames.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    CompactionRequest, DeleteRangeRequest, PutRequest, ResponseHeader, WatchCancelRequest,
    WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use bytes::Bytes;
use http::HeaderMap;
use http_body::{Body, Frame};
use http_body_util::BodyExt;
use parking_lot::Mutex;
use prost::Message;
use store::watch::{Limits, WatchHistory};
use store::{
    Change, Command, CommandId, History, HistoryError, MemberId, Op, Options as StoreOptions,
    Record, Revision, RowKind, SharedStore, Store,
};
use tokio::sync::mpsc;

use super::{Guard, Hub, Options, StorePast, WatchService, WatchSource};

/// A test that waits longer than this has failed.
const DEADLINE: Duration = Duration::from_secs(20);

#[derive(Default)]
struct Rows {
    stored: Mutex<BTreeMap<Revision, (RowKind, Record)>>,
    before_next_scan: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl History for Rows {
    fn load(&self, revision: Revision) -> Result<Record, HistoryError> {
        let rows = self.stored.lock();
        let (_, record) = rows.get(&revision).ok_or(HistoryError::Missing(revision))?;
        Ok(record.clone())
    }

    fn scan_encoded(
        &self,
        first: Revision,
        to: i64,
        visit: &mut store::EncodedRowVisitor<'_>,
    ) -> Result<(), HistoryError> {
        if let Some(action) = self.before_next_scan.lock().take() {
            action();
        }
        let range = first..Revision::new(to + 1, 0).max(first);
        let copy = |(revision, row): (&Revision, &(RowKind, Record))| (*revision, row.clone());
        let rows: Vec<_> = self.stored.lock().range(range).map(copy).collect();
        for (revision, (kind, record)) in rows {
            if visit(revision, kind, record.as_bytes()).is_break() {
                break;
            }
        }
        Ok(())
    }
}

struct Member {
    past: StorePast,
}

impl WatchSource for Member {
    fn past(&self) -> &dyn WatchHistory {
        &self.past
    }

    fn header(&self) -> ResponseHeader {
        let revision = self.past.store().current_revision();
        ResponseHeader { cluster_id: 1, member_id: 2, revision, raft_term: 3 }
    }

    fn history_failed(&self, error: &HistoryError) {
        panic!("{error}");
    }
}

/// A member without consensus: commands are applied where they are made.
struct WatchFixture {
    rows: Arc<Rows>,
    member: Arc<Member>,
    hub: Arc<Hub>,
    service: WatchService,
    sequence: AtomicU64,
}

fn options() -> Options {
    Options {
        limits: Limits::default(),
        progress_interval: Duration::from_millis(100),
        request_bytes_max: 1 << 20,
    }
}

impl WatchFixture {
    /// Must be called on a runtime: the hub's task is started.
    fn start(options: Options) -> Self {
        let rows = Arc::new(Rows::default());
        let store = Store::new(StoreOptions {
            unpacked_deletion_bytes_max: 1000,
            ..StoreOptions::default()
        });
        let store = Arc::new(SharedStore::new(store, rows.clone()));
        let past = StorePast::new(store, rows.clone());
        let member = Arc::new(Member { past });
        let hub = Arc::new(Hub::new(options));
        host::task::spawn(hub.clone().run(member.clone()));
        let service = WatchService::new(hub.clone(), member.clone());
        Self { rows, member, hub, service, sequence: AtomicU64::new(0) }
    }

    fn apply(&self, op: Op) {
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        let command = Command::new(CommandId { member: MemberId(2), sequence }, op);
        let (mut outcomes, mut changes) = (Vec::new(), Vec::new());
        let store = self.member.past.store();
        store.apply(&[command], &mut outcomes, &mut changes).unwrap();
        for outcome in outcomes {
            outcome.unwrap();
        }
        for (revision, kind, encoded) in changes.iter().flat_map(Change::rows) {
            let record = Record::from_encoded(encoded).unwrap();
            self.rows.stored.lock().insert(revision, (kind, record));
        }
        self.hub.applied(&changes, store.current_revision());
    }

    fn put(&self, key: &str, value: &[u8]) {
        let (key, value) = (Bytes::copy_from_slice(key.as_bytes()), Bytes::copy_from_slice(value));
        self.apply(Op::Put(PutRequest { key, value, ..PutRequest::default() }));
    }

    fn open(&self) -> Client {
        self.open_with(false)
    }

    fn open_with(&self, splits_messages: bool) -> Client {
        let (requests, receiver) = mpsc::unbounded_channel();
        let mut stream = self.service.open(Guard::open(), Requests(receiver));
        if splits_messages {
            stream.split_messages();
        }
        let body = tonic::body::Body::new(stream);
        Client { requests: Some(requests), body, unread: Vec::new() }
    }
}

/// A request body fed through a channel; `None` in it breaks the body.
struct Requests(mpsc::UnboundedReceiver<Option<Bytes>>);

impl Body for Requests {
    type Data = Bytes;
    type Error = tonic::Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, tonic::Status>>> {
        self.0.poll_recv(cx).map(|next| match next {
            Some(Some(bytes)) => Some(Ok(Frame::data(bytes))),
            Some(None) => Some(Err(tonic::Status::unknown("the connection broke"))),
            None => None,
        })
    }
}

struct Client {
    requests: Option<mpsc::UnboundedSender<Option<Bytes>>>,
    body: tonic::body::Body,
    unread: Vec<u8>,
}

impl Client {
    fn send(&self, request: RequestUnion) {
        let message = WatchRequest { request_union: Some(request) }.encode_to_vec();
        let mut framed = vec![0];
        framed.extend((message.len() as u32).to_be_bytes());
        framed.extend(message);
        self.requests.as_ref().unwrap().send(Some(framed.into())).unwrap();
    }

    fn create(&self, request: WatchCreateRequest) {
        self.send(RequestUnion::CreateRequest(request));
    }

    /// The next response, or the trailers.
    async fn next(&mut self) -> Result<WatchResponse, HeaderMap> {
        loop {
            if let Some(response) = self.take() {
                return Ok(response);
            }
            let frame = tokio::time::timeout(DEADLINE, self.body.frame()).await;
            let frame =
                frame.expect("a response before the deadline").expect("trailers end a stream");
            match frame.unwrap().into_data() {
                Ok(data) => self.unread.extend_from_slice(&data),
                Err(frame) => return Err(frame.into_trailers().unwrap()),
            }
        }
    }

    fn take(&mut self) -> Option<WatchResponse> {
        let length = self.unread.get(1..5)?;
        let end = 5 + u32::from_be_bytes(length.try_into().unwrap()) as usize;
        let response = WatchResponse::decode(self.unread.get(5..end)?).unwrap();
        self.unread.drain(..end);
        Some(response)
    }

    async fn created(&mut self) -> WatchResponse {
        let response = self.next().await.unwrap();
        assert!(response.created && !response.canceled, "{response:?}");
        response
    }

    /// Revisions of the next events, until `last` was seen.
    async fn events_until(&mut self, last: i64) -> Vec<i64> {
        let mut seen = Vec::new();
        while seen.last() != Some(&last) {
            let response = self.next().await.unwrap();
            let kvs = response.events.iter().map(|event| event.kv.as_ref().unwrap());
            seen.extend(kvs.map(|kv| kv.mod_revision));
        }
        seen
    }

    async fn trailers(&mut self) -> (String, String) {
        let trailers = loop {
            if let Err(trailers) = self.next().await {
                break trailers;
            }
        };
        status(&trailers)
    }
}

/// Code and text as a client reads them.
fn status(headers: &HeaderMap) -> (String, String) {
    let status = tonic::Status::from_header_map(headers).unwrap();
    (headers["grpc-status"].to_str().unwrap().to_owned(), status.message().to_owned())
}

fn all_keys() -> WatchCreateRequest {
    WatchCreateRequest { range_end: vec![0].into(), ..WatchCreateRequest::default() }
}

async fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    let waiting = async {
        while !condition() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(DEADLINE, waiting)
        .await
        .unwrap_or_else(|_| panic!("timed out waiting for: {what}"));
}

#[tokio::test]
async fn a_put_reaches_the_watcher_with_a_complete_header() {
    let world = WatchFixture::start(options());
    world.put("before", b"");
    let mut client = world.open();
    client.create(all_keys());
    assert_eq!(client.created().await.header.unwrap().revision, 2);
    world.put("k", b"v");
    let response = client.next().await.unwrap();
    let header = ResponseHeader { cluster_id: 1, member_id: 2, revision: 3, raft_term: 3 };
    assert_eq!(response.header, Some(header));
    assert_eq!(response.events[0].kv.as_ref().unwrap().value, "v");
    assert_eq!(world.hub.counters().events(), 1);
}

#[tokio::test]
async fn a_watch_from_the_past_reads_history_and_previous_versions() {
    let world = WatchFixture::start(options());
    for value in [b"1", b"2", b"3"] {
        world.put("k", value);
    }
    let mut client = world.open();
    client.create(WatchCreateRequest { start_revision: 3, prev_kv: true, ..all_keys() });
    client.created().await;
    let events = client.next().await.unwrap().events;
    let pairs: Vec<_> = events
        .iter()
        .map(|event| (&event.kv.as_ref().unwrap().value, &event.prev_kv.as_ref().unwrap().value))
        .collect();
    assert_eq!(pairs, [(&"2".into(), &Bytes::from("1")), (&"3".into(), &Bytes::from("2"))]);
}

#[tokio::test]
async fn watch_from_a_compacted_revision_gets_the_compact_revision() {
    let world = WatchFixture::start(options());
    for _ in 0..3 {
        world.put("k", b"");
    }
    world.apply(Op::Compact(CompactionRequest { revision: 3, physical: false }));
    let mut client = world.open();
    client.create(WatchCreateRequest { start_revision: 2, ..all_keys() });
    client.created().await;
    let response = client.next().await.unwrap();
    assert!(response.canceled);
    assert_eq!((response.compact_revision, response.header.unwrap().revision), (3, 0));
}

#[tokio::test]
async fn compaction_during_a_catch_up_cancels_the_watcher() {
    let world = Arc::new(WatchFixture::start(options()));
    for _ in 0..3 {
        world.put("k", b"");
    }
    let compacting = world.clone();
    *world.rows.before_next_scan.lock() = Some(Box::new(move || {
        compacting.apply(Op::Compact(CompactionRequest { revision: 3, physical: false }));
        compacting.rows.stored.lock().retain(|revision, _| revision.main >= 3);
    }));
    let mut client = world.open();
    client.create(WatchCreateRequest { start_revision: 2, ..all_keys() });
    client.created().await;
    let response = client.next().await.unwrap();
    assert!(response.canceled && response.events.is_empty(), "{response:?}");
    assert_eq!(response.compact_revision, 3);
}

#[tokio::test]
async fn previous_values_are_read_below_the_compact_revision() {
    let world = WatchFixture::start(options());
    (0..10).for_each(|key| world.put(&format!("k{key}"), b"old"));
    let mut client = world.open();
    client.create(WatchCreateRequest { prev_kv: true, ..all_keys() });
    client.created().await;
    let (key, range_end) = ("k".into(), "l".into());
    world.apply(Op::DeleteRange(DeleteRangeRequest { key, range_end, prev_kv: false }));
    world.apply(Op::Compact(CompactionRequest { revision: 12, physical: false }));
    assert_eq!(world.hub.removable_revision(12, 0), 11);
    let events = client.next().await.unwrap().events;
    let values = events.into_iter().map(|event| event.prev_kv.unwrap().value);
    assert_eq!(Vec::from_iter(values), ["old"; 10]);
    assert_eq!(world.hub.removable_revision(12, 0), 12);
}

#[tokio::test]
async fn cancel_and_progress_requests_are_answered_on_the_stream() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(all_keys());
    client.create(all_keys());
    client.send(RequestUnion::CancelRequest(WatchCancelRequest { watch_id: 0 }));
    client.send(RequestUnion::ProgressRequest(WatchProgressRequest {}));
    client.created().await;
    client.created().await;
    assert!(client.next().await.unwrap().canceled);
    let bookmark = client.next().await.unwrap();
    assert_eq!((bookmark.watch_id, bookmark.header.unwrap().revision), (-1, 1));
}

#[tokio::test]
async fn idle_watcher_gets_a_progress_notification_after_the_interval() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(WatchCreateRequest { progress_notify: true, key: "x".into(), ..all_keys() });
    client.created().await;
    world.put("a", b"");
    loop {
        let response = client.next().await.unwrap();
        assert!(response.events.is_empty() && response.watch_id == 0);
        if response.header.unwrap().revision == 2 {
            break;
        }
    }
}

#[tokio::test]
async fn watchers_outlive_the_request_stream_and_end_with_the_response_body() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(all_keys());
    client.created().await;
    client.requests = None;
    world.put("k", b"");
    assert_eq!(client.events_until(2).await, [2]);
    drop(client);
    let counters = world.hub.counters();
    assert_eq!((counters.watchers(), counters.streams()), (0, 0));
}

#[tokio::test]
async fn broken_stream_ends_with_etcds_error_text() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(all_keys());
    client.created().await;
    client.requests.as_ref().unwrap().send(None).unwrap();
    let expected = ("1".to_owned(), "etcdserver: watch canceled".to_owned());
    assert_eq!(client.trailers().await, expected);
}

#[tokio::test]
async fn a_stopping_member_ends_all_streams() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(all_keys());
    client.created().await;
    world.hub.stop();
    let expected = ("14".to_owned(), "etcdserver: server stopped".to_owned());
    assert_eq!(client.trailers().await, expected);
}

/// The runtime has one thread, so the hub's task does not run between the puts.
#[tokio::test]
async fn rows_that_overflow_the_inbox_are_read_from_history() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(all_keys());
    client.created().await;
    for _ in 0..40 {
        world.put("k", &[0; 1 << 20]);
    }
    assert_eq!(client.events_until(41).await, Vec::from_iter(2..=41));
}

#[tokio::test]
async fn slow_client_has_a_bounded_buffer_and_misses_no_event() {
    let limits = Limits { stream_bytes_max: 10_000, recent_bytes_max: 10_000, ..Limits::default() };
    let world = WatchFixture::start(Options { limits, ..options() });
    let mut slow = world.open();
    slow.create(all_keys());
    slow.created().await;
    let mut quick = world.open();
    quick.create(all_keys());
    quick.created().await;
    for revision in 2..=2001 {
        world.put("k", &[0; 100]);
        if revision % 10 == 0 {
            quick.events_until(revision).await;
        }
    }
    quick.events_until(2001).await;
    let counters = world.hub.counters().clone();
    wait_until("the slow watcher is paused", || counters.slow_watchers() == 1).await;
    assert!(counters.pending_bytes() < 11_000, "{}", counters.pending_bytes());
    assert_eq!(slow.events_until(2001).await, Vec::from_iter(2..=2001));
    wait_until("the watcher is synced", || counters.slow_watchers() == 0).await;
}

#[tokio::test]
async fn large_deletion_reaches_streams_and_followers_from_the_history() {
    const KEYS: usize = 40;
    let limits = Limits { revision_bytes_max: 2_000, ..Limits::default() };
    let world = WatchFixture::start(Options { limits, ..options() });
    (0..KEYS).for_each(|key| world.put(&format!("k{key:02}"), &[7; 20_000]));
    let mut follower = world.service.follow();
    follower.watch("k20".into(), Bytes::new(), 0);
    let mut clients = Vec::new();
    for splits_messages in [false, true] {
        let mut client = world.open_with(splits_messages);
        client.create(WatchCreateRequest { prev_kv: true, ..all_keys() });
        client.created().await;
        clients.push(client);
    }
    let (key, range_end) = ("k".into(), "l".into());
    world.apply(Op::DeleteRange(DeleteRangeRequest { key, range_end, prev_kv: false }));
    world.put("later", b"");
    for mut client in clients {
        let response = client.next().await.unwrap();
        let values = response.events.iter().map(|event| &event.prev_kv.as_ref().unwrap().value);
        assert_eq!(Vec::from_iter(values.map(Bytes::len)), [20_000; KEYS]);
        assert_eq!(client.events_until(43).await, [43]);
    }
    let response = tokio::time::timeout(DEADLINE, follower.next()).await.unwrap().unwrap();
    assert_eq!(response.events[0].kv.as_ref().unwrap().key, "k20");
}

#[tokio::test]
async fn watcher_resumes_at_its_revision_after_the_store_is_replaced() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    client.create(all_keys());
    client.created().await;
    // Rows that came with a snapshot: in history, but never handed to the hub.
    let hidden = WatchFixture { hub: Arc::new(Hub::new(options())), ..world };
    hidden.put("a", b"");
    hidden.put("b", b"");
    let world = WatchFixture { hub: hidden.service.hub().clone(), ..hidden };
    world.hub.replaced(world.member.header().revision);
    world.put("c", b"");
    assert_eq!(client.events_until(4).await, [2, 3, 4]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_watchers_on_many_streams_see_every_revision_in_order_under_load() {
    const REVISIONS: i64 = 3000;
    let limits = Limits { stream_bytes_max: 4_000, recent_bytes_max: 50_000, ..Limits::default() };
    let world = Arc::new(WatchFixture::start(Options { limits, ..options() }));
    let mut readers = tokio::task::JoinSet::new();
    for start_revision in 0..8 {
        let mut client = world.open();
        client.create(WatchCreateRequest { start_revision, ..all_keys() });
        client.created().await;
        readers.spawn(async move { (start_revision, client.events_until(REVISIONS).await) });
    }
    let writer = world.clone();
    let writing = tokio::task::spawn_blocking(move || {
        for _ in 2..=REVISIONS {
            writer.put("k", &[0; 50]);
        }
    });
    while let Some(done) = readers.join_next().await {
        let (start, seen) = done.unwrap();
        assert_eq!(seen, Vec::from_iter(start.max(2)..=REVISIONS));
    }
    writing.await.unwrap();
}

#[tokio::test]
async fn ten_thousand_watchers_share_a_stream() {
    let world = WatchFixture::start(options());
    let mut client = world.open();
    for _ in 0..10_000 {
        client.create(all_keys());
    }
    for watch_id in 0..10_000 {
        assert_eq!(client.created().await.watch_id, watch_id);
    }
}
