//! Detects that the leader's raft log disk has stalled, so that the guard transfers leadership.
//!
//! Heartbeats do not touch the disk, so a leader with a hung disk would stay the leader forever while nothing
//! becomes durable on it and its clients wait (etcd issue 13527). The watchdog reads only counters, and the
//! transfer uses only the network. A follower with a hung disk cannot win an election: it must persist its own vote
//! before it requests others.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::consensus::Shared;
use crate::consensus::guard::resign_for_stalled_log;
use crate::log::StallDetector;

/// Number of checks within the stall timeout.
const CHECKS_PER_TIMEOUT: u32 = 4;

/// Pause after a transfer attempt, so that leadership does not keep rotating when all members' disks hang.
const PAUSE_AFTER: Duration = Duration::from_secs(10);

/// Watches the raft log's disk while this member is the leader and other voters exist.
pub(crate) async fn watch_disk(shared: Arc<Shared>) {
    let mut leadership = shared.leadership.subscribe();
    let mut membership = shared.role.clone();
    loop {
        if leadership.wait_for(|now| now.is_self).await.is_err() {
            return;
        }
        if has_other_voters(&shared) {
            watch_while_leading(&shared).await;
        } else if membership.changed().await.is_err() {
            // The only voter has no transfer target until the membership changes.
            return;
        }
    }
}

fn has_other_voters(shared: &Shared) -> bool {
    shared.membership().voter_ids().any(|id| id != shared.local.member)
}

async fn watch_while_leading(shared: &Shared) {
    let limit = stalled_after(shared.election_timeout);
    let pause = limit / CHECKS_PER_TIMEOUT;
    let mut ear = StallDetector::default();
    while shared.leadership.borrow().is_self {
        tokio::time::sleep(pause).await;
        let (completed, is_busy) = shared.write_progress.write_counts();
        // One write can need several syncs, and a disk that completes them is slow but not stalled.
        let progress = completed + shared.log.sync_count();
        let silence = ear.listen((progress, is_busy), Instant::now(), pause);
        if silence >= limit {
            resign_for_stalled_log(shared, silence).await;
            tokio::time::sleep(PAUSE_AFTER.max(10 * limit)).await;
            return;
        }
    }
}

/// The stall timeout: two election timeouts, so that a brief stall of all disks, as on shared storage, does not
/// also cause a leadership transfer.
fn stalled_after(election_timeout: Duration) -> Duration {
    2 * election_timeout
}
