//! Worst-case latency: a long run of puts at a modest rate, alone and during cluster maintenance.

use std::time::Duration;
use std::{io, thread};

use anyhow::{Result, ensure};

use crate::compare::bars::Bar;
use crate::compare::cluster::Cluster;
use crate::compare::disk_alone::DiskBaseline;
use crate::compare::footprint::Values;
use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use crate::compare::rounds::{load_keys, measure};
use crate::compare::{cases, client};
use crate::load::{self, Limit, Report, Workload};

const PUTS_PER_S: u64 = 2_000;

/// The pause between clusters. A disk may stall for seconds after files are deleted, and the previous cluster's cleanup
/// must not count against the next.
const SETTLE: Duration = Duration::from_secs(8);

const STEADY: Option<Bar> = Some(Bar::new(1.0, 0.5));
const MAINTENANCE: Option<Bar> = Some(Bar::new(1.0, 0.7));

/// One window of each kind for each server and repeat.
///
/// # Errors
/// When a put or a maintenance step fails.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if !bench.options.wants("stalls") {
        return Ok(());
    }
    let window = Duration::from_secs_f64(bench.options.stall_seconds);
    let (mut steady, mut upkeep, mut cpu) = <([Values; 3], [Values; 3], Values)>::default();
    if outcome.disk_alone.is_none() {
        bench.say("measuring disk latency without a server".to_owned());
        settle();
        outcome.disk_alone =
            Some(DiskBaseline::measure(bench.directory.path(), PUTS_PER_S, window)?);
    }
    for server in (0..bench.options.repeats()).flat_map(|_| &bench.servers) {
        bench.say(format!("{members} x {}: {PUTS_PER_S} puts/s", server.kind.label()));
        let (mut cluster, _) = Cluster::start(bench, server, members)?;
        load_keys(&cluster, &cases::bulk(cluster.endpoints()?, bench.options.keys))?;
        settle();
        let mut puts = cases::offered(&bench.options, cluster.endpoints()?);
        (puts.rate, puts.limit) = (Some(PUTS_PER_S), Limit::Duration(window));
        let (alone, used) = measure(&cluster, &puts)?;
        let cpu_us = used.cpu.as_secs_f64() * 1e6 / alone.operations as f64;
        cpu.entry(server.kind).or_default().push(cpu_us);
        let beside = during_maintenance(&mut cluster, puts, window / 3)?;
        for (figures, report) in [(&mut steady, alone), (&mut upkeep, beside)] {
            ensure!(report.errors_total() == 0, "puts failed: {:?}", report.error_texts);
            for (values, value) in
                figures.iter_mut().zip([report.p50_us, report.p999_us, report.max_us])
            {
                values.entry(server.kind).or_default().push(value);
            }
        }
    }
    let case = format!("{PUTS_PER_S} puts/s");
    outcome.add(members, &case, "server CPU us/op", cpu, STEADY);
    let beside = format!("{case} beside upkeep");
    for (case, [median, tail, longest], bar) in
        [(case, steady, STEADY), (beside, upkeep, MAINTENANCE)]
    {
        outcome.add(members, &case, "p50 us", median, None);
        outcome.add(members, &case, "p99.9 us", tail, bar);
        outcome.add(members, &case, "longest us", longest, bar);
    }
    Ok(())
}

/// Waits until the disk has finished earlier work.
fn settle() {
    rustix::fs::sync();
    thread::sleep(SETTLE);
}

/// Runs puts during a snapshot, a compaction, and the restart of a follower that was down for both.
fn during_maintenance(
    cluster: &mut Cluster,
    mut puts: Workload,
    window: Duration,
) -> Result<Report> {
    (puts.endpoints, puts.limit) = (cluster.endpoints()?, Limit::Duration(window));
    if let [_, .., follower] = &puts.endpoints[..] {
        cluster.killer(follower)?();
        puts.endpoints.pop();
    }
    let (leader, pause) = (&puts.endpoints[0], || thread::sleep(window / 5));
    thread::scope(|scope| {
        let report = scope.spawn(|| load::run(&puts, &mut |_| {}));
        pause();
        client::snapshot(leader, &mut io::sink())?;
        pause();
        client::compact(leader, client::revision(leader)?, false)?;
        pause();
        cluster.start_members()?;
        report.join().expect("the thread returns errors and does not panic")
    })
}
