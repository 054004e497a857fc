//! A client that keeps creating and cancelling watchers, most of which start in the past and must catch up.

use std::rc::Rc;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::watch_create_request::FilterType;
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use bytes::Bytes;
use tokio::time::{Instant, sleep, timeout_at};

use super::requests::{KEYS, some_range, some_revision};
use crate::clients::grpc::{Call, Connection, DEFAULT_WINDOW_BYTES};
use crate::clients::{MACHINE, RECONNECT_PAUSE, Shared};
use crate::machine::clock::seconds_between;
use crate::setup::pick;

/// How many watchers a stream creates in all, and how many of them run at a time.
const WATCHERS_MAX: i64 = 30;
const RUNNING_MAX: i64 = 3;

/// The longest time between two new watchers of a client that reads, in seconds.
const READ_MAX_S: f64 = 0.8;

/// A slow reader has a small HTTP/2 window and stops reading now and then, so that the member's outbox fills.
const SLOW_PROBABILITY: f64 = 0.3;
const SLOW_WINDOW_BYTES: u32 = 1024;
const STALL_PROBABILITY: f64 = 0.2;
const STALL_MAX_S: f64 = 4.0;

/// The `key` and `range_end` of a watcher of all keys.
const ALL_KEYS: &[u8] = &[0];

pub async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        shared.pause(RECONNECT_PAUSE).await;
        let _ended = use_stream(&shared, rand::random_bool(SLOW_PROBABILITY)).await;
    }
}

async fn use_stream(shared: &Shared, is_slow: bool) -> Result<()> {
    let server = pick(&shared.servers.borrow());
    let (network, address) = (shared.network.clone(), shared.address_of(server));
    let window_bytes = if is_slow { SLOW_WINDOW_BYTES } else { DEFAULT_WINDOW_BYTES };
    let connection =
        Connection::open_with_window(network, MACHINE, server, address, window_bytes).await?;
    let stream = shared.record.borrow_mut().journal.open_stream(server);
    let mut call = connection.stream("Watch/Watch", &create(shared, stream, 1)).await?;
    for id in
        (2..=rand::random_range(2..=WATCHERS_MAX)).take_while(|_| shared.lull_left().is_zero())
    {
        if is_slow && rand::random_bool(STALL_PROBABILITY) {
            sleep(seconds_between(0.0, STALL_MAX_S)).await;
        }
        read(shared, stream, &mut call).await?;
        if id > RUNNING_MAX {
            let cancel = WatchCancelRequest { watch_id: id - RUNNING_MAX };
            call.send(&message(RequestUnion::CancelRequest(cancel)))?;
        }
        call.send(&create(shared, stream, id))?;
        // The request arrives while the new watcher is still behind.
        if rand::random() {
            call.send(&message(RequestUnion::ProgressRequest(WatchProgressRequest {})))?;
        }
    }
    read(shared, stream, &mut call).await
}

/// Records responses for a random time.
async fn read(shared: &Shared, stream: usize, call: &mut Call) -> Result<()> {
    let deadline = Instant::now() + seconds_between(0.05, READ_MAX_S);
    while let Ok(response) = timeout_at(deadline, call.next::<WatchResponse>()).await {
        record(shared, stream, response?)?;
    }
    Ok(())
}

fn record(shared: &Shared, stream: usize, response: WatchResponse) -> Result<()> {
    let header = response.header.context("the response has no header")?;
    let mut record = shared.record.borrow_mut();
    ensure!(stream >= record.journal.streams_forgotten, "the history may have forked");
    let transcript = &record.journal.streams[stream];
    ensure!(
        transcript.responses.first().is_none_or(|it| it.header.cluster_id == header.cluster_id),
        "the cluster ID has changed"
    );
    let (server, request) = (transcript.server, transcript.requests.get(&response.watch_id));
    if request.is_some_and(|it| it.key == ALL_KEYS && it.filters.is_empty()) {
        record.journal.all_events(server, header.cluster_id, &response.events);
    }
    record.journal.notified(stream, header, response);
    Ok(())
}

/// Chooses and records a watcher. Half of them watch all keys, because such a watcher notices any skipped revision.
fn create(shared: &Shared, stream: usize, watch_id: i64) -> WatchRequest {
    let mut record = shared.record.borrow_mut();
    let all_keys = (Bytes::from_static(ALL_KEYS), Bytes::from_static(ALL_KEYS));
    let (key, range_end) = pick(&[all_keys, some_range(KEYS)]);
    let filter: i32 = pick(&[FilterType::Noput, FilterType::Nodelete]).into();
    let request = WatchCreateRequest {
        key,
        range_end,
        start_revision: if rand::random_bool(0.15) { 0 } else { some_revision(&record.journal) },
        progress_notify: rand::random(),
        filters: if rand::random_bool(0.15) { vec![filter] } else { Vec::new() },
        prev_kv: rand::random(),
        watch_id,
        fragment: false,
    };
    record.journal.streams[stream].requests.insert(watch_id, request.clone());
    message(RequestUnion::CreateRequest(request))
}

fn message(request: RequestUnion) -> WatchRequest {
    WatchRequest { request_union: Some(request) }
}
