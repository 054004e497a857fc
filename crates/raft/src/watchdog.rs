//! A leader whose log does not come back from its disk gives leadership away.
//!
//! Heartbeats take no part in writing, so a leader with a disk that hangs would lead on for ever
//! while nothing it is given becomes durable here and its clients wait (etcd issue 13527). What is
//! asked here are counters; the handing over goes through the network alone. A follower with such a
//! disk cannot win: it has to save the vote for itself before it asks anybody for theirs.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver;
use store::MemberId;

use crate::log::Stethoscope;
use crate::node::Shared;

/// Looks during the time after which a disk counts as hanging.
const LOOKS: u32 = 4;

/// Pause after leadership was given away, or could not be: when the disks of all members hang it
/// must not go round among them.
const PAUSE_AFTER: Duration = Duration::from_secs(10);

/// Watches the disk of the log while this member leads and others could.
pub(crate) async fn watch_disk(shared: Arc<Shared>) {
    let mut leadership = shared.leadership.subscribe();
    let mut membership = shared.raft.server_metrics();
    loop {
        if leadership.wait_for(|now| now.is_self).await.is_err() {
            return;
        }
        if has_other_voters(&shared) {
            watch_while_leading(&shared).await;
        } else if membership.changed().await.is_err() {
            // Alone: there is nobody to hand over to until the membership changes.
            return;
        }
    }
}

fn has_other_voters(shared: &Shared) -> bool {
    shared.membership().voter_ids().any(|id| id != shared.local.member)
}

async fn watch_while_leading(shared: &Shared) {
    let limit = stalled_after(shared.election_timeout);
    let pause = limit / LOOKS;
    let mut ear = Stethoscope::default();
    while shared.leadership.borrow().is_self {
        tokio::time::sleep(pause).await;
        let silence = ear.listen(&shared.pulse, Instant::now(), pause);
        if silence >= limit {
            give_away(shared, silence).await;
            tokio::time::sleep(PAUSE_AFTER.max(10 * limit)).await;
            return;
        }
    }
}

/// Twice as long as a follower waits for a leader that is silent: a hiccup that all disks share, as on
/// common storage, should not cost a handover on top.
fn stalled_after(election_timeout: Duration) -> Duration {
    2 * election_timeout
}

async fn give_away(shared: &Shared, silence: Duration) {
    if !shared.leadership.borrow().is_self {
        return;
    }
    shared.stalls.fetch_add(1, Ordering::Relaxed);
    let silence_ms = silence.as_millis() as u64;
    let Some(successor) = shared.best_successor(&[]) else {
        tracing::error!(
            silence_ms,
            "the disk of the raft log does not answer; nobody else can lead"
        );
        return;
    };
    tracing::error!(
        silence_ms,
        %successor,
        "the disk of the raft log does not answer: giving leadership away; check the disk"
    );
    transfer_to(shared, successor).await;
}

/// Hands over, and says in the log how that went.
pub(crate) async fn transfer_to(shared: &Shared, successor: MemberId) {
    match shared.transfer(successor, 2 * shared.election_timeout).await {
        Ok(()) => tracing::info!(%successor, "leadership was given away"),
        Err(error) => tracing::warn!(%successor, %error, "leadership was not given away"),
    }
}
