//! The result of a trial, and the figures of a row.

use std::collections::BTreeMap;
use std::fmt;

use super::renewal::Renewals;
use super::row::Row;
use crate::compare::bars::{Better, median};
use crate::compare::figure::Figure;
use crate::compare::server::ServerKind;
use crate::load::Report;

/// A figure's name, how the repeats are combined, and its value in one trial.
type Measure = (&'static str, fn(Vec<f64>) -> f64, fn(&TrialResult) -> f64);

const MEASURES: [Measure; 15] = [
    ("modest put p50 ms", median, |trial| trial.puts.p50_us / 1e3),
    ("modest put p99 ms", median, |trial| trial.puts.p99_us / 1e3),
    ("modest put max ms", max, |trial| trial.puts.max_us / 1e3),
    ("modest get p50 ms", median, |trial| trial.gets.p50_us / 1e3),
    ("modest get p99 ms", median, |trial| trial.gets.p99_us / 1e3),
    ("modest get max ms", max, |trial| trial.gets.max_us / 1e3),
    ("modest failures", sum, |trial| trial.modest_failures() as f64),
    ("modest lease: losses", sum, |trial| f64::from(trial.modest_lease.losses)),
    ("modest lease: longest renewal ms", max, |trial| trial.modest_lease.longest_ms),
    ("modest election: losses", sum, |trial| f64::from(trial.modest_election.losses)),
    ("modest election: longest renewal ms", max, |trial| trial.modest_election.longest_ms),
    ("greedy lease: losses", sum, |trial| f64::from(trial.greedy_lease.losses)),
    ("greedy lease: longest renewal ms", max, |trial| trial.greedy_lease.longest_ms),
    ("greedy election: losses", sum, |trial| f64::from(trial.greedy_election.losses)),
    ("greedy election: longest renewal ms", max, |trial| trial.greedy_election.longest_ms),
];

/// What one row measured on one cluster. It is displayed as a summary with the texts of all errors.
#[derive(Default)]
pub struct TrialResult {
    /// The modest client's puts. As in `gets`, the latencies include failed calls.
    pub puts: Report,
    pub gets: Report,
    /// Empty in a row without a greedy load.
    pub greedy: Report,
    /// Has only failures.
    pub compactions: Report,
    pub modest_lease: Renewals,
    pub modest_election: Renewals,
    pub greedy_lease: Renewals,
    pub greedy_election: Renewals,
}

/// The lines of one row in the table of ratios.
pub fn figures(
    members: usize,
    row: Row,
    results: &BTreeMap<ServerKind, Vec<TrialResult>>,
) -> Vec<Figure> {
    let figure = |better: Better, (measure, combine, value): Measure| {
        let values = results
            .iter()
            .map(|(&kind, trials)| (kind, combine(trials.iter().map(value).collect())))
            .collect();
        Figure { members, case: row.name().to_owned(), measure, better, values, bar: None }
    };
    let mut figures = Vec::from(MEASURES.map(|measure| figure(Better::Lower, measure)));
    let unit = match row {
        Row::Idle | Row::Loaded => return figures,
        Row::Writers | Row::Large | Row::Uploads => "greedy puts/s",
        Row::Lists => "greedy lists/s",
        Row::Watches | Row::Crowd => "greedy events/s",
    };
    let throughput: Measure = (unit, median, |trial| trial.greedy.ops_per_s);
    let failures: Measure = ("greedy failures", sum, |trial| trial.greedy.errors_total() as f64);
    figures.extend([figure(Better::Higher, throughput), figure(Better::Lower, failures)]);
    figures
}

impl TrialResult {
    /// The modest client's failed puts and gets.
    pub fn modest_failures(&self) -> u64 {
        self.puts.errors_total() + self.gets.errors_total()
    }
}

impl fmt::Display for TrialResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (put_ms, get_ms) = (self.puts.p99_us / 1e3, self.gets.p99_us / 1e3);
        let per_s = self.greedy.ops_per_s;
        write!(f, "put p99 {put_ms:.1} ms, get p99 {get_ms:.1} ms, greedy {per_s:.1}/s")?;
        for (name, report) in [
            ("modest put", &self.puts),
            ("modest get", &self.gets),
            ("greedy client", &self.greedy),
            ("compaction", &self.compactions),
        ] {
            for (class, times) in &report.errors {
                let text = report.error_texts.get(class).unwrap_or(class);
                write!(f, "\n  {name}: {times} x {text}")?;
            }
        }
        for (name, renewals) in [
            ("modest lease", &self.modest_lease),
            ("modest election", &self.modest_election),
            ("greedy lease", &self.greedy_lease),
            ("greedy election", &self.greedy_election),
        ] {
            if renewals.losses > 0 {
                write!(f, "\n  {name}: {} x lost", renewals.losses)?;
            }
            if let Some(error) = &renewals.last_error {
                write!(f, "\n  {name}: retried after {error}")?;
            }
        }
        Ok(())
    }
}

fn sum(values: Vec<f64>) -> f64 {
    values.into_iter().sum()
}

fn max(values: Vec<f64>) -> f64 {
    values.into_iter().fold(0.0, f64::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_in_one_of_three_repeats_is_reported() {
        let trials = [0, 1, 0].map(|losses| TrialResult {
            greedy_lease: Renewals { losses, ..Renewals::default() },
            ..TrialResult::default()
        });
        let results = BTreeMap::from([(ServerKind::Ours, Vec::from(trials))]);
        let lines = figures(3, Row::Lists, &results);
        let losses = lines.iter().find(|figure| figure.measure == "greedy lease: losses").unwrap();
        assert_eq!(losses.values[&ServerKind::Ours], 1.0);
    }
}
