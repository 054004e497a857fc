//! Flow control for a member that applies entries more slowly than the cluster commits them.
//!
//! A member's own clients wait for its applying, but the clients of other members do not, and so can keep the backlog
//! growing. The member first slows what feeds the backlog, then delays its own clients, and only then rejects them.
//! If the member is a follower, the leader slows down for it. A leader also slows down for its own raft log.

#[cfg(test)]
mod tests;

use std::time::Duration;

use api::Error;
use host::memory::Buffer;
use store::Command;
use tokio::time::{Instant, timeout};

use crate::consensus::Shared;

/// Above this many committed but unapplied entries, a leader delays proposals.
const ENTRIES_BEHIND_SLOW: u64 = ENTRIES_BEHIND_MAX / 2;
/// The longest such delay, so that writes do not stop while the backlog lasts.
const SLOWDOWN_MAX: Duration = Duration::from_millis(200);

/// The timer's resolution. A shorter pause is skipped.
const PAUSE_MIN: Duration = Duration::from_millis(1);

/// Above this many, a client's command waits. etcd rejects it at once.
const ENTRIES_BEHIND_MAX: u64 = 5000;
/// How long a client's command waits for the excess to be applied. At 10,000 writes per second, one slow fsync builds
/// such a backlog.
const ADMISSION_WAIT_MAX: Duration = Duration::from_secs(2);

impl Shared {
    /// Gives applying a head start if it has fallen behind.
    pub(super) async fn yield_to_apply(&self) {
        self.shorten_backlog(ENTRIES_BEHIND_SLOW, SLOWDOWN_MAX).await;
    }

    /// Returns whether more entries fit into [`Buffer::UnsyncedEntries`], after a wait of at most [`SLOWDOWN_MAX`].
    pub(super) async fn yield_to_log(&self) -> bool {
        let bytes_max = Buffer::UnsyncedEntries.bytes() as u64;
        let bytes_max = host::limit("unsynced log bytes", bytes_max, 4096..=65_536);
        let is_full = || self.write_progress.unsynced_bytes() > bytes_max;
        if !is_full() {
            return true;
        }
        let drained = async {
            while is_full() {
                tokio::time::sleep(PAUSE_MIN).await;
            }
        };
        timeout(SLOWDOWN_MAX, drained).await.is_ok()
    }

    /// Pauses after `count` proposals if another voter has fallen behind.
    pub(super) async fn yield_to_followers(&self, count: usize) {
        let pause = self.peer_progress.pause_per_proposal().mul_f64(count as f64);
        if pause >= PAUSE_MIN {
            tokio::time::sleep(pause.min(SLOWDOWN_MAX)).await;
        }
    }

    /// Admits a client's command, after a short wait if the backlog is too long. A waiting command counts as in flight.
    pub(super) async fn admit(&self, command: &Command, deadline: Instant) -> Result<(), Error> {
        if self.check_backlog().is_ok() {
            return Ok(());
        }
        let waiters = &self.local.machine.waiters;
        let _counted = waiters.register(command.id(), command.memory_bytes(), deadline, None)?;
        let wait = ADMISSION_WAIT_MAX.min(self.request_timeout / 2);
        if !self.shorten_backlog(ENTRIES_BEHIND_MAX, wait).await {
            return Err(Error::TooManyRequests);
        }
        Ok(())
    }

    /// Like [`Self::admit`], without waiting.
    pub(super) fn check_backlog(&self) -> Result<(), Error> {
        if self.index_lacking(ENTRIES_BEHIND_MAX).is_some() {
            return Err(Error::TooManyRequests);
        }
        Ok(())
    }

    /// Returns whether all but `behind_max` of the entries committed so far were applied within `wait`.
    async fn shorten_backlog(&self, behind_max: u64, wait: Duration) -> bool {
        let Some(index) = self.index_lacking(behind_max) else { return true };
        // Boxed, because every write's future contains this one.
        Box::pin(timeout(wait, self.local.machine.wait_applied(index))).await.is_ok()
    }

    /// The index that must be applied for a backlog of `behind_max`; `None` if it is applied.
    fn index_lacking(&self, behind_max: u64) -> Option<u64> {
        let index = self.write_progress.committed().saturating_sub(behind_max);
        (index > self.local.machine.applied_index().unwrap_or_default()).then_some(index)
    }
}
