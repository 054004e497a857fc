//! A client that watches all keys, and resumes on another server where it left off.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{
    RangeRequest, RangeResponse, ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse,
};
use api::mvccpb::event::EventType;
use tokio::time::sleep;

use super::Shared;
use super::grpc::Connection;
use super::record::text;
use crate::trace;

/// After this long without an event the watcher tries another server, unless its own has a newer revision.
const SILENCE_MAX: Duration = Duration::from_secs(4);

/// A watch has stalled if its member responds to this many reads in a row with a revision that the watch lacks.
const STALL_READS: usize = 10;
const STALL_READ_PAUSE: Duration = Duration::from_secs(1);

/// The first revision of a cluster that has an event.
const FIRST_REVISION: i64 = 2;

/// Where a watch continues.
pub struct Position {
    cluster: Cell<Option<u64>>,
    next_revision: Cell<i64>,
}

impl Default for Position {
    fn default() -> Self {
        Self { cluster: Cell::new(None), next_revision: Cell::new(FIRST_REVISION) }
    }
}

impl Position {
    /// Whether every event up to the header's revision was delivered or compacted.
    pub fn has_seen(&self, header: &ResponseHeader) -> bool {
        self.cluster.get() == Some(header.cluster_id) && self.next_revision.get() > header.revision
    }
}

pub async fn run(shared: Rc<Shared>, number: usize) {
    loop {
        let _ended = follow(&shared, &shared.watchers[number]).await;
    }
}

async fn follow(shared: &Shared, position: &Position) -> Result<()> {
    let connection = shared.connect().await;
    let everything = || vec![0].into();
    let create = WatchCreateRequest {
        key: everything(),
        range_end: everything(),
        start_revision: position.next_revision.get(),
        ..WatchCreateRequest::default()
    };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut call = connection.stream("Watch/Watch", &request).await?;
    loop {
        let response: WatchResponse = tokio::select! {
            biased;
            response = call.next() => response?,
            stalled = detect_stall(&connection, position) => {
                let violation = stalled?;
                ensure!(!call.is_within_response(), "the link is slow");
                shared.record.borrow_mut().violation(violation);
                bail!("the watch has stalled");
            }
        };
        let cluster = response.header.context("no header")?.cluster_id;
        if position.cluster.replace(Some(cluster)).is_some_and(|known| known != cluster) {
            position.next_revision.set(FIRST_REVISION);
            bail!("another cluster");
        }
        if response.canceled {
            position.next_revision.update(|next| next.max(response.compact_revision + 1));
            bail!("compacted");
        }
        let (mut record, mut last) = (shared.record.borrow_mut(), None);
        record.journal.all_events(connection.server, cluster, &response.events);
        for event in &response.events {
            let changed = event.kv.as_ref().context("no key")?;
            let (key, revision) = (text(&changed.key), changed.mod_revision);
            let (server, expected) =
                (connection.server, position.next_revision.replace(revision + 1));
            // Every revision has an event, and all events of a revision are in one response.
            if revision != expected && last != Some(revision) {
                record.violation(format!(
                    "a watch on server {server} expected revision {expected} and got {revision}"
                ));
            }
            last = Some(revision);
            match event.r#type() {
                EventType::Put => record.event(cluster, revision, key, text(&changed.value)),
                EventType::Delete => record.lease_is_gone(cluster, &key),
            }
            trace::count("client watch event");
        }
    }
}

/// Runs while the watch is silent. Fails if the member is silent too, or has nothing to send.
async fn detect_stall(connection: &Connection, position: &Position) -> Result<String> {
    sleep(SILENCE_MAX).await;
    let request =
        RangeRequest { key: "none".into(), serializable: true, ..RangeRequest::default() };
    let next = position.next_revision.get();
    for _ in 0..STALL_READS {
        let response: RangeResponse = connection.unary("KV/Range", &request).await?;
        ensure!(response.header.context("no header")?.revision >= next, "there is no new event");
        sleep(STALL_READ_PAUSE).await;
    }
    Ok(format!(
        "server {} has revision {next}, and does not send it to a watcher",
        connection.server
    ))
}
