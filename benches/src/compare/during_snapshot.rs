//! The effect of a large snapshot on put latency: p99 at the offered load, with and without a running snapshot.

use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, thread};

use anyhow::{Result, ensure};

use crate::compare::cluster::Cluster;
use crate::compare::footprint::{REST, Values};
use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use crate::compare::rounds::load_keys;
use crate::compare::{cases, client};
use crate::load::{self, Workload};

const MEASURES: [&str; 3] =
    ["put p99 us, no snapshot", "put p99 us, during a snapshot", "put p99, during by without"];

/// Loads each server once, then measures both latencies in every round. Single-member clusters only.
///
/// # Errors
/// When a put or a snapshot fails.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 1 || !bench.options.wants("put-snapshot") {
        return Ok(());
    }
    let keys = bench.options.million_keys;
    let mut figures: [Values; 3] = Default::default();
    for server in &bench.servers {
        bench.say(format!("{}: puts during snapshots of {keys} keys", server.kind.label()));
        let (cluster, _) = Cluster::start(bench, server, 1)?;
        load_keys(&cluster, &cases::bulk(cluster.endpoints()?, keys))?;
        let puts = cases::offered(&bench.options, cluster.endpoints()?);
        for _ in 0..bench.options.rounds {
            thread::sleep(REST);
            // The snapshots are discarded, because a real backup goes to another disk.
            let snapshot = || client::snapshot(&puts.endpoints[0], &mut io::sink()).map(drop);
            let (without, during) = (p99_us(&puts)?, p99_us_during(&puts, snapshot)?);
            for (values, value) in figures.iter_mut().zip([without, during, during / without]) {
                values.entry(server.kind).or_default().push(value);
            }
        }
    }
    for (measure, values) in MEASURES.into_iter().zip(figures) {
        outcome.add(1, &format!("{keys} keys"), measure, values, None);
    }
    Ok(())
}

/// The p99 of `puts`, in microseconds.
///
/// # Errors
/// When a put fails.
fn p99_us(puts: &Workload) -> Result<f64> {
    let report = load::run(puts, &mut |_| {})?;
    ensure!(
        report.operations > 0 && report.errors_total() == 0,
        "puts failed: {:?}",
        report.errors
    );
    Ok(report.p99_us)
}

/// The p99 of puts while `work` runs back to back, so that every put overlaps it.
///
/// # Errors
/// When a put or `work` fails.
fn p99_us_during(puts: &Workload, mut work: impl FnMut() -> Result<()> + Send) -> Result<f64> {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let worker = scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                work()?;
            }
            anyhow::Ok(())
        });
        let p99_us = p99_us(puts);
        is_over.store(true, Ordering::Relaxed);
        worker.join().expect("the thread returns errors and does not panic")?;
        p99_us
    })
}
