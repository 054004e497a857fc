//! `quoratectl usage` on a big store: how long it takes, and its effect on put latency.

use std::thread::sleep;
use std::time::Instant;

use anyhow::{Result, ensure};

use crate::compare::cluster::Cluster;
use crate::compare::during_snapshot::{p99_us, p99_us_during};
use crate::compare::footprint::{REST, Values};
use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use crate::compare::rounds::load_keys;
use crate::compare::server::ServerKind;
use crate::compare::{cases, client};
use crate::load::Keyspace;

/// Two levels of prefixes, which the scan compares for every key.
const PREFIX: &str = "/registry/pods/";

const MEASURES: [&str; 5] = [
    "usage, s",
    "usage during puts, slowest, s",
    "put p99 us, no usage",
    "put p99 us, during usage",
    "put p99, during usage by without",
];

/// Loads Quorate once, then measures in every round. Single-member clusters only.
///
/// # Errors
/// When a put or a scan fails, or a scan misses keys.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    let server = bench.servers.iter().find(|server| server.kind == ServerKind::Ours);
    let Some(server) = server.filter(|_| members == 1 && bench.options.wants("usage")) else {
        return Ok(());
    };
    let keys = bench.options.million_keys;
    bench.say(format!("{}: usage of {keys} keys", server.kind.label()));
    let (cluster, _) = Cluster::start(bench, server, 1)?;
    let mut load = cases::bulk(cluster.endpoints()?, keys);
    load.keyspace = Keyspace {
        prefix: PREFIX.to_owned(),
        key_bytes: PREFIX.len() + cases::KEY_BYTES,
        ..load.keyspace
    };
    load_keys(&cluster, &load)?;
    let puts = cases::offered(&bench.options, cluster.endpoints()?);
    let scan_s = || {
        let started = Instant::now();
        let counted = client::usage(&puts.endpoints[0])?;
        ensure!(counted >= keys, "usage counted only {counted} of {keys} keys");
        anyhow::Ok(started.elapsed().as_secs_f64())
    };
    let mut figures: [Values; 5] = Default::default();
    for _ in 0..bench.options.rounds {
        sleep(REST);
        let (idle_s, without, mut busy_s) = (scan_s()?, p99_us(&puts)?, 0f64);
        let during = p99_us_during(&puts, || scan_s().map(|seconds| busy_s = busy_s.max(seconds)))?;
        for (values, value) in
            figures.iter_mut().zip([idle_s, busy_s, without, during, during / without])
        {
            values.entry(server.kind).or_default().push(value);
        }
    }
    for (measure, values) in MEASURES.into_iter().zip(figures) {
        outcome.add(1, &format!("{keys} keys"), measure, values, None);
    }
    Ok(())
}
