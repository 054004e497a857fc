//! The outcome as Markdown tables, with the targets of `bars.rs`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::compare::figure::Figure;
use crate::compare::outcome::{Outcome, RoundResult};
use crate::compare::partial_faults;
use crate::compare::server::ServerKind;

/// The tables: the cases as measured, every figure with its ratio, and the partial faults.
pub fn markdown(outcome: &Outcome) -> String {
    let mut text = String::new();
    // Writing to a String cannot fail.
    let _ = write_head(&mut text, outcome);
    let _ = write_cases(&mut text, outcome);
    let _ = write_figures(&mut text, outcome);
    let _ = write_partial_faults(&mut text, outcome);
    text
}

fn write_head(text: &mut String, outcome: &Outcome) -> std::fmt::Result {
    let machine = &outcome.machine;
    writeln!(
        text,
        "{} cores ({}), Linux {}, fdatasync of a 4 KiB append p50 {:.0} us; {} rounds of {} s {}; medians.\n",
        machine.cores,
        machine.processor,
        machine.kernel,
        machine.sync_us,
        outcome.rounds,
        outcome.seconds,
        if outcome.together { "together" } else { "in turns" }
    )?;
    for (kind, version) in &outcome.servers {
        writeln!(text, "- {}: {version}", kind.label())?;
    }
    let Outcome { setup, round_trip_ms, plain_round_trip_ms, fsync_ms, .. } = outcome;
    writeln!(text, "- load cases: {setup}, {round_trip_ms} ms between members")?;
    writeln!(
        text,
        "- resource and failure cases: plain, {plain_round_trip_ms} ms between members"
    )?;
    writeln!(text, "- added to each fsync: {fsync_ms} ms")?;
    if outcome.figures.iter().any(|figure| figure.case.starts_with("greedy-")) {
        writeln!(text, "- greedy cases: {} s each, set up as load cases", outcome.greedy_seconds)?;
    }
    if outcome.busy_threads > 0 {
        writeln!(text, "- spinning during the soak: {} threads", outcome.busy_threads)?;
    }
    Ok(())
}

fn write_cases(text: &mut String, outcome: &Outcome) -> std::fmt::Result {
    if outcome.cases.is_empty() {
        return Ok(());
    }
    let labels: Vec<_> = outcome.servers.keys().map(|kind| kind.label()).collect();
    let columns = "| members | case | ops/s | p50 us | p99 us | p99.9 us | longest us | \
                   server CPU us per op | errors |";
    writeln!(text, "\nEach cell: {}.\n\n{columns}", labels.join(" / "))?;
    writeln!(text, "|---|---|---|---|---|---|---|---|---|")?;
    for case in &outcome.cases {
        let cell = |measure: fn(&RoundResult) -> f64| join(outcome, &case.medians(measure));
        writeln!(
            text,
            "| {} | {} | {} | {} | {} | {} | {} | {} | {} |",
            case.members,
            case.label,
            cell(|turn| turn.report.ops_per_s),
            cell(|turn| turn.report.p50_us),
            cell(|turn| turn.report.p99_us),
            cell(|turn| turn.report.p999_us),
            cell(|turn| turn.report.max_us),
            cell(|turn| turn.cpu_us_per_op),
            join(outcome, &case.errors()),
        )?;
    }
    Ok(())
}

fn join(outcome: &Outcome, values: &BTreeMap<ServerKind, f64>) -> String {
    let cells = outcome.servers.keys().map(|kind| cell(values.get(kind).copied()));
    cells.collect::<Vec<_>>().join(" / ")
}

fn write_partial_faults(text: &mut String, outcome: &Outcome) -> std::fmt::Result {
    if outcome.partial_faults.is_empty() {
        return Ok(());
    }
    let labels: Vec<_> = outcome.servers.keys().map(|kind| kind.label()).collect();
    writeln!(text, "\nEach cell: {}.\n\n{}", labels.join(" / "), partial_faults::TABLE_HEAD)?;
    outcome.partial_faults.iter().try_for_each(|row| writeln!(text, "{row}"))
}

