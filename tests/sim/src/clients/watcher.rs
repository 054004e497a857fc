//! A client that watches all keys, and resumes on another server where it left off.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse};
use api::mvccpb::event::EventType;
use tokio::time::timeout;

use super::Shared;
use super::record::text;
use crate::trace;

/// After this long without an event the watcher tries another server.
const SILENCE_MAX: Duration = Duration::from_secs(4);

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
        let response: WatchResponse = timeout(SILENCE_MAX, call.next()).await??;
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
                EventType::Delete => record.lease_is_gone(&key),
            }
            trace::count("client watch event");
        }
    }
}
