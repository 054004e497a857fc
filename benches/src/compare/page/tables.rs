//! The tables of the performance page. A cell is "Quorate / etcd", in bold where etcd is better.

use std::collections::BTreeMap;

use crate::compare::bars::Better;
use crate::compare::figure::Figure;
use crate::compare::options::Options;
use crate::compare::outcome::{CaseOutcome, Outcome};
use crate::compare::server::ServerKind;
use crate::compare::table::cell;
use crate::compare::{cases, partial_faults, rounds};

/// The page's load cases, each with its title.
pub const LOAD_CASES: [(&str, &str); 14] = [
    ("get-1", "Get, one client on the leader"),
    ("get-follower-1", "Get, one client on a follower"),
    ("put-1", "Put, one client on the leader"),
    ("put-follower-1", "Put, one client on a follower"),
    ("get-100", "Get, 100 clients"),
    ("put-100", "Put, 100 clients"),
    ("put-1000", "Put, 1,000 clients"),
    ("watch-latency", "Events to 100 watchers, 200 puts per second"),
    ("put-4k", "Put of 4 KiB, 100 clients"),
    ("put-64k", "Put of 64 KiB, 30 clients"),
    ("put-1m", "Put of 1 MiB, 10 clients"),
    ("objects-put", "Put of an object, 100 clients"),
    ("objects-list", "List of 500 objects, 20 clients"),
    ("objects-mixed", "Kubernetes-like mix of objects, 100 clients"),
];

/// The page's greedy clients, each with its title.
pub const GREEDY_CASES: [(&str, &str); 5] = [
    ("greedy-idle", "None"),
    ("greedy-writers", "3,000 writers"),
    ("greedy-large", "60 writers of 1 MiB"),
    ("greedy-lists", "200 lists of 20 MB"),
    ("greedy-watches", "20,000 watches, in events"),
];

/// What was measured, on which machine, and for how long.
pub fn setup(zones: &Outcome, given: &Options, commit: &str) -> String {
    let machine = &zones.machine;
    let pgo = if given.pgo { "with" } else { "without" };
    let etcd = zones.servers[&ServerKind::Etcd35].replace(" Version:", "");
    let (rounds, seconds, keys) = (given.rounds, given.seconds, cell(Some(given.keys as f64)));
    let source = if rounds == 1 {
        "from one round".to_owned()
    } else {
        format!("the median of {rounds} rounds")
    };
    format!(
        "- Quorate at commit {commit}, built {pgo} profile-guided optimisation (PGO), beside {etcd}.\n\
         - Servers and load generator share {} cores ({}). An fdatasync takes {:.2} ms.\n\
         - A load figure is {source} of {seconds} s, on {keys} small keys or a tenth as many objects.\n",
        machine.cores,
        machine.processor,
        machine.sync_us / 1e3,
    )
}

/// Those of [`LOAD_CASES`] that were measured.
pub fn load(outcome: &Outcome) -> String {
    let mut lines = head(&[
        "Case",
        "Operations per second",
        "p50, ms",
        "p99, ms",
        "CPU time, µs per operation",
        "Disk bytes per byte of value",
        "Errors",
    ]);
    for (name, title) in LOAD_CASES {
        let label = cases::named(name).expect("a test checks the names").label;
        let Some(case) = outcome.cases.iter().find(|case| case.label == label) else { continue };
        lines += &line(&load_cells(title, case, find(outcome, label, rounds::DISK_BYTES)));
    }
    if let Some(size) = outcome.figures.iter().find(|it| it.measure == rounds::DATABASE_BYTES) {
        lines +=
            &format!("\nDatabase bytes per byte of the objects: {}.\n", figure_cell(Some(size)));
    }
    lines
}

fn load_cells(title: &str, case: &CaseOutcome, disk: Option<&Figure>) -> [String; 7] {
    [
        title.to_owned(),
        pair(Better::Higher, &case.medians(|turn| turn.report.ops_per_s)),
        pair(Better::Lower, &case.medians(|turn| turn.report.p50_us / 1e3)),
        pair(Better::Lower, &case.medians(|turn| turn.report.p99_us / 1e3)),
        pair(Better::Lower, &case.medians(|turn| turn.cpu_us_per_op)),
        figure_cell(disk),
        pair(Better::Lower, &case.errors()),
    ]
}

