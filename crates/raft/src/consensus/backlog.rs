//! Flow control for a member that applies entries more slowly than the cluster commits them.
//!
//! A member's own clients wait for its applying, but the clients of other members do not, and so can keep the backlog
//! growing. The member first slows what feeds the backlog, then delays its own clients, and only then rejects them.

use std::time::Duration;

use api::Error;
use tokio::time::timeout;

use crate::consensus::Shared;

/// Above this many committed but unapplied entries, a leader delays proposals and any member delays compaction.
const ENTRIES_BEHIND_SLOW: u64 = ENTRIES_BEHIND_MAX / 2;
/// The longest such delay, so that neither stops while the backlog lasts.
const SLOWDOWN_MAX: Duration = Duration::from_millis(200);

/// Above this many, no command is accepted, as in etcd.
const ENTRIES_BEHIND_MAX: u64 = 5000;
/// How long a client's command waits for the excess to be applied. At 10,000 writes per second, one slow fsync builds
/// such a backlog.
const ADMISSION_WAIT_MAX: Duration = Duration::from_secs(1);

impl Shared {
    /// Gives applying a head start if it has fallen behind.
    pub(crate) async fn yield_to_apply(&self) {
        self.shorten_backlog(ENTRIES_BEHIND_SLOW, SLOWDOWN_MAX).await;
    }

    /// Admits a client's command, after a short wait if the backlog is too long.
    pub(super) async fn admit(&self) -> Result<(), Error> {
        let wait = ADMISSION_WAIT_MAX.min(self.request_timeout / 2);
        self.shorten_backlog(ENTRIES_BEHIND_MAX, wait)
            .await
            .then_some(())
            .ok_or(Error::TooManyRequests)
    }

    /// Like [`Self::admit`], without waiting.
    pub(super) fn check_backlog(&self) -> Result<(), Error> {
        self.index_lacking(ENTRIES_BEHIND_MAX).map_or(Ok(()), |_| Err(Error::TooManyRequests))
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
