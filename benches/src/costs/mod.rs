//! Measures the overhead of TLS, authentication and idle watchers against the same server without them.
//!
//! One member each runs plain, with TLS and with authentication. They take turns as in `compare`, and only the member
//! under test runs. The memory of idle watchers is measured on a separate member.

mod member;
mod options;
mod watchers;

use std::io::Write as _;

use anyhow::{Result, ensure};
use clap::Parser as _;

use crate::compare::{Processes, median};
use crate::load::{self, Case, Keyspace, Limit, Order, WindowBoundary, Workload};
use crate::process;
use member::{Kind, Member};
use options::Options;

/// The allowed overhead, as a fraction of the throughput without the feature (benches/README.md).
const TLS_COST_MAX: f64 = 0.25;
const AUTH_COST_MAX: f64 = 0.10;

/// The result of one measurement window.
#[derive(Clone, Copy, Debug)]
struct RoundResult {
    operations_per_s: f64,
    cpu_us_per_op: f64,
}

/// The `costs` program.
///
/// # Errors
/// When the server cannot be started or used.
pub fn main() -> Result<()> {
    let options = Options::parse();
    options.check()?;
    let directory = options.directory()?;
    let processes = Processes::default();
    let progress = options.progress();
    let members = Kind::ALL
        .into_iter()
        .map(|kind| {
            progress.set_message(format!("starting: {}", kind.label()));
            let member = Member::start(&options.ours, directory.path(), kind, &processes)?;
            processes.pause(member.pid);
            Ok(member)
        })
        .collect::<Result<Vec<_>>>()?;
    let mut turns = vec![Vec::new(); members.len()];
    for round in 0..options.rounds {
        for index in 0..members.len() {
            // Rotate the order each round, so that no member always runs first.
            let at = (round + index) % members.len();
            progress.set_message(members[at].kind.label());
            turns[at].push(turn(&options, &members[at], &processes)?);
            progress.inc(1);
        }
    }
    drop(members);
    progress.set_message("idle watchers");
    let watchers = watchers::measure(&options, directory.path(), &processes)?;
    processes.end_all();
    progress.finish_and_clear();
    let text = table(&turns) + "\n" + &watchers;
    std::io::stdout().write_all(text.as_bytes())?;
    Ok(())
}

fn turn(options: &Options, member: &Member, processes: &Processes) -> Result<RoundResult> {
    processes.resume(member.pid);
    member.wait_until_it_serves(processes)?;
    let mut cpu = Vec::new();
    let report = load::run(&workload(options, member), &mut |_: WindowBoundary| {
        cpu.push(process::usage(&member.pid.to_string()));
    })?;
    processes.pause(member.pid);
    let label = member.kind.label();
    ensure!(report.operations > 0, "{label}: {:?}", report.error_texts);
    ensure!(report.errors_total() == 0, "{label}: {:?}", report.error_texts);
    let [before, after] = <[_; 2]>::try_from(cpu)
        .map_err(|_| anyhow::anyhow!("the measurement window was not recorded"))?;
    let used = after? - before?;
    Ok(RoundResult {
        operations_per_s: report.ops_per_s,
        cpu_us_per_op: used.cpu.as_secs_f64() * 1e6 / report.operations as f64,
    })
}

fn workload(options: &Options, member: &Member) -> Workload {
    Workload {
        endpoints: vec![member.endpoint.clone()],
        case: Case::Put,
        connections: options.clients.div_ceil(10),
        clients: options.clients,
        threads: 1,
        limit: Limit::Duration(options.window()),
        warmup: options.warmup(),
        keyspace: Keyspace {
            prefix: String::new(),
            key_bytes: 8,
            count: 100_000,
            order: Order::Random,
        },
        value_bytes: 256,
        rate: None,
        credentials: member.credentials.clone(),
    }
}

fn table(turns: &[Vec<RoundResult>]) -> String {
    let middle =
        |index: usize, of: fn(&RoundResult) -> f64| median(turns[index].iter().map(of).collect());
    let plain = middle(0, |turn| turn.operations_per_s);
    let mut text = String::from(
        "| put | ops/s | server CPU us per op | throughput lost | at most | pass |\n\
         |---|---|---|---|---|---|\n",
    );
    for (index, kind) in Kind::ALL.into_iter().enumerate() {
        let throughput = middle(index, |turn| turn.operations_per_s);
        let cpu = middle(index, |turn| turn.cpu_us_per_op);
        let lost = 1.0 - throughput / plain;
        let verdict = match kind.cost_max() {
            None => "- | - | -".to_owned(),
            Some(most) => {
                let pass = if lost <= most { "yes" } else { "**no**" };
                format!("{:.1} % | {:.0} % | {pass}", lost * 100.0, most * 100.0)
            }
        };
        text += &format!("| {} | {throughput:.0} | {cpu:.1} | {verdict} |\n", kind.label());
    }
    text
}

impl Kind {
    fn cost_max(self) -> Option<f64> {
        match self {
            Self::Plain => None,
            Self::Tls => Some(TLS_COST_MAX),
            Self::Auth => Some(AUTH_COST_MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_says_what_each_feature_costs() {
        let turn = |operations_per_s| RoundResult { operations_per_s, cpu_us_per_op: 20.0 };
        let turns = [vec![turn(100.0)], vec![turn(80.0)], vec![turn(80.0)]];
        let text = table(&turns);
        assert!(text.contains("| 80 | 20.0 | 20.0 % | 25 % | yes |"), "{text}");
        assert!(text.contains("| 80 | 20.0 | 20.0 % | 10 % | **no** |"), "{text}");
    }
}
