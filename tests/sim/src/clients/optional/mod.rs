//! Clients that only some random runs have. Each brings its own checks.

pub mod auth;
mod lease_holders;
mod lease_races;
mod limits;
mod locks;
mod slow_range;
mod v2;

use super::Clients;
use crate::trace;

const LEASE_HOLDERS_PROBABILITY: f64 = 0.6;
const LEASE_RACES_PROBABILITY: f64 = 0.4;
const LOCKS_PROBABILITY: f64 = 0.2;
const SLOW_RANGE_PROBABILITY: f64 = 0.15;
const LIMITS_PROBABILITY: f64 = 0.35;
const V2_PROBABILITY: f64 = 0.3;
const AUTH_PROBABILITY: f64 = 0.3;

impl Clients {
    /// Starts the clients that the seed chooses, for a cluster of `size` initial members.
    pub fn start_optional(&self, size: usize) {
        if is_chosen("lease holders", LEASE_HOLDERS_PROBABILITY) {
            lease_holders::start(self, size);
        }
        if is_chosen("lease races", LEASE_RACES_PROBABILITY) {
            lease_races::start(self);
        }
        if is_chosen("locks", LOCKS_PROBABILITY) {
            locks::start(self);
        }
        if is_chosen("slow range streams", SLOW_RANGE_PROBABILITY) {
            slow_range::start(self);
        }
        // The v2 clients do not log in.
        if is_chosen("authentication", AUTH_PROBABILITY) {
            auth::start(self);
        } else if is_chosen("the v2 API", V2_PROBABILITY) {
            v2::start(self);
        }
        if is_chosen("limits", LIMITS_PROBABILITY) {
            limits::start(self);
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

/// A value that no other write has.
fn unique_value() -> String {
    format!("u{:x}", rand::random::<u64>())
}

/// Whether a failed gRPC call has `text` in its message, which may be percent-encoded.
pub fn has_text(error: &anyhow::Error, text: &str) -> bool {
    error.to_string().replace("%20", " ").replace("%3A", ":").contains(text)
}
