//! The values that a run gives to the limits in the members' code ([`host::limit`]).

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::trace;

thread_local! {
    static LIMITS: RefCell<Limits> = RefCell::default();
}

#[derive(Default)]
struct Limits {
    /// The probability that a limit differs from its default.
    share: f64,
    /// `None` for a limit that keeps its default.
    chosen: BTreeMap<&'static str, Option<u32>>,
}

/// Changes each limit with the probability `share`. Without this call, all limits keep their defaults.
pub fn vary(share: f64) {
    LIMITS.with_borrow_mut(|limits| limits.share = share);
}

/// Fixes a limit for a script, before its members start.
pub fn set(name: &'static str, value: u32) {
    LIMITS.with_borrow_mut(|limits| limits.chosen.insert(name, Some(value)));
}

/// `None` for a limit that has its default, or that no member has needed yet.
pub fn chosen(name: &str) -> Option<u32> {
    LIMITS.with_borrow(|limits| limits.chosen.get(name).copied().flatten())
}

/// The value of a limit for all members of this run, chosen when the first member needs it.
pub(super) fn value(name: &'static str, safe: RangeInclusive<u32>) -> Option<u32> {
    LIMITS.with_borrow_mut(|Limits { share, chosen }| {
        *chosen.entry(name).or_insert_with(|| {
            (*share > 0.0 && rand::random_bool(*share)).then(|| choose(name, safe))
        })
    })
}

/// Every order of magnitude is equally likely.
fn choose(name: &str, safe: RangeInclusive<u32>) -> u32 {
    let (least, most) = safe.into_inner();
    let exponent = rand::random_range(f64::from(least.max(1)).ln()..(f64::from(most) + 1.0).ln());
    let value = (exponent.exp() as u32).clamp(least, most);
    trace::count(format!("limit {name}"));
    trace::note_setting(format!("limit: {name} = {value}"));
    value
}
