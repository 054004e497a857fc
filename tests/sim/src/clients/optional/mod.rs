//! Clients that only some random runs have. Each brings its own checks.

pub mod auth;
mod defragmentation;
mod elections;
mod lease_batches;
mod lease_holders;
mod lease_races;
mod limits;
mod locks;
mod paged_read;
mod slow_range;
mod v2;

pub use self::v2::users::ROOT as V2_ROOT;

use super::{Clients, model};
use crate::setup::Setup;
use crate::trace;

const LEASE_HOLDERS_PROBABILITY: f64 = 0.6;
const LEASE_RACES_PROBABILITY: f64 = 0.4;
const LOCKS_PROBABILITY: f64 = 0.2;
const SLOW_RANGE_PROBABILITY: f64 = 0.15;
const LIMITS_PROBABILITY: f64 = 0.35;
const LEASE_BATCHES_PROBABILITY: f64 = 0.35;
const RESUMED_WATCHES_PROBABILITY: f64 = 0.35;
const PAGED_READS_PROBABILITY: f64 = 0.25;
const DEFRAGMENTATION_PROBABILITY: f64 = 0.3;

/// Each applies to the runs without the earlier ones.
const AUTH_PROBABILITY: f64 = 0.3;
const TOKEN_HOLDERS_PROBABILITY: f64 = 0.2;
const V2_PROBABILITY: f64 = 0.38;

/// These apply to the runs with lease batches, and to those with the v2 API.
const ELECTIONS_PROBABILITY: f64 = 0.5;
const V2_TTLS_PROBABILITY: f64 = 0.6;
const V2_USERS_PROBABILITY: f64 = 0.5;

impl Clients {
    /// Starts the clients that the seed chooses.
    pub fn start_optional(&self, setup: &Setup) {
        if is_chosen("lease holders", LEASE_HOLDERS_PROBABILITY) {
            lease_holders::start(self, setup.size);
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
        self.start_long_lived(setup);
        // The v2 clients have no v3 user.
        if is_chosen("authentication", AUTH_PROBABILITY) {
            auth::start(self, setup);
        } else if is_chosen("token holders", TOKEN_HOLDERS_PROBABILITY) {
            auth::start_token_holders(self, setup);
        } else if is_chosen("the v2 API", V2_PROBABILITY) {
            v2::start(self);
            if is_chosen("v2 TTLs", V2_TTLS_PROBABILITY) {
                drop(self.process.spawn(v2::ttls::run(self.shared.clone())));
            }
            if is_chosen("v2 users", V2_USERS_PROBABILITY) {
                drop(self.process.spawn(v2::users::run(self.shared.clone())));
            }
        }
        if is_chosen("limits", LIMITS_PROBABILITY) {
            limits::start(self);
        }
    }

    /// The clients that hold something open across the members' rare steps.
    fn start_long_lived(&self, setup: &Setup) {
        if is_chosen("lease batches", LEASE_BATCHES_PROBABILITY) {
            let leases = lease_batches::start(self, setup);
            if is_chosen("elections", ELECTIONS_PROBABILITY) {
                elections::start(self, leases);
            }
        }
        if is_chosen("resumed watches", RESUMED_WATCHES_PROBABILITY) {
            drop(self.process.spawn(model::resuming_watch_client::run(self.shared.clone())));
        }
        if is_chosen("paged reads", PAGED_READS_PROBABILITY) {
            paged_read::start(self);
        }
        if is_chosen("defragmentation", DEFRAGMENTATION_PROBABILITY) {
            defragmentation::start(self);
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
