//! Runs the load cases: in each round, every server takes one turn per case.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};

use crate::compare::bars::Better;
use crate::compare::cases::{self, Dataset, Spec};
use crate::compare::cluster::Cluster;
use crate::compare::database_file;
use crate::compare::figure::Figure;
use crate::compare::options::Bench;
use crate::compare::outcome::{CaseOutcome, Outcome, RoundResult};
use crate::compare::turn::Turn;
use crate::load::{self, Workload};

/// The names of two measures.
pub const DISK_BYTES: &str = "disk bytes per value byte";
pub const DATABASE_BYTES: &str = "database bytes per value byte";

/// Measures every case that was asked for with clusters of this size.
///
/// # Errors
/// When a cluster does not start or a turn cannot be made.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    let specs: Vec<_> = cases::selected(&bench.options).collect();
    // Each dataset has its own clusters: etcd keeps recent values in memory, which would burden later cases.
    for specs in specs.chunk_by(|one, next| one.dataset == next.dataset) {
        run_on_dataset(bench, members, specs, outcome)?;
    }
    Ok(())
}

fn run_on_dataset(
    bench: &Bench,
    members: usize,
    specs: &[&Spec],
    outcome: &mut Outcome,
) -> Result<()> {
    let clusters = start(bench, members, specs[0].dataset, outcome)?;
    let mut measured: Vec<_> = specs.iter().map(|spec| empty(spec, members)).collect();
    let group_size = if bench.options.together { clusters.len() } else { 1 };
    for round in 0..bench.options.rounds {
        for (spec, measured) in specs.iter().zip(&mut measured) {
            // Rotate the order each round, so that no server always runs first.
            let mut order: Vec<_> = clusters.iter().collect();
            order.rotate_left(round % clusters.len());
            for group in order.chunks(group_size) {
                let labels: Vec<_> = group.iter().map(|it| it.server.kind.label()).collect();
                bench.say(format!("{members} x {}: {}", labels.join(", "), spec.label));
                for (cluster, turn) in group.iter().zip(turns_together(bench, group, spec)?) {
                    measured.turns.entry(cluster.server.kind).or_default().push(turn);
                    bench.progress.inc(1);
                }
            }
        }
    }
    for (spec, measured) in specs.iter().zip(measured) {
        outcome.figures.extend(figures(spec, &measured));
        let disk = measured.disk_bytes_per_value_byte();
        if !disk.is_empty() {
            outcome.add(members, spec.label, DISK_BYTES, disk, spec.disk);
        }
        outcome.cases.push(measured);
    }
    Ok(())
}

/// Starts one cluster per server, loads its keys and suspends it. Notes the size of a database of objects.
fn start(
    bench: &Bench,
    members: usize,
    dataset: Dataset,
    outcome: &mut Outcome,
) -> Result<Vec<Cluster>> {
    let (mut clusters, mut sizes) = (Vec::new(), BTreeMap::new());
    for server in &bench.servers {
        bench.say(format!("{members} x {}: starting, loading keys", server.kind.label()));
        let cluster = Cluster::start_for_load(bench, server, members)?;
        let (endpoints, mut value_bytes) = (cluster.endpoints()?, 0);
        if let Some(bulk) = dataset.bulk(&bench.options, endpoints.clone()) {
            value_bytes = load_keys(&cluster, &cluster.authorize(bulk)?)?.total_value_bytes;
        }
        cluster.wait_until_idle()?;
        if dataset == Dataset::Objects {
            let database = database_file::find(&cluster.directory(&endpoints[0])?)?;
            sizes.insert(
                server.kind,
                vec![database_file::bytes(&database)? as f64 / value_bytes as f64],
            );
        }
        cluster.pause();
        clusters.push(cluster);
    }
    if !sizes.is_empty() {
        outcome.add(members, "loaded objects", DATABASE_BYTES, sizes, None);
    }
    Ok(clusters)
}

/// Runs a load of which every operation must succeed.
///
/// # Errors
/// When an operation fails.
pub fn load_keys(cluster: &Cluster, workload: &Workload) -> Result<load::Report> {
    let report = load::run(workload, &mut |_| {})?;
    let (label, expected) = (cluster.server.kind.label(), workload.keyspace.count);
    ensure!(
        report.operations == expected,
        "{label} stored only {} of {expected} keys: {:?}",
        report.operations,
        report.error_texts
    );
    Ok(report)
}

/// Resumes the clusters for one common measurement window of a case, each under its own load.
///
/// # Errors
/// When a load cannot run, or none of its operations succeeds.
pub fn turns_together(
    bench: &Bench,
    clusters: &[&Cluster],
    spec: &Spec,
) -> Result<Vec<RoundResult>> {
    let disk = (clusters.len() == 1).then_some(bench.directory.path());
    // All clusters are ready before any load starts, because one of them may need an election.
    let mut ready = Vec::new();
    for &cluster in clusters {
        cluster.resume()?;
        let workload = cluster.authorize(spec.workload(&bench.options, cluster.endpoints()?))?;
        ready.push(Turn { cluster, spec, workload, window: bench.options.window(), disk });
    }
    std::thread::scope(|scope| {
        let mut running = Vec::new();
        for turn in &ready {
            let name = format!("{}: {}", turn.cluster.server.kind.label(), spec.label);
            running.push(scope.spawn(move || turn.run().context(name)));
        }
        running.into_iter().map(|it| it.join().expect("a turn does not panic")).collect()
    })
}

fn empty(spec: &Spec, members: usize) -> CaseOutcome {
    CaseOutcome { members, label: spec.label, turns: Default::default() }
}

fn figures(spec: &Spec, measured: &CaseOutcome) -> [Figure; 4] {
    type Measure = fn(&RoundResult) -> f64;
    let figure = |measure, better, of: Measure, bar| Figure {
        members: measured.members,
        case: measured.label.to_owned(),
        measure,
        better,
        values: measured.medians(of),
        bar,
    };
    [
        figure("server CPU us/op", Better::Lower, |turn| turn.cpu_us_per_op, spec.cpu),
        figure("ops/s", Better::Higher, |turn| turn.report.ops_per_s, spec.throughput),
        figure("p50 us", Better::Lower, |turn| turn.report.p50_us, spec.p50),
        figure("p99 us", Better::Lower, |turn| turn.report.p99_us, spec.p99),
    ]
}
