//! When a unit that does not run what it should looks again, without an event.

use super::charm_revision;
use super::read::is_awaited;
use crate::model::stored_state::StoredState;

/// Seconds until an unreachable source, or a resource that does not fit its checksum yet, is requested again. It is the
/// default interval of `update-status`.
const RECHECK_S: u64 = 300;

/// The next such time after `now_s`, in Unix seconds.
pub(crate) fn due_s(stored: &StoredState, now_s: u64) -> Option<u64> {
    let mut times_s = Vec::new();
    if let Some(failed) = &stored.unreachable {
        times_s.push(failed.at_s + RECHECK_S);
    }
    if let Some(cached) = &stored.resource
        && is_awaited(cached, stored)
    {
        times_s.push(cached.at_s + RECHECK_S);
    }
    if let Some(since_s) = stored.other_charm_since_s {
        times_s.push(since_s + charm_revision::GRACE_S);
    }
    times_s.into_iter().filter(|at_s| *at_s > now_s).min()
}
