//! The README's bar chart as SVG: Quorate's throughput beside that of one etcd.

use anyhow::{Context as _, Result};

use crate::compare::cases::SPECS;
use crate::compare::outcome::Outcome;
use crate::compare::server::ServerKind;
use crate::compare::table::cell;

/// Lengths in pixels.
const WIDTH: usize = 640;
const HEAD_HEIGHT: usize = 46;
const ROW_HEIGHT: usize = 33;
const BAR_PITCH: usize = 14;
const BARS_LEFT: usize = 200;
const BAR_WIDTH_MAX: f64 = 300.0;

const COLOURS: [&str; 2] = ["#1f6feb", "#9aa4af"];

/// The cases that are drawn, each with a title for readers who do not know the benchmark.
pub const CASES: [(&str, &str); 4] = [
    ("get-100", "Reading small values"),
    ("put-100", "Writing small values"),
    ("objects-mixed", "A Kubernetes-like workload"),
    ("put-1m", "Writing 1 MiB values"),
];

/// Draws [`CASES`].
///
/// # Errors
/// When the run lacks one of those cases.
pub fn svg(outcome: &Outcome) -> Result<String> {
    let etcd_name = outcome.servers[&ServerKind::Etcd35].replace(" Version:", "");
    let (mut rows, mut height) = (String::new(), HEAD_HEIGHT);
    for (name, title) in CASES {
        let names = if rows.is_empty() { ["Quorate", etcd_name.as_str()] } else { ["", ""] };
        rows += &row(height, title, rates(outcome, name)?, names);
        height += ROW_HEIGHT;
    }
    let (round_trip_ms, cores, setup) =
        (outcome.round_trip_ms, outcome.machine.cores, outcome.setup);
    Ok(format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="12">
<rect width="{WIDTH}" height="{height}" fill="white"/>
<text x="10" y="18" font-weight="bold">Operations per second: three members, {round_trip_ms} ms apart, on {cores} shared cores</text>
<text x="10" y="34">Set-up: {setup}. Each case has its own scale.</text>
{rows}</svg>
"#
    ))
}

/// The chart in words, for readers who do not see it.
///
/// # Errors
/// As [`svg`].
pub fn description(outcome: &Outcome) -> Result<String> {
    let mut bars = Vec::new();
    for (name, title) in CASES {
        let [ours, etcd] = rates(outcome, name)?.map(|rate| cell(Some(rate)));
        bars.push(format!("{title}: {ours} and {etcd}"));
    }
    Ok(format!("Operations per second, Quorate and etcd 3.5. {}", bars.join(". ")))
}

/// Quorate's and etcd's operations per second in one case.
fn rates(outcome: &Outcome, name: &str) -> Result<[f64; 2]> {
    let case = outcome.cases.iter().find(|case| Some(case.label) == label(name));
    let case = case.with_context(|| format!("the chart needs the case {name}"))?;
    let rates = case.medians(|turn| turn.report.ops_per_s);
    Ok([rates[&ServerKind::Ours], rates[&ServerKind::Etcd35]])
}

fn label(name: &str) -> Option<&'static str> {
    SPECS.iter().find(|spec| spec.name == name).map(|spec| spec.label)
}

fn row(top: usize, label: &str, rates: [f64; 2], names: [&str; 2]) -> String {
    let (x, y) = (BARS_LEFT - 10, top + ROW_HEIGHT / 2);
    let mut lines = vec![format!(r#"<text x="{x}" y="{y}" text-anchor="end">{label}</text>"#)];
    for (index, rate) in rates.into_iter().enumerate() {
        let width = (rate / rates[0].max(rates[1]) * BAR_WIDTH_MAX).round() as usize;
        let (y, colour) = (top + index * BAR_PITCH, COLOURS[index]);
        lines.push(format!(
            r#"<rect x="{BARS_LEFT}" y="{y}" width="{width}" height="12" fill="{colour}"/>"#
        ));
        let (x, y) = (BARS_LEFT + width + 5, y + 10);
        lines.push(format!(
            r#"<text x="{x}" y="{y}">{} {}</text>"#,
            cell(Some(rate)),
            names[index]
        ));
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_drawn_case_exists() {
        for (name, _) in CASES {
            assert!(label(name).is_some(), "{name}");
        }
    }

    #[test]
    fn bars_are_scaled_to_the_faster_server() {
        let row = row(0, "put", [1000.0, 3000.0], ["Quorate", "etcd"]);
        assert!(row.contains(r#"y="0" width="100""#) && row.contains(r#"y="14" width="300""#));
        assert!(row.contains(">1,000 Quorate<"), "{row}");
    }
}
