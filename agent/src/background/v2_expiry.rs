//! The leader deletes expired v2 keys.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use store::Op;
use store::v2::{Request, UnixNanos, Write};

use crate::member::Member;
use crate::member::execute::v2::now;

/// Maximum keys expired by one log entry; a directory counts as one.
const BATCH_MAX: u32 = 1000;

/// Delay after each entry, to batch keys that expire close together. etcd checks every 500 ms.
const PAUSE: Duration = Duration::from_millis(100);

/// Pause after an entry that could not be proposed.
const RETRY: Duration = Duration::from_millis(500);

/// Maximum sleep: expiry uses wall-clock time, and the clock may be changed meanwhile.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// Deletes expired keys while this member leads, until the node stops. Sleeps while no key has a TTL.
pub async fn run(member: Arc<Member>) {
    let mut leadership = member.node.leadership();
    let mut is_failing = false;
    loop {
        let leads = leadership.borrow_and_update().is_self;
        let next_expiry = member.store.read(|store| store.v2().next_expiry());
        let next = if leads { next_expiry } else { None };
        if next.is_some_and(|end| end <= now()) {
            let pause = match expire(&member).await {
                Ok(()) => {
                    is_failing = false;
                    PAUSE
                }
                Err(error) => {
                    if !std::mem::replace(&mut is_failing, true) {
                        tracing::warn!(%error, "cannot delete expired v2 keys; retrying");
                    }
                    RETRY
                }
            };
            tokio::time::sleep(pause).await;
            continue;
        }
        tokio::select! {
            () = until(next) => {}
            () = member.v2.ends.notified() => {}
            changed = leadership.changed() => if changed.is_err() { return },
        }
    }
}

async fn until(end: Option<UnixNanos>) {
    match end {
        Some(UnixNanos(end)) => {
            let left = u64::try_from(end.saturating_sub(now().0)).unwrap_or_default();
            tokio::time::sleep(Duration::from_nanos(left).min(SLEEP_MAX)).await;
        }
        None => std::future::pending().await,
    }
}

/// Confirms leadership with a quorum first: a paused member may have been deposed, and TTLs extended since.
async fn expire(member: &Member) -> Result<(), Error> {
    member.node.read_index().await?;
    if !member.node.leadership().borrow().is_self {
        return Ok(());
    }
    let request = Request { at: now(), write: Write::Expire(BATCH_MAX) };
    member.node.propose_op(Op::V2(request)).await.map(drop)
}
