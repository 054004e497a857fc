//! Measures the time from starting a member with many keys to its first response.

use anyhow::Result;

use crate::compare::bars::Bar;
use crate::compare::cases;
use crate::compare::cluster::Cluster;
use crate::compare::footprint::Values;
use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use crate::compare::rounds::load_keys;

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
