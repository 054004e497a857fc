//! A client that watches all keys, and resumes on another server where it left off.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{WatchCreateRequest, WatchRequest, WatchResponse};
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
struct Position {
    cluster: Option<u64>,
    next_revision: i64,
}

pub async fn run(shared: Rc<Shared>) {
    let mut position = Position { cluster: None, next_revision: FIRST_REVISION };
    loop {
        let _ended = follow(&shared, &mut position).await;
    }
}

async fn follow(shared: &Shared, position: &mut Position) -> Result<()> {
    let connection = shared.connect().await;
    let everything = || vec![0].into();
    let create = WatchCreateRequest {
        key: everything(),
        range_end: everything(),
        start_revision: position.next_revision,
        ..WatchCreateRequest::default()
    };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut call = connection.stream("Watch/Watch", &request).await?;
    loop {
        let response: WatchResponse = timeout(SILENCE_MAX, call.next()).await??;
        let cluster = response.header.context("no header")?.cluster_id;
        if position.cluster.replace(cluster).is_some_and(|known| known != cluster) {
            position.next_revision = FIRST_REVISION;
            bail!("another cluster");
        }
        if response.canceled {
            position.next_revision = position.next_revision.max(response.compact_revision + 1);
            bail!("compacted");
        }
        let (mut record, mut last) = (shared.record.borrow_mut(), None);
        for event in &response.events {
            let changed = event.kv.as_ref().context("no key")?;
            let (key, revision) = (text(&changed.key), changed.mod_revision);
            // Every revision has an event, and all events of a revision are in one response.
            if revision != position.next_revision && last != Some(revision) {
                let (server, expected) = (connection.server, position.next_revision);
                record.violation(format!(
                    "a watch on server {server} expected revision {expected} and got {revision}"
                ));
            }
            (position.next_revision, last) = (revision + 1, Some(revision));
            match event.r#type() {
                EventType::Put => record.event(cluster, revision, key, text(&changed.value)),
                EventType::Delete => record.lease_is_gone(&key),
            }
            trace::count("client watch event");
        }
    }
}
