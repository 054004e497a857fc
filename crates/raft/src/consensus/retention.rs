//! How much of the raft log is kept: when a snapshot is made, and what is purged after it.
//!
//! The log is purged up to what every member has. While a member is down, it is kept up to [`LogLimits`], or longer
//! for a large database. A member that is catching up overrides those limits as far as disk space allows: otherwise the
//! entries that follow its snapshot would be gone by the time the snapshot is installed, and it would need another one,
//! for ever.

mod catch_up;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use storage::Health;
use tokio::time::Instant;

use self::catch_up::{CatchUpTracker, Follower};
use crate::consensus::Shared;

/// Snapshots are at least this far apart: each is a commit of the database.
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(20);

/// How long to wait for a snapshot, even on a full disk.
const SNAPSHOT_LIMIT: Duration = Duration::from_secs(4);

/// Entries that a follower keeps before the slowest member's position, in case it becomes the leader. The margin is for
/// members that do not report their position.
const FOLLOWER_ENTRIES: u64 = 5_000;

/// The margin of [`FOLLOWER_ENTRIES`] shrinks while the log's segments take more than this. The half that is then
/// purged fits among the spare segments, so under load no file is deleted, and none has to be filled with zeros.
const FOLLOWER_BYTES: u64 = 32 << 20;

/// From this size of the database, a snapshot takes so long that the limits do not apply to a log below a quarter of it.
const LARGE_DATABASE_BYTES: u64 = 1 << 30;

/// A log that exceeds its limits must leave this much free disk space, plus its own size.
const FREE_BYTES_MIN: u64 = 256 << 20;

/// The kind of operator wait for a member that cannot catch up, and how often it is checked without writes.
const DISK_SPACE_WAIT: &str = "catch_up_disk_space";
const STARVED_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How much log is kept for a member that is down.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogLimits {
    /// Entries before the newest snapshot.
    pub(crate) entries: u64,
    /// Bytes on disk.
    pub(crate) bytes: u64,
}

