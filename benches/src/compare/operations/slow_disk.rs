//! Whether reads wait for the fsyncs of other clients' writes.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::Note;
use crate::compare::cases;
use crate::compare::cluster::Cluster;
use crate::compare::options::Bench;
use crate::compare::rounds::load_keys;
use crate::compare::server::Server;
use crate::load::{self, Case, Limit, Workload};

const SYNC_DELAY: Duration = Duration::from_millis(100);
const KEYS: u64 = 1000;
const WRITERS: usize = 4;
const GETS_PER_S: u64 = 500;

/// The latency of linearizable gets at a fixed rate, while a few clients put as fast as they can.
pub fn gets_beside_puts(bench: &Bench, server: &Server, note: &mut Note<'_>) -> Result<()> {
    let cluster = Cluster::start_on_slow_disk(bench, server, SYNC_DELAY)?;
    let loaded = cases::bulk(cluster.endpoints()?, KEYS);
    load_keys(&cluster, &loaded)?;
    let on_keys = |case| cases::on_keys_of(&loaded, case, loaded.endpoints.clone());
    let puts = Workload { clients: WRITERS, connections: 1, ..on_keys(Case::Put) };
    let gets = Workload {
        rate: Some(GETS_PER_S),
        limit: Limit::Duration(bench.options.window()),
        ..on_keys(Case::Get { serializable: false })
    };
    let (puts, gets) = load::run_during(&puts, || load::run(&gets, &mut |_| {}))?;
    ensure!(puts.errors_total() + gets.errors_total() == 0, "calls failed");
    note("get p50, ms", gets.p50_us / 1e3);
    note("get p99, ms", gets.p99_us / 1e3);
    note("put p50, ms", puts.p50_us / 1e3);
    Ok(())
}
