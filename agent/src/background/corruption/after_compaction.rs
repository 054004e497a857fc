//! `--feature-gates=CompactHashCheck=true`: the leader compares the members' hashes after each compaction.
//!
//! Data at or below the compacted revision does not change until the next compaction, so all members hash
//! the same data however far each has applied. A hash reads all of a member's data, so a large store skips
//! compactions.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use tokio::time::Instant;

use super::comparison::HashCheck;
use super::peer_hash;
use crate::member::Member;

/// After a comparison, the next one waits this many times as long as it took.
const REST_FACTOR: u32 = 20;
/// The longest such wait, because a comparison is also slow when a member does not respond.
const REST_MAX: Duration = Duration::from_secs(3600);

/// Compares after compactions while this member leads, until the node stops. `None` is never.
pub async fn run(member: Arc<Member>, every: Option<Duration>) {
    let Some(every) = every else { return };
    let mut leadership = member.node.leadership();
    while leadership.wait_for(|leadership| leadership.is_self).await.is_ok() {
        let lost = leadership.wait_for(|leadership| !leadership.is_self);
        tokio::select! {
            lost = lost => if lost.is_err() { return },
            () = follow(&member, every) => {}
        }
    }
}

/// Checks each new compaction, in an endless loop.
async fn follow(member: &Member, every: Duration) {
    let mut compacted = member.applied.compacted.subscribe();
    let mut done = 0;
    let mut open = None;
    loop {
        // With no comparison pending, sleep until the next compaction.
        if open.is_none() && compacted.wait_for(|revision| *revision > done).await.is_err() {
            return;
        }
        // The scan would compete with the deletions for the disk.
        member.applied.removed_up_to(member.store.compact_revision()).await;
        tokio::time::sleep(every).await;
        let begin = Instant::now();
        match look(member, &mut open).await {
            Ok(Some(revision)) => {
                done = revision;
                let rest = (begin.elapsed() * REST_FACTOR).min(REST_MAX);
                tokio::time::sleep(rest.saturating_sub(every)).await;
            }
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "cannot compare hashes after a compaction"),
        }
    }
}

/// Continues the pending comparison or starts one, and returns its revision once complete. Members that did
/// not respond are asked again on the next call, unless there is a newer compaction.
async fn look(member: &Member, open: &mut Option<(i64, HashCheck)>) -> Result<Option<i64>, Error> {
    let revision = member.store.compact_revision();
    if open.as_ref().is_none_or(|(of, _)| *of != revision) {
        if member.node.members().len() < 2 {
            return Ok(Some(revision));
        }
        HashCheck::compare_v2(member).await?;
        let own = peer_hash::of_store(member.store.clone(), revision).await?;
        if own.compact_revision != revision {
            return Ok(None);
        }
        *open = Some((revision, HashCheck::new(member, own)));
    }
    let Some((_, check)) = open else { return Ok(None) };
    let is_complete = check.ask(member).await;
    check.conclude(member).await?;
    if is_complete {
        *open = None;
    }
    Ok(is_complete.then_some(revision))
}
