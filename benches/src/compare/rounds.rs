//! Runs the load cases: in each round, every server takes one turn per case.

use anyhow::{Result, anyhow, ensure};

use crate::compare::bars::Better;
use crate::compare::cases::{self, Spec};
use crate::compare::cluster::Cluster;
use crate::compare::figure::Figure;
use crate::compare::options::Bench;
use crate::compare::outcome::{CaseOutcome, Outcome, RoundResult};
use crate::load::{self, WindowBoundary, Workload};
use crate::process::Usage;

/// Measures every case that was asked for with clusters of this size.
///
/// # Errors
/// When a cluster does not start or a turn cannot be made.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    let specs: Vec<_> = cases::selected(&bench.options).collect();
    if specs.is_empty() {
        return Ok(());
    }
    let clusters = start(bench, members)?;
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
    for (spec, measured) in specs.into_iter().zip(measured) {
        outcome.figures.extend(figures(spec, &measured));
        outcome.cases.push(measured);
    }
    Ok(())
}

/// Starts one cluster per server, loads its keys and suspends it.
fn start(bench: &Bench, members: usize) -> Result<Vec<Cluster>> {
    let mut clusters = Vec::new();
    for server in &bench.servers {
        bench.say(format!("{members} x {}: starting, loading keys", server.kind.label()));
        let (cluster, _) = Cluster::start(bench, server, members)?;
        load_keys(&cluster, &cases::bulk(cluster.endpoints()?, bench.options.keys))?;
        cluster.pause();
        clusters.push(cluster);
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
    // All clusters are ready before any load starts, because one of them may need an election.
    let mut ready = Vec::new();
    for &cluster in clusters {
        cluster.resume()?;
        ready.push((cluster, spec.workload(&bench.options, cluster.endpoints()?)));
    }
    std::thread::scope(|scope| {
        let mut running = Vec::new();
        for (cluster, workload) in &ready {
            running.push(scope.spawn(move || turn(cluster, spec, workload)));
        }
        running.into_iter().map(|it| it.join().expect("a turn does not panic")).collect()
    })
}

/// Measures a running cluster, then suspends it.
fn turn(cluster: &Cluster, spec: &Spec, workload: &Workload) -> Result<RoundResult> {
    let (report, used) = std::thread::scope(|scope| {
        let beside = spec.beside(workload);
        let beside = beside.map(|beside| scope.spawn(move || load::run(&beside, &mut |_| {})));
        let measured = measure(cluster, workload);
        beside
            .map(|beside| beside.join().expect("the thread returns errors and does not panic"))
            .transpose()?;
        measured
    })?;
    cluster.pause();
    let label = cluster.server.kind.label();
    ensure!(report.operations > 0, "{label}: {}: {:?}", spec.label, report.error_texts);
    Ok(RoundResult {
        cpu_us_per_op: used.cpu.as_secs_f64() * 1e6 / report.operations as f64,
        report,
    })
}

/// Runs the load, and returns its report and the servers' CPU time within the measurement window.
///
/// # Errors
/// When the load cannot run or a member has exited.
pub fn measure(cluster: &Cluster, workload: &Workload) -> Result<(load::Report, Usage)> {
    let mut at: [Result<Usage>; 2] = [
        Err(anyhow!("the measurement window was not recorded")),
        Err(anyhow!("the measurement window was not recorded")),
    ];
    let report = load::run(workload, &mut |edge| match edge {
        WindowBoundary::Start => at[0] = cluster.usage(),
        WindowBoundary::End => at[1] = cluster.usage(),
    })?;
    let [before, after] = at;
    Ok((report, after? - before?))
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
