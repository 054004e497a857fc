//! Measures the time from starting a member with many keys to its first response.

use anyhow::Result;

use crate::compare::bars::Bar;
use crate::compare::cluster::Cluster;
use crate::compare::footprint::Values;
use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use crate::compare::rounds::load_keys;
use crate::compare::{cases, database_file, large};

const RESTART: Option<Bar> = Some(Bar::new(0.7, 0.15));

/// Loads each server once, and restarts it once per repeat. One member only.
///
/// # Errors
/// When a server loses keys or does not come up again.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 1 || !bench.options.wants("restart") {
        return Ok(());
    }
    let (keys, mut times) = (bench.options.restart_keys, Values::new());
    for server in &bench.servers {
        bench.say(format!("{}: restart on {keys} keys", server.kind.label()));
        let (mut cluster, _) = Cluster::start(bench, server, 1)?;
        load_keys(&cluster, &cases::bulk(cluster.endpoints()?, keys))?;
        for _ in 0..bench.options.repeats() {
            cluster.stop_members()?;
            let took = cluster.start_members()?;
            times.entry(server.kind).or_default().push(took.as_secs_f64() * 1e3);
        }
    }
    outcome.add(1, &format!("{keys} keys"), "restart to healthy, ms", times, RESTART);
    Ok(())
}

/// Like [`run`] with gigabytes of values, after SIGKILL, and with the database out of the page cache.
///
/// # Errors
/// As [`run`].
pub fn run_cold(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 1 || !bench.options.wants("restart-cold") {
        return Ok(());
    }
    let (gigabytes, mut times) = (bench.options.gigabytes, Values::new());
    for server in &bench.servers {
        bench.say(format!("{}: restart on {gigabytes} GB", server.kind.label()));
        let mut cluster = Cluster::start_large(bench, server, 1)?;
        let endpoints = cluster.endpoints()?;
        load_keys(
            &cluster,
            &cases::bulk_by_size(endpoints.clone(), gigabytes, large::VALUE_BYTES),
        )?;
        for _ in 0..bench.options.repeats() {
            cluster.killer(&endpoints[0])?();
            database_file::uncache(&database_file::find(&cluster.directory(&endpoints[0])?)?)?;
            times.entry(server.kind).or_default().push(cluster.start_members()?.as_secs_f64());
        }
    }
    outcome.add(1, &format!("{gigabytes} GB"), "cold restart to healthy, s", times, RESTART);
    Ok(())
}
