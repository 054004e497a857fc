//! Removes compacted rows in small steps with pauses, so that reads and writes are not delayed.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::reader_delay::ReaderDelay;
use crate::member::Member;

/// Time between two looks at the database's queue while a step waits.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Pause between attempts while a reader pins rows of a compaction.
const PINNED_RETRY: Duration = Duration::from_millis(100);

/// Hashing a row takes far less time than removing one, so a step of the hash has this many times the rows.
const HASHED_ROWS_FACTOR: usize = 16;

/// Size and pace of the steps.
#[derive(Clone, Copy, Debug)]
pub struct Steps {
    /// Rows removed at once: `--compaction-batch-limit`.
    pub rows_max: usize,
    /// `--compaction-sleep-interval`.
    pub pause: Duration,
}

/// Works off every compaction, starting with what an earlier process left, until the node stops.
pub async fn run(member: Arc<Member>, steps: Steps) {
    let mut compacted = member.applied.compacted.subscribe();
    let mut delay = ReaderDelay::default();
    loop {
        let revision = *compacted.borrow_and_update();
        if revision > 0 {
            hash(&member, revision, steps).await;
            let begin = Instant::now();
            while !remove(&member, revision, steps).await {
                delay.enforce(&member, revision);
                // A later compaction takes over.
                if compacted.has_changed().unwrap_or(true) {
                    break;
                }
                tokio::time::sleep(PINNED_RETRY).await;
            }
            member.metrics.compaction.finished(begin.elapsed());
        }
        if compacted.changed().await.is_err() {
            return;
        }
    }
}

/// Hashes pending compactions first, because HashKV at a compacted revision covers the rows about to be
/// removed.
async fn hash(member: &Arc<Member>, upto: i64, steps: Steps) {
    let member = member.clone();
    let hashing = host::task::spawn_blocking(move || {
        let goes_on = || !*member.stop.borrow();
        let rows_max = steps.rows_max.saturating_mul(HASHED_ROWS_FACTOR);
        member.applied.hashes.make(&member.store, upto, rows_max, steps.pause, goes_on);
    });
    // Fails only when the process is exiting.
    let _ = hashing.await;
}

/// Removes the rows compacted up to `revision` and reports how far it got. Returns `false` if a
/// reader still needs some of them. Rows of a later compaction stay: they have not been hashed.
async fn remove(member: &Arc<Member>, revision: i64, steps: Steps) -> bool {
    let removable = member.watchers.removable_revision(revision, member.store.retained_revision());
    loop {
        wait_for_database(member).await;
        let node = member.node.clone();
        // Handing rows to a busy database may block.
        let step = host::task::spawn_blocking(move || {
            let begin = Instant::now();
            let more = node.compact_step(removable, steps.rows_max);
            (more, begin.elapsed())
        });
        let (more, took) = step.await.unwrap_or_default();
        member.metrics.compaction.step_took(took);
        host::step("compaction step done").await;
        if !more {
            let trimmed = member.store.read(|store| store.trimmed_revision());
            member.applied.rows_removed(trimmed.min(revision));
            return trimmed >= revision;
        }
        tokio::time::sleep(steps.pause).await;
    }
}

/// Rows are found faster than the database deletes them. The wait ends with its next commit, or with the member.
async fn wait_for_database(member: &Member) {
    while member.node.backend().has_many_removals() && !*member.stop.borrow() {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}