fn write_figures(text: &mut String, outcome: &Outcome) -> std::fmt::Result {
    if outcome.figures.is_empty() {
        return Ok(());
    }
    let labels: Vec<_> = outcome.servers.keys().map(|kind| kind.label()).collect();
    let has_earlier = outcome.servers.contains_key(&ServerKind::Earlier);
    let (last, rule) = if has_earlier { (" to earlier |", "---|") } else { ("", "") };
    writeln!(
        text,
        "\n| members | case | measure | {} | best etcd | ratio | bar | goal | pass |{last}",
        labels.join(" | ")
    )?;
    writeln!(text, "|---|---|---|{}---|---|---|---|---|{rule}", "---|".repeat(labels.len()))?;
    for figure in &outcome.figures {
        writeln!(text, "{}", line(figure, outcome.servers.keys()))?;
    }
    Ok(())
}

fn line<'a>(figure: &Figure, kinds: impl Iterator<Item = &'a ServerKind>) -> String {
    let values = kinds.map(|kind| cell(figure.values.get(kind).copied()));
    let ratio = ratio_cell(figure.ratio());
    let last = if figure.values.contains_key(&ServerKind::Earlier) {
        format!(" {} |", ratio_cell(figure.ratio_to_earlier()))
    } else {
        String::new()
    };
    let (bar, goal) = match figure.bar {
        Some(bar) => (bar.first.to_string(), bar.goal.to_string()),
        None => ("-".to_owned(), "-".to_owned()),
    };
    let pass = match figure.verdict() {
        Some((_, true)) => "goal",
        Some((true, false)) => "yes",
        Some((false, false)) => "**no**",
        None => "-",
    };
    format!(
        "| {} | {} | {} | {} | {} | {ratio} | {bar} | {goal} | {pass} |{last}",
        figure.members,
        figure.case,
        figure.measure,
        values.collect::<Vec<_>>().join(" | "),
        cell(figure.best_etcd()),
    )
}

fn ratio_cell(ratio: Option<f64>) -> String {
    ratio.map_or("-".to_owned(), |ratio| format!("{ratio:.2}"))
}

/// Formats a value with about three significant digits and thousands separators; a dash if it was not measured.
pub fn cell(value: Option<f64>) -> String {
    match value {
        None => "-".to_owned(),
        Some(value) if value < 10.0 => trimmed(format!("{value:.2}")),
        Some(value) if value < 100.0 => trimmed(format!("{value:.1}")),
        Some(value) => thousands(value.round() as u64),
    }
}

fn trimmed(digits: String) -> String {
    digits.trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn thousands(value: u64) -> String {
    match value / 1000 {
        0 => value.to_string(),
        rest => format!("{},{:03}", thousands(rest), value % 1000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compare::bars::{Bar, Better};

    #[test]
    fn numbers_are_short_and_readable() {
        let cells = [0.0, 1.0, 5.804, 42.84, 263.4, 28_591.2, 1_033_174.0].map(|v| cell(Some(v)));
        assert_eq!(cells, ["0", "1", "5.8", "42.8", "263", "28,591", "1,033,174"]);
        assert_eq!(cell(None), "-");
    }

    #[test]
    fn an_earlier_build_has_its_own_ratio_and_does_not_count_as_etcd() {
        let kinds = [ServerKind::Ours, ServerKind::Earlier, ServerKind::OtherEtcd];
        let values = kinds.into_iter().zip([20.0, 25.0, 40.0]).collect();
        let (case, better) = ("put".into(), Better::Lower);
        let figure = Figure { members: 1, case, measure: "us", better, values, bar: None };
        assert_eq!(
            line(&figure, kinds.iter()),
            "| 1 | put | us | 20 | 25 | 40 | 40 | 0.50 | - | - | - | 0.80 |"
        );
    }

    #[test]
    fn a_row_shows_ratio_limit_and_verdict() {
        let kinds = [ServerKind::Ours, ServerKind::Etcd34, ServerKind::Etcd35];
        let mut figure = Figure {
            members: 1,
            case: "put".into(),
            measure: "server CPU us/op",
            better: Better::Lower,
            values: kinds.into_iter().zip([25.0, 42.8, 48.7]).collect(),
            bar: Some(Bar::new(0.6, 0.4)),
        };
        assert_eq!(
            line(&figure, kinds.iter()),
            "| 1 | put | server CPU us/op | 25 | 42.8 | 48.7 | 42.8 | 0.58 | 0.6 | 0.4 | yes |"
        );
        figure.values.insert(ServerKind::Ours, 30.0);
        assert!(line(&figure, kinds.iter()).ends_with("| 0.70 | 0.6 | 0.4 | **no** |"));
        figure.values.remove(&ServerKind::Ours);
        assert!(line(&figure, kinds.iter()).ends_with("| - | 0.6 | 0.4 | - |"));
    }
}
