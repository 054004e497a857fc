//! What a read replica costs the voters: their CPU time and their p99 under puts at a fixed rate.

use std::os::unix::fs::symlink;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tempfile::TempDir;

use crate::compare::cluster::Cluster;
use crate::compare::distance::Forwarder;
use crate::compare::options::Bench;
use crate::compare::outcome::{Measures, Outcome};
use crate::compare::server::{Server, ServerKind};
use crate::compare::{cases, client};
use crate::load::{self, Case, Limit, Report, WindowBoundary, Workload};

const KEYS: u64 = 1000;
const PUTS_PER_S: u64 = 500;
const WATCHES: Case = Case::Watch { watchers: 1000, streams: 10 };
const FAR: Duration = Duration::from_millis(30);
const JOIN_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Absent,
    Idle,
    Watched,
    Far,
    /// With SIGSTOP, so that its connections stay open and fill up.
    Stopped,
}

const CONDITIONS: [(Condition, &str); 5] = [
    (Condition::Absent, "no replica"),
    (Condition::Idle, "a replica without clients"),
    (Condition::Watched, "a replica with 1,000 watchers"),
    (Condition::Far, "a replica 30 ms away"),
    (Condition::Stopped, "a stopped replica"),
];

/// A running replica. Dropping it kills the process.
///
/// A real replica has its own machine. So this one keeps its data in memory, and gets only CPU time that the voters and
/// their clients leave.
struct Replica<'a> {
    bench: &'a Bench,
    pid: u32,
    endpoint: String,
    _forwarder: Forwarder,
    _data: TempDir,
}

/// Measures each condition once in each round, on a new cluster of three.
///
/// # Errors
/// When a member does not start, or a call fails.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    let ours = bench.servers.iter().find(|server| server.kind == ServerKind::Ours);
    let Some(server) = ours.filter(|_| members == 3 && bench.options.wants("replica")) else {
        return Ok(());
    };
    let mut all = CONDITIONS.map(|_| Measures::default());
    for _ in 0..bench.options.rounds {
        for ((condition, title), measures) in CONDITIONS.into_iter().zip(&mut all) {
            bench.say(format!("replica: {title}"));
            let (report, cpu) = trial(bench, server, condition)?;
            let cpu_us = cpu.as_secs_f64() * 1e6 / report.operations as f64;
            measures.push(bench, server.kind, "voters' CPU us/put", cpu_us);
            measures.push(bench, server.kind, "put p99, ms", report.p99_us / 1e3);
        }
    }
    for ((_, title), measures) in CONDITIONS.into_iter().zip(all) {
        measures.add_to(outcome, members, title);
    }
    Ok(())
}

/// The report of the puts, and the voters' CPU time in its window.
fn trial(bench: &Bench, server: &Server, condition: Condition) -> Result<(Report, Duration)> {
    let cluster = Cluster::start_for_load(bench, server, 3)?;
    let loaded = cases::bulk(cluster.endpoints()?, KEYS);
    let puts = cluster.authorize(Workload {
        rate: Some(PUTS_PER_S),
        limit: Limit::Duration(bench.options.window()),
        ..cases::on_keys_of(&loaded, Case::Put, loaded.endpoints.clone())
    })?;
    if condition == Condition::Absent {
        return measure(&cluster, &puts);
    }
    let near = Duration::from_millis(bench.options.load_round_trip_ms());
    let replica =
        Replica::start(bench, &cluster, if condition == Condition::Far { FAR } else { near })?;
    if condition == Condition::Stopped {
        bench.processes.pause(replica.pid);
    }
    if condition != Condition::Watched {
        return measure(&cluster, &puts);
    }
    let endpoints = vec![replica.endpoint.clone()];
    let watches = Workload { case: WATCHES, endpoints, clients: 1, rate: Some(1), ..puts.clone() };
    let (watched, measured) = load::run_during(&watches, || measure(&cluster, &puts))?;
    ensure!(watched.errors_total() == 0, "watches failed: {:?}", watched.error_texts);
    ensure!(watched.operations > measured.0.operations, "the watchers got too few events");
    Ok(measured)
}

fn measure(cluster: &Cluster, puts: &Workload) -> Result<(Report, Duration)> {
    let mut usages = Vec::new();
    let report = load::run(puts, &mut |edge| {
        if matches!(edge, WindowBoundary::Start | WindowBoundary::End) {
            usages.push(cluster.usage());
        }
    })?;
    ensure!(report.errors_total() == 0, "puts failed: {:?}", report.error_texts);
    let usages = usages.into_iter().collect::<Result<Vec<_>>>()?;
    Ok((report, usages[1].cpu - usages[0].cpu))
}

impl<'a> Replica<'a> {
    /// Returns once the replica serves a linearizable read.
    fn start(bench: &'a Bench, cluster: &Cluster, round_trip: Duration) -> Result<Self> {
        let (member, _forwarder) = cluster.replica(round_trip)?;
        let _data = TempDir::new_in("/dev/shm").context("cannot create a directory in /dev/shm")?;
        symlink(_data.path(), &member.directory)?;
        let pid = member.spawn(&cluster.server, &bench.processes, Duration::ZERO)?;
        let replica = Self { bench, pid, endpoint: member.endpoint.clone(), _forwarder, _data };
        let is_alive = || {
            ensure!(
                bench.processes.alive(pid),
                "the replica exited; see {}",
                member.log().display()
            );
            Ok(())
        };
        let endpoints = std::slice::from_ref(&replica.endpoint);
        client::wait_healthy(endpoints, &cluster.root, JOIN_MAX, &is_alive)?;
        schedule_when_idle(pid)?;
        Ok(replica)
    }
}

fn schedule_when_idle(pid: u32) -> Result<()> {
    let mut chrt = Command::new("chrt");
    chrt.args(["--idle", "--all-tasks", "--pid", "0", &pid.to_string()]);
    let status = chrt.status().context("cannot run chrt; install util-linux")?;
    ensure!(status.success(), "chrt could not lower the replica's priority");
    Ok(())
}

impl Drop for Replica<'_> {
    fn drop(&mut self) {
        self.bench.processes.kill(self.pid);
    }
}
