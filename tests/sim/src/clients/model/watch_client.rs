//! A client that keeps creating and cancelling watchers, most of which start in the past and must catch up.

use std::ops::RangeInclusive;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::etcdserverpb::watch_create_request::FilterType;
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use bytes::Bytes;
use tokio::time::{Instant, sleep, timeout_at};

use super::requests::{KEYS, some_range, some_revision};
use super::watches::NO_WATCHER;
use crate::clients::compaction::compact;
use crate::clients::grpc::{Call, Connection, DEFAULT_WINDOW_BYTES};
use crate::clients::{MACHINE, RECONNECT_PAUSE, Shared, mix};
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

/// How often the client requests progress although an earlier request has had no response. The member merges such
/// requests, which loosens the check of the later responses.
const REPEATED_PROGRESS_PROBABILITY: f64 = 0.1;

/// The IDs of the watchers that are created during a compaction, and the time between two of them.
const RACING_IDS: RangeInclusive<i64> = WATCHERS_MAX + 1..=WATCHERS_MAX + 6;
const RACING_PAUSE: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Plain,
    Compaction,
}

const ENDINGS: [(&str, u32, Ending); 2] = [
    ("watch stream without a compaction", 4, Ending::Plain),
    ("watch stream with a compaction", 1, Ending::Compaction),
];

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
            request_progress(shared, stream, id, &mut call)?;
        }
    }
    if mix::choose(&ENDINGS) == Ending::Compaction {
        race_with_compaction(shared, stream, &connection, &mut call).await?;
    }
    read(shared, stream, &mut call).await
}

/// Must follow the create request of `watch_id`.
fn request_progress(shared: &Shared, stream: usize, watch_id: i64, call: &mut Call) -> Result<()> {
    let mut record = shared.record.borrow_mut();
    let transcript = &mut record.journal.streams[stream];
    let responses =
        transcript.responses.iter().filter(|received| received.response.watch_id == NO_WATCHER);
    let is_waiting = responses.count() < transcript.progress_requests.len();
    if is_waiting && !rand::random_bool(REPEATED_PROGRESS_PROBABILITY) {
        return Ok(());
    }
    transcript.progress_requests.push(watch_id);
    call.send(&message(RequestUnion::ProgressRequest(WatchProgressRequest {})))
}

/// Compacts, and meanwhile creates watchers that start at or just below the compaction revision.
async fn race_with_compaction(
    shared: &Shared,
    stream: usize,
    connection: &Connection,
    call: &mut Call,
) -> Result<()> {
    let revision = (shared.record.borrow().journal.recent_revision - pick(&[1, 3, 5])).max(1);
    let create_watchers = async {
        for id in RACING_IDS {
            let start_revision = (revision - pick(&[0, 1, 1, 1, 2, 4])).max(1);
            call.send(&create_at(shared, stream, id, start_revision))?;
            sleep(RACING_PAUSE).await;
        }
        anyhow::Ok(())
    };
    let (_may_be_rejected, created) =
        futures::future::join(compact(shared, connection, revision), create_watchers).await;
    created
}

/// Records responses for a random time.
async fn read(shared: &Shared, stream: usize, call: &mut Call) -> Result<()> {
    let deadline = Instant::now() + seconds_between(0.05, READ_MAX_S);
    while let Ok(response) = timeout_at(deadline, call.next::<WatchResponse>()).await {
        record(shared, stream, response?)?;
    }
    Ok(())
}

pub(super) fn record(shared: &Shared, stream: usize, response: WatchResponse) -> Result<()> {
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

fn create(shared: &Shared, stream: usize, watch_id: i64) -> WatchRequest {
    let revision = some_revision(&shared.record.borrow().journal);
    create_at(shared, stream, watch_id, if rand::random_bool(0.15) { 0 } else { revision })
}

/// Chooses and records a watcher.
fn create_at(shared: &Shared, stream: usize, watch_id: i64, start_revision: i64) -> WatchRequest {
    let request = WatchCreateRequest { watch_id, start_revision, ..random_request() };
    shared.record.borrow_mut().journal.streams[stream].requests.insert(watch_id, request.clone());
    message(RequestUnion::CreateRequest(request))
}

/// Half of the watchers watch all keys, because such a watcher notices any skipped revision.
pub(super) fn random_request() -> WatchCreateRequest {
    let all_keys = (Bytes::from_static(ALL_KEYS), Bytes::from_static(ALL_KEYS));
    let (key, range_end) = pick(&[all_keys, some_range(KEYS)]);
    let filter: i32 = pick(&[FilterType::Noput, FilterType::Nodelete]).into();
    WatchCreateRequest {
        key,
        range_end,
        progress_notify: rand::random(),
        filters: if rand::random_bool(0.15) { vec![filter] } else { Vec::new() },
        prev_kv: rand::random(),
        ..WatchCreateRequest::default()
    }
}

pub(super) fn message(request: RequestUnion) -> WatchRequest {
    WatchRequest { request_union: Some(request) }
}
