//! Lets the seed choose the mix of requests, so that each rare request is common in some runs.

use std::cell::RefCell;
use std::collections::BTreeMap;

use rand::seq::IndexedRandom;

use crate::setup::pick;
use crate::trace;

/// A run multiplies the weight of each kind of request by one of these.
const FACTORS: [u32; 6] = [1, 1, 1, 1, 5, 25];

thread_local! {
    /// By the name of the kind. Chosen at its first use.
    static CHOSEN: RefCell<BTreeMap<&'static str, u32>> = RefCell::default();
}

/// One of `kinds`, each given with its unique name and its usual weight.
pub fn choose<T: Copy>(kinds: &[(&'static str, u32, T)]) -> T {
    let chosen = kinds.choose_weighted(&mut rand::rng(), |(name, weight, _)| weight * factor(name));
    let (_, _, kind) = chosen.expect("the weights are positive");
    *kind
}

fn factor(name: &'static str) -> u32 {
    CHOSEN.with_borrow_mut(|chosen| {
        *chosen.entry(name).or_insert_with(|| {
            let factor = pick(&FACTORS);
            if factor > 1 {
                trace::note_setting(format!("{factor} times the usual share of requests: {name}"));
            }
            factor
        })
    })
}