/// Makes a snapshot whenever one is due and purges the log behind it, until the node stops.
pub(crate) async fn make_snapshots(shared: Arc<Shared>, limits: LogLimits) {
    let mut catch_ups = CatchUpTracker::default();
    loop {
        let is_starved = catch_ups.is_any_starved(shared.log.state().0.map(|purged| purged.index));
        tokio::select! {
            () = shared.snapshot_trigger.wait() => {}
            () = tokio::time::sleep(STARVED_CHECK_INTERVAL), if is_starved => {}
        }
        let applied = shared.local.machine.applied_index();
        shared.snapshot_trigger.reset(applied.unwrap_or_default());
        let before = snapshot_index(&shared);
        if shared.raft.trigger().snapshot().await.is_err() {
            return;
        }
        // If no newer snapshot completes in time, the purge is limited by the previous one.
        if applied > before {
            let newer = shared.raft.wait(Some(SNAPSHOT_LIMIT));
            let _ =
                newer.metrics(|now| now.snapshot.map(|id| id.index) > before, "a snapshot").await;
        }
        let beyond_limits = beyond_limits(&shared, limits, &mut catch_ups);
        let wanted = for_disk_space(&shared).max(beyond_limits).max(needed_by_nobody(&shared));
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

/// The whole log when disk space is low; a follower that still needs it gets a snapshot.
fn for_disk_space(shared: &Shared) -> Option<u64> {
    let health = shared.local.machine.backend.health();
    if shared.log.is_low_on_space() || health != Health::Good {
        return Some(u64::MAX);
    }
    None
}

/// The last index that the limits allow to be purged and that no member that is catching up needs.
fn beyond_limits(
    shared: &Shared,
    limits: LogLimits,
    catch_ups: &mut CatchUpTracker,
) -> Option<u64> {
    let mut followers = followers(shared);
    if !may_keep_for_replicas(shared, limits) {
        let members = shared.members();
        followers.retain(|it| !members.iter().any(|one| one.is_replica && one.id == it.member));
    }
    let slowest = catch_ups.slowest(&followers, Instant::now());
    if !catch_ups.is_any_starved(shared.log.state().0.map(|purged| purged.index)) {
        shared.waits.clear(DISK_SPACE_WAIT);
    }
    if is_cheaper_than_snapshot(
        shared.log.bytes_on_disk(),
        shared.log.free_bytes(),
        shared.pool.database_bytes(),
    ) {
        return None;
    }
    let by_entries = snapshot_index(shared).and_then(|index| index.checked_sub(limits.entries));
    let upto = by_entries.max(by_bytes(shared, limits.bytes))?;
    let Some(slowest) = slowest else { return Some(upto) };
    if slowest.has() >= Some(upto) {
        return Some(upto);
    }
    let (log_bytes, free_bytes) = (shared.log.bytes_on_disk(), shared.log.free_bytes());
    let has_disk_space =
        log_bytes <= limits.bytes.min(free_bytes) || free_bytes >= log_bytes + FREE_BYTES_MIN;
    if has_disk_space {
        return slowest.has();
    }
    catch_ups.give_up(slowest.member);
    let member = slowest.member;
    shared.waits.advise(
        DISK_SPACE_WAIT,
        crate::model::waits::Advice::FreeDiskSpace,
        format!(
            "not enough disk space to keep the raft log that member {member} needs to catch up; \
             free disk space in {} or reduce the write rate",
            shared.log.directory().display()
        ),
    );
    Some(upto)
}

/// A replica may never catch up, so the log is kept for it only while that is cheaper than a snapshot and disk space is ample.
fn may_keep_for_replicas(shared: &Shared, limits: LogLimits) -> bool {
    let log_bytes = shared.log.bytes_on_disk();
    log_bytes <= limits.bytes.max(shared.pool.database_bytes())
        && shared.log.free_bytes() >= log_bytes + FREE_BYTES_MIN
}

/// Whether a log is worth keeping regardless of the limits, so that a restart under load needs no snapshot. It leaves
/// the disk space that a backup needs.
fn is_cheaper_than_snapshot(log_bytes: u64, free_bytes: u64, database_bytes: u64) -> bool {
    database_bytes >= LARGE_DATABASE_BYTES
        && log_bytes < database_bytes / 4
        && free_bytes >= database_bytes / 3 * 4 + FREE_BYTES_MIN
}

/// The older half of a log that takes more than `bytes_max`.
fn by_bytes(shared: &Shared, bytes_max: u64) -> Option<u64> {
    if shared.log.bytes_on_disk() <= bytes_max {
        return None;
    }
    older_half(shared)
}

/// The index in the middle of the log.
fn older_half(shared: &Shared) -> Option<u64> {
    let (purged, last) = shared.log.state();
    Some(purged.map_or(0, |position| position.index).midpoint(last?.index))
}

/// The connected followers of this member; none unless it leads.
fn followers(shared: &Shared) -> Vec<Follower> {
    let matched = shared.raft.metrics().borrow_watched().replication.clone().unwrap_or_default();
    let connected = shared.local.peer_stats().into_iter().filter(|peer| peer.connections > 0);
    let follower = |peer: crate::peer::PeerStats| {
        let sent = peer.snapshots_sent;
        Some(Follower {
            member: peer.peer,
            matched: matched.get(&peer.peer.0)?.map(|id| id.index),
            snapshot: sent.newest,
            is_installing: sent.under_way > 0 && sent.newest.is_some_and(|it| it.is_installing),
        })
    };
    connected.filter_map(follower).collect()
}

/// The last index that every member has. The leader knows it; a follower estimates it if all members are up.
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
    if !are_all_there {
        return None;
    }
    let own = metrics.snapshot?.index;
    // A new leader that lacked the other survivor's entries would have no quorum until a snapshot is installed.
    let lowest = own.min(shared.peer_progress.lowest_applied().unwrap_or(own));
    let before_margin = lowest.checked_sub(FOLLOWER_ENTRIES);
    if shared.log.bytes_in_segments() <= FOLLOWER_BYTES {
        return before_margin;
    }
    let over_size_limit = older_half(shared).min(Some(lowest));
    before_margin.max(over_size_limit)
}