/// The modest client's latency beside each of [`GREEDY_CASES`].
pub fn greedy(outcome: &Outcome) -> String {
    let mut lines = head(&[
        "The greedy client",
        "Modest put: p99, ms",
        "Modest get: p99, ms",
        "Modest calls that failed",
        "Greedy operations per second",
    ]);
    for (name, title) in GREEDY_CASES {
        let mut figures = outcome.figures.iter();
        let throughput = figures.find(|it| it.case == name && it.better == Better::Higher);
        lines += &line(&[
            title.to_owned(),
            figure_cell(find(outcome, name, "modest put p99 ms")),
            figure_cell(find(outcome, name, "modest get p99 ms")),
            figure_cell(find(outcome, name, "modest failures")),
            figure_cell(throughput),
        ]);
    }
    lines
}

/// Every figure, with its case.
pub fn resources(outcome: &Outcome) -> String {
    let mut lines = head(&["Case", "Measure", "Quorate / etcd"]);
    for figure in &outcome.figures {
        let measure = figure.measure.to_owned();
        lines += &line(&[capitalised(&figure.case), measure, figure_cell(Some(figure))]);
    }
    lines
}

/// Every figure of the only case.
pub fn large(outcome: &Outcome) -> String {
    let case = outcome.figures.first().map_or("", |figure| &figure.case);
    let mut lines = head(&[&format!("{case} on each member"), "Quorate"]);
    for figure in &outcome.figures {
        let ours = figure.values.get(&ServerKind::Ours).copied();
        lines += &line(&[capitalised(figure.measure), cell(ours)]);
    }
    lines
}

/// The same table as on stdout.
pub fn partial_faults(outcome: &Outcome) -> String {
    let rows: Vec<_> = outcome.partial_faults.iter().map(ToString::to_string).collect();
    format!("{}\n{}\n", partial_faults::TABLE_HEAD, rows.join("\n"))
}

fn find<'a>(outcome: &'a Outcome, case: &str, measure: &str) -> Option<&'a Figure> {
    outcome.figures.iter().find(|figure| figure.case == case && figure.measure == measure)
}

fn figure_cell(figure: Option<&Figure>) -> String {
    figure.map(|figure| pair(figure.better, &figure.values)).unwrap_or_default()
}

fn pair(better: Better, values: &BTreeMap<ServerKind, f64>) -> String {
    let ours = values.get(&ServerKind::Ours).copied();
    let etcd = values.get(&ServerKind::Etcd35).copied();
    let cells = [cell(ours), cell(etcd)];
    let is_etcd_best = better.best(ours.into_iter().chain(etcd)) == etcd;
    if is_etcd_best && cells[0] != cells[1] {
        format!("**{}**", cells.join(" / "))
    } else {
        cells.join(" / ")
    }
}

fn head(titles: &[&str]) -> String {
    format!("| {} |\n|{}\n", titles.join(" | "), "---|".repeat(titles.len()))
}

fn line(cells: &[String]) -> String {
    format!("| {} |\n", cells.join(" | "))
}

fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_is_bold_only_where_etcd_is_visibly_better() {
        let both =
            |ours, etcd| BTreeMap::from([(ServerKind::Ours, ours), (ServerKind::Etcd35, etcd)]);
        assert_eq!(pair(Better::Lower, &both(4.7, 3.5)), "**4.7 / 3.5**");
        assert_eq!(pair(Better::Higher, &both(4.7, 3.5)), "4.7 / 3.5");
        assert_eq!(pair(Better::Higher, &both(900.0, 2000.0)), "**900 / 2,000**");
        assert_eq!(pair(Better::Lower, &both(200.2, 200.1)), "200 / 200");
        assert_eq!(pair(Better::Lower, &BTreeMap::from([(ServerKind::Ours, 7.0)])), "7 / -");
        assert_eq!(pair(Better::Lower, &BTreeMap::from([(ServerKind::Etcd35, 7.0)])), "**- / 7**");
    }

    #[test]
    fn every_load_case_exists() {
        for (name, _) in LOAD_CASES {
            assert!(cases::named(name).is_some(), "{name}");
        }
    }
}
