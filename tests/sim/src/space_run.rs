//! A run in which the clients' own writes fill a quota or disks.

use crate::machine::limits;
use crate::random_run::await_health;
use crate::setup::{Setup, pick};
use crate::simulation::{Ending, Simulation};
use crate::space::{DiskPlan, QuotaPlan};

/// One seed in this many is such a run.
const SEEDS_PER_RUN: u64 = 8;

const QUOTA_PROBABILITY: f64 = 0.35;
const LOG_DISKS_PROBABILITY: f64 = 0.35;

/// The share of the limits that a run changes.
const VARIED_SHARES: [f64; 2] = [0.0, 0.3];

/// The shortest segment of a real raft log. A log disk's only reserve is one segment, and values of half its size can use it
/// up (docs/reference/storage.md), so runs with log disks keep the segments much longer than the values.
const SEGMENT_BYTES: u32 = 1 << 20;

pub fn is_chosen(seed: u64) -> bool {
    seed % SEEDS_PER_RUN == SEEDS_PER_RUN - 1
}

pub fn run() -> Result<Ending, String> {
    let size = pick(&[1, 2, 3, 3, 3, 3, 3, 4, 5, 5]);
    // A slow link would take minutes for the data.
    let setup = Setup { size, link_bytes_per_s: None, ..Setup::random() };
    limits::vary(pick(&VARIED_SHARES));
    let simulation = Simulation::start(setup);
    let has_log_disks = rand::random_bool(LOG_DISKS_PROBABILITY);
    simulation.cluster.has_log_disks = has_log_disks;
    if has_log_disks {
        limits::set("log segment bytes", SEGMENT_BYTES);
    }
    if rand::random_bool(QUOTA_PROBABILITY) {
        simulation.fill_quota(&QuotaPlan::random(size))?;
    } else {
        await_health(simulation, "formed")?;
        simulation.fill_disks(&DiskPlan::random(simulation.cluster.members(), has_log_disks))?;
    }
    simulation.finish()
}
