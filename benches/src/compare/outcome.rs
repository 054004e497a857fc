//! The results of a `compare` run.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Serialize;

use crate::compare::bars::{Bar, Better, median};
use crate::compare::figure::Figure;
use crate::compare::machine::Machine;
use crate::compare::options::Bench;
use crate::compare::partial_faults::RowResult;
use crate::compare::server::ServerKind;
use crate::load::Report;

/// The result of one turn: one measurement window of one case on one server.
#[derive(Clone, Debug, Serialize)]
pub struct RoundResult {
    /// The load generator's report.
    pub report: Report,
    /// Server CPU per operation, microseconds, all members, including deferred work.
    pub cpu_us_per_op: f64,
    /// Per member; `None` if the case stores nothing, or the disk is shared or has no counter.
    pub disk_bytes_per_value_byte: Option<f64>,
}

/// A case of load of one cluster size: all turns, in order.
#[derive(Clone, Debug, Serialize)]
pub struct CaseOutcome {
    /// Cluster size.
    pub members: usize,
    /// The case's row label in the table.
    pub label: &'static str,
    /// Each server's turns.
    pub turns: BTreeMap<ServerKind, Vec<RoundResult>>,
}

impl CaseOutcome {
    /// Each server's values from the turns that counted disk writes.
    pub fn disk_bytes_per_value_byte(&self) -> BTreeMap<ServerKind, Vec<f64>> {
        let mut values = BTreeMap::<_, Vec<f64>>::new();
        for (&kind, turns) in &self.turns {
            for value in turns.iter().filter_map(|turn| turn.disk_bytes_per_value_byte) {
                values.entry(kind).or_default().push(value);
            }
        }
        values
    }

    /// Each server's errors, summed rather than averaged, because even a single error matters.
    pub fn errors(&self) -> BTreeMap<ServerKind, f64> {
        let total = |turns: &[RoundResult]| {
            turns.iter().map(|turn| turn.report.errors_total()).sum::<u64>()
        };
        self.turns.iter().map(|(&kind, turns)| (kind, total(turns) as f64)).collect()
    }

    /// The median over the turns of each server.
    pub fn medians(&self, measure: impl Fn(&RoundResult) -> f64) -> BTreeMap<ServerKind, f64> {
        let turns = self.turns.iter();
        turns.map(|(&kind, turns)| (kind, median(turns.iter().map(&measure).collect()))).collect()
    }
}

/// The whole run.
#[derive(Clone, Debug, Serialize)]
pub struct Outcome {
    /// The machine that ran the benchmark.
    pub machine: Machine,
    /// Each server's version.
    pub servers: BTreeMap<ServerKind, String>,
    /// Turns per case.
    pub rounds: usize,
    /// Length of a turn.
    pub seconds: f64,
    /// Whether the servers had their turns at the same time.
    pub together: bool,
    /// The set-up of the load cases, in words.
    pub setup: &'static str,
    /// Added to every round trip between members in the load cases.
    pub round_trip_ms: u64,
    /// The same in the resource and failure cases.
    pub plain_round_trip_ms: u64,
    /// Added to every fsync of a server.
    pub fsync_ms: u64,
    /// Threads that spun during the case `soak`.
    pub busy_threads: u16,
    /// The length of each case of the group `greedy`.
    pub greedy_seconds: u64,
    /// The results of the load cases.
    pub cases: Vec<CaseOutcome>,
    /// All figures that are compared, those of the cases included.
    pub figures: Vec<Figure>,
    /// The rows of the case `partial-faults`.
    pub partial_faults: Vec<RowResult>,
    /// The checks that Quorate has failed. Any entry makes `compare` exit with 1.
    pub failures: Vec<String>,
}

impl Outcome {
    /// An empty result with the machine's description.
    ///
    /// # Errors
    /// When the machine cannot be described.
    pub fn new(bench: &Bench) -> Result<Self> {
        let servers = bench.servers.iter();
        Ok(Self {
            machine: Machine::describe(bench.directory.path())?,
            servers: servers.map(|server| (server.kind, server.version.clone())).collect(),
            rounds: bench.options.rounds,
            seconds: bench.options.seconds,
            together: bench.options.together,
            setup: if bench.options.plain {
                "plain"
            } else {
                "mTLS, authentication, compaction, Quorate's audit log"
            },
            round_trip_ms: bench.options.load_round_trip_ms(),
            plain_round_trip_ms: bench.options.plain_round_trip_ms(),
            fsync_ms: bench.options.fsync_ms,
            busy_threads: bench.options.busy_threads,
            greedy_seconds: bench.options.greedy_seconds,
            cases: Vec::new(),
            figures: Vec::new(),
            partial_faults: Vec::new(),
            failures: Vec::new(),
        })
    }

    /// Adds a metric for which lower is better, as the median of each server's values.
    pub fn add(
        &mut self,
        members: usize,
        case: &str,
        measure: &'static str,
        values: BTreeMap<ServerKind, Vec<f64>>,
        bar: Option<Bar>,
    ) {
        self.add_as(Better::Lower, members, case, measure, values, bar);
    }

    /// Adds a figure.
    pub fn add_as(
        &mut self,
        better: Better,
        members: usize,
        case: &str,
        measure: &'static str,
        values: BTreeMap<ServerKind, Vec<f64>>,
        bar: Option<Bar>,
    ) {
        let values = values.into_iter().map(|(kind, values)| (kind, median(values))).collect();
        self.figures.push(Figure { members, case: case.to_owned(), measure, better, values, bar });
    }
}

/// Values of several measures, in the order in which the measures first appeared.
#[derive(Default)]
pub struct Measures(Vec<(&'static str, BTreeMap<ServerKind, Vec<f64>>)>);

impl Measures {
    /// Adds a value, and prints it: these cases take long, and their single runs matter.
    pub fn push(&mut self, bench: &Bench, kind: ServerKind, measure: &'static str, value: f64) {
        bench.tell(&format!("{}: {measure}: {value:.2}", kind.label()));
        let known = self.0.iter().position(|(name, _)| *name == measure);
        let at = known.unwrap_or_else(|| {
            self.0.push((measure, BTreeMap::new()));
            self.0.len() - 1
        });
        self.0[at].1.entry(kind).or_default().push(value);
    }

    /// Adds the medians to `outcome`. Higher is better for a measure per second, lower for all others.
    pub fn add_to(self, outcome: &mut Outcome, members: usize, case: &str) {
        for (measure, values) in self.0 {
            let better = if measure.ends_with("/s") { Better::Higher } else { Better::Lower };
            outcome.add_as(better, members, case, measure, values, None);
        }
    }
}
