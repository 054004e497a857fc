//! How much of each limit is in use on this member, for the list of limits, the health findings and the metrics.

use api::limits::{Limit, LimitTarget, NEAR_PERCENT};
use client::limits::LimitUsage;
use health::LimitCounts;

use crate::member::handle::Member;

/// The limits in force, ordered by target. A copy, so that the store is not locked while the counters are read.
pub fn all(member: &Member) -> Vec<Limit> {
    if member.store.limits_version() == 0 {
        return Vec::new();
    }
    member.store.read(|store| {
        let limits = store.limits().iter();
        limits.map(|(target, values)| Limit { target: target.clone(), values }).collect()
    })
}

/// The usage of one limit. Do not call it while the store is locked.
pub fn usage(member: &Member, limit: &Limit) -> LimitUsage {
    let usage = match &limit.target {
        LimitTarget::Prefix(prefix) => prefix_usage(member, prefix),
        LimitTarget::User(_) | LimitTarget::Address(_) => caller_usage(member, &limit.target),
    };
    let is_near = usage.against(limit.values).any(|(_, allowed, used)| is_near(used, allowed));
    LimitUsage { is_near, ..usage }
}

/// Counts the limits that need attention. Names no target, so anybody may see the result.
pub fn counts(member: &Member) -> LimitCounts {
    let mut counts = LimitCounts::default();
    for limit in all(member) {
        let usage = usage(member, &limit);
        if usage.is_exceeded() && !limit.values.report_only {
            counts.exceeded += 1;
        } else if usage.is_exceeded() || usage.is_near {
            counts.near += 1;
        }
    }
    counts
}

fn prefix_usage(member: &Member, prefix: &[u8]) -> LimitUsage {
    let stored = member.store.read(|store| store.prefix_usage(prefix));
    let (keys, bytes) = stored.map_or((0, 0), |stored| (stored.keys, stored.bytes));
    let refused_recently = member.prefix_limits.refused_recently(prefix);
    LimitUsage { bytes, keys, refused_recently, ..LimitUsage::default() }
}

fn caller_usage(member: &Member, target: &LimitTarget) -> LimitUsage {
    let (watches, _) = member.recorder.watches.count(&member.watchers, target);
    LimitUsage { watches, ..member.caller_limits.usage(target) }
}

/// An unused limit of 0 is not near, or it would be a permanent warning.
fn is_near(used: u64, allowed: u64) -> bool {
    used > 0 && u128::from(used) * 100 >= u128::from(allowed) * u128::from(NEAR_PERCENT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_is_near_from_four_fifths_unless_it_is_unused() {
        assert!(is_near(80, 100) && is_near(1, 0) && is_near(u64::MAX, u64::MAX));
        assert!(!is_near(79, 100) && !is_near(0, 0) && !is_near(1, u64::MAX));
    }
}
