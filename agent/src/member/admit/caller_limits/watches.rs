//! The number of a caller's watches.
//!
//! An account counts only creations. When that count reaches the limit, it is corrected from the watches that are
//! open, so none of the ways in which a watch ends has to report here.

use std::sync::Arc;

use api::Error;
use api::limits::LimitTarget;
use host::Instant;

use super::CallerLimits;
use super::account::Account;
use super::recount::RecountTimer;
use crate::member::model::identity::ClientIdentity;

/// Counts a watch that is being created. Drop it once `OpenWatches` counts the watch, or the creation has failed.
pub struct WatchSlot(Vec<Arc<Account>>);

/// Whether a client may have had a watch before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WatchOrigin {
    /// The watch begins now.
    New,
    /// The watch names its first revision, as every watch does that a client resumes after losing its connection.
    Resumed,
}

/// Resumed watches may take a caller to this multiple of its limit. Their predecessors count until the dead connection
/// times out, or have counted on a member that has failed, and etcd's clients take a refusal as final.
const RESUMED_FACTOR: u64 = 2;

impl CallerLimits {
    /// Admits one more watch of `client`. `count_open` returns a target's open watches, and the streams that it has examined.
    ///
    /// # Errors
    /// `ResourceExhausted` if its user or address is at the limit.
    pub fn reserve_watch(
        &self,
        client: &ClientIdentity,
        origin: WatchOrigin,
        count_open: impl Fn(&LimitTarget) -> (u64, usize),
    ) -> Result<WatchSlot, Error> {
        let mut slot = WatchSlot(Vec::new());
        for account in self.accounts_of(client) {
            let Some(limit) = account.values().watches else { continue };
            let factor = if origin == WatchOrigin::Resumed { RESUMED_FACTOR } else { 1 };
            let allowed = limit.saturating_mul(factor);
            let mut count = account.watches.lock();
            let now = Instant::now();
            let open = match count.upper_bound {
                Some(bound) if bound < allowed || !count.timer.is_due(now) => bound,
                _ => {
                    let (open, streams) = count_open(&account.target);
                    count.timer.counted(streams, now);
                    open + count.slots
                }
            };
            count.upper_bound = Some(open);
            if open >= allowed {
                account.exceeded(limit, "watches", "cancel a watch")?;
            }
            count.upper_bound = Some(open + 1);
            count.slots += 1;
            drop(count);
            slot.0.push(account);
        }
        Ok(slot)
    }
}

impl Drop for WatchSlot {
    fn drop(&mut self) {
        for account in &self.0 {
            account.watches.lock().slots -= 1;
        }
    }
}

#[derive(Default)]
pub(super) struct WatchCount {
    /// The last recount plus the watches admitted since; `None` if watches may have been created uncounted.
    upper_bound: Option<u64>,
    /// Existing [`WatchSlot`]s.
    slots: u64,
    timer: RecountTimer,
}

impl WatchCount {
    pub(super) fn invalidate(&mut self) {
        self.upper_bound = None;
    }
}
