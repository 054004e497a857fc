//! The number of a caller's watches.
//!
//! An account counts only creations. When that count reaches the limit, it is corrected from the watches that are
//! open, so none of the ways in which a watch ends has to report here.

use std::sync::Arc;

use api::Error;
use host::Instant;

use super::account::Account;
use super::accounts_of;
use super::recount::RecountTimer;
use crate::member::Member;
use crate::member::request::ClientIdentity;

/// Counts a watch that is being created. Drop it once `OpenWatches` counts the watch, or the creation has failed.
pub struct WatchSlot(Vec<Arc<Account>>);

/// Admits one more watch of `client`.
///
/// # Errors
/// `ResourceExhausted` if its user or address is at the limit.
pub fn reserve_watch(member: &Member, client: &ClientIdentity) -> Result<WatchSlot, Error> {
    let mut slot = WatchSlot(Vec::new());
    for account in accounts_of(member, client) {
        let Some(limit) = account.values().watches else { continue };
        let mut count = account.watches.lock();
        let now = Instant::now();
        let open = match count.upper_bound {
            Some(bound) if bound < limit || !count.timer.is_due(now) => bound,
            _ => {
                let (open, streams) =
                    member.recorder.watches.count(&member.watchers, &account.target);
                count.timer.counted(streams, now);
                open + count.slots
            }
        };
        count.upper_bound = Some(open);
        if open >= limit {
            account.exceeded(limit, "watches", "cancel a watch")?;
        }
        count.upper_bound = Some(open + 1);
        count.slots += 1;
        drop(count);
        slot.0.push(account);
    }
    Ok(slot)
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
