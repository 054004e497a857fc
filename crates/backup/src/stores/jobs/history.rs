//! The changes between two revisions, read by a watch.
//!
//! The watch never resumes: after a reconnect in the middle of a fragmented revision it would repeat the first
//! fragments, and it might reconnect to a cluster that was restored meanwhile.

use std::io;
use std::time::Duration;

use crate::format::increment::Change;
use api::etcdserverpb::{WatchCreateRequest, WatchResponse};
use api::mvccpb::event::EventType;
use client::{CallError, Method, watch};

use super::cluster;
use super::session::Session;
use crate::stores::error::Error;
use crate::support::progress;

/// All requested revisions already exist, so a watch that is silent for this long cannot deliver them.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// Calls `take` for every change in the revisions `(after, last]`. Returns false if the cluster no longer has them all.
pub async fn read(
    session: &Session,
    after: i64,
    last: i64,
    mut take: impl FnMut(&Change) -> io::Result<()>,
) -> Result<bool, Error> {
    if after >= last {
        return Ok(true);
    }
    let mut stream = session.stream(Method::Watch).await?;
    stream.send(watch::create_frame(everything_from(after + 1)))?;
    let bar = progress::things(last.abs_diff(after), "revisions");
    let (mut seen, mut is_fragment) = (after, false);
    while seen < last || (seen == last && is_fragment) {
        let response: WatchResponse = match cluster::next(&mut stream, SILENCE_MAX).await {
            Err(CallError::Late(_)) => return Ok(false),
            next => next?.ok_or(CallError::Reply("the watch stream ended"))?,
        };
        if response.compact_revision != 0 {
            return Ok(false);
        } else if response.canceled {
            let reason =
                response.cancel_reason.rsplit(" desc = ").next().filter(|it| !it.is_empty());
            return Err(Error::Other(reason.unwrap_or("the member canceled the watch").to_owned()));
        }
        is_fragment = response.fragment;
        for event in response.events {
            let is_deletion = event.r#type() == EventType::Delete;
            let pair = event.kv.ok_or(CallError::Reply("an event has no key"))?;
            if !(seen.max(after + 1)..=seen + 1).contains(&pair.mod_revision) {
                return Ok(false);
            }
            seen = pair.mod_revision;
            if seen <= last {
                take(&Change { is_deletion, pair })?;
            }
        }
        bar.set_position(seen.abs_diff(after));
    }
    // Older etcd releases drop the deletions at the compaction revision itself without canceling the watch.
    Ok(!cluster::is_compacted(session, after).await?)
}

fn everything_from(start_revision: i64) -> WatchCreateRequest {
    WatchCreateRequest {
        key: vec![0].into(),
        range_end: vec![0].into(),
        start_revision,
        fragment: true,
        ..WatchCreateRequest::default()
    }
}
