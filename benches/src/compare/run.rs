//! Runs the selected cases one after the other.

use anyhow::Result;

use crate::compare::options::{Bench, Options};
use crate::compare::outcome::Outcome;
use crate::compare::{
    audit, during_snapshot, failover, footprint, greedy, large, large_member, million, operations,
    partial_faults, replica, restart, rounds, signals, soak,
};

/// Finds the servers, and arranges that none of them outlives the benchmark.
pub fn prepare(options: &Options) -> Result<Bench> {
    let bench = Bench::prepare(options)?;
    signals::end_processes_on_signal(&bench);
    Ok(bench)
}

/// Runs the cases that the options name.
pub fn measure(bench: &Bench) -> Result<Outcome> {
    bench.restart_progress();
    let mut outcome = Outcome::new(bench)?;
    for &members in &bench.options.members {
        rounds::run(bench, members, &mut outcome)?;
        footprint::run(bench, members, &mut outcome)?;
        failover::run(bench, members, &mut outcome)?;
        restart::run(bench, members, &mut outcome)?;
        restart::run_cold(bench, members, &mut outcome)?;
        million::run(bench, members, &mut outcome)?;
        during_snapshot::run(bench, members, &mut outcome)?;
        audit::run(bench, members, &mut outcome)?;
        operations::run(bench, members, &mut outcome)?;
        replica::run(bench, members, &mut outcome)?;
        large::run(bench, members, &mut outcome)?;
        large_member::run(bench, members, &mut outcome)?;
        greedy::run(bench, members, &mut outcome);
        greedy::presets::run(bench, members, &mut outcome);
        soak::run(bench, members, &mut outcome)?;
        partial_faults::run(bench, members, &mut outcome)?;
    }
    Ok(outcome)
}
