//! Clients that only some random runs have. Each brings its own checks.

mod lease_holders;

use super::Clients;
use crate::trace;

const LEASE_HOLDERS_PROBABILITY: f64 = 0.6;

impl Clients {
    /// Starts the clients that the seed chooses, for a cluster of `size` initial members.
    pub fn start_optional(&self, size: usize) {
        if is_chosen("lease holders", LEASE_HOLDERS_PROBABILITY) {
            lease_holders::start(self, size);
        }
    }
}

fn is_chosen(name: &str, probability: f64) -> bool {
    let is_chosen = rand::random_bool(probability);
    if is_chosen {
        trace::note(format!("the clients use {name}"));
        trace::count(format!("run with {name}"));
    }
    is_chosen
}
