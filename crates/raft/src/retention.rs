//! How much of the log is kept: snapshots, and what goes after each.
//!
//! openraft keeps `--snapshot-catchup-entries` before a snapshot; the rules here give up more than that.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use storage::Health;

use crate::node::Shared;

/// Snapshots are at least this far apart: each is a commit of the database.
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(20);

/// How long a snapshot may take, also on a disk without room.
const SNAPSHOT_LIMIT: Duration = Duration::from_secs(4);

/// What a follower keeps while everybody is there, in case it comes to lead: etcd's number.
const FOLLOWER_ENTRIES: u64 = 5_000;

/// Makes a snapshot whenever one is due, which lets the log before it go.
pub(crate) async fn make_snapshots(shared: Arc<Shared>) {
    loop {
        shared.snapshot_trigger.wait().await;
        let applied = shared.local.machine.applied_index();
        shared.snapshot_trigger.reset(applied.unwrap_or_default());
        let before = snapshot_index(&shared);
        if shared.raft.trigger().snapshot().await.is_err() {
            return;
        }
        // Without a newer one the old one counts.
        if applied > before {
            let newer = shared.raft.wait(Some(SNAPSHOT_LIMIT));
            let _ =
                newer.metrics(|now| now.snapshot.map(|id| id.index) > before, "a snapshot").await;
        }
        let wanted = for_room(&shared).max(by_bytes(&shared)).max(needed_by_nobody(&shared));
        if let Some(upto) = wanted.min(snapshot_index(&shared))
            && shared.raft.trigger().purge_log(upto).await.is_err()
        {
            return;
        }
        tokio::time::sleep(SNAPSHOT_PAUSE).await;
    }
}

fn snapshot_index(shared: &Shared) -> Option<u64> {
    shared.raft.metrics().borrow_watched().snapshot.map(|id| id.index)
}

/// All of the log on a disk that is short of room; a follower that still needs it gets a snapshot.
fn for_room(shared: &Shared) -> Option<u64> {
    let health = shared.local.machine.backend.health();
    (shared.log.is_short_of_room() || health != Health::Good).then_some(u64::MAX)
}

/// The older half of a log that holds more bytes than allowed.
fn by_bytes(shared: &Shared) -> Option<u64> {
    let (purged, last) = shared.log.state();
    let middle = purged.map_or(0, |position| position.index).midpoint(last?.index);
    (shared.log.bytes_on_disk() > shared.log_bytes_max).then_some(middle)
}

/// What every member has. The leader knows; a follower only knows whether everybody is there.
fn needed_by_nobody(shared: &Shared) -> Option<u64> {
    let metrics = shared.raft.metrics().borrow_watched().clone();
    if let Some(matched) = metrics.replication {
        return matched.values().map(|id| id.map(|id| id.index)).min()?;
    }
    let is_there = |id: u64| {
        let unanswered = shared.local.unanswered(id);
        id == shared.local.member || unanswered.is_some_and(|time| time < shared.election_timeout)
    };
    let are_all_there = metrics.membership_config.nodes().all(|(id, _)| is_there(*id));
    metrics.snapshot.filter(|_| are_all_there)?.index.checked_sub(FOLLOWER_ENTRIES)
}
