//! What each cluster has promised about one lease, and when each cluster was first seen without the lease.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::lineage;
use crate::machine::clock::{self, TICK};

pub struct LeaseRecord {
    /// When a client first recorded anything about the lease.
    pub since: Duration,
    /// By cluster ID: until when a grant or renewal has promised the lease.
    promised: BTreeMap<u64, Instant>,
    /// By cluster ID, on the clients' clock and on the simulation's.
    gone: BTreeMap<u64, (Instant, Duration)>,
}

impl Default for LeaseRecord {
    fn default() -> Self {
        Self { since: clock::now(), promised: BTreeMap::new(), gone: BTreeMap::new() }
    }
}

impl LeaseRecord {
    pub fn promise(&mut self, cluster: u64, until: Instant) {
        let promised = self.promised.entry(cluster).or_insert(until);
        *promised = until.max(*promised);
    }

    pub fn end_promises(&mut self) {
        self.promised.values_mut().for_each(|until| *until = Instant::now().min(*until));
    }

    pub fn note_gone(&mut self, cluster: u64) {
        self.gone.entry(cluster).or_insert((Instant::now(), clock::now()));
    }

    /// When the lease of `key` was seen to be gone before the end of a promise, and how long before.
    pub fn early_expiries(&self, key: &str) -> Vec<(Duration, Duration)> {
        let mut expiries = Vec::new();
        for (cluster, (gone, gone_at)) in &self.gone {
            for (promiser, until) in &self.promised {
                let bound = lineage::lease_bound(*promiser, *cluster, key);
                let early =
                    until.saturating_duration_since(*gone).min(bound.saturating_sub(*gone_at));
                // Within a tick, processes do not agree on the time.
                if early > TICK {
                    expiries.push((*gone_at, early));
                }
            }
        }
        expiries
    }
}
