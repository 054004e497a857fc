//! The list with its outcomes, as Markdown.

use anyhow::{Result, ensure};
use serde::Deserialize;

const HEADER: &str = "| row | fault | end state | target | notes |\n|---|---|---|---|---|\n";

#[derive(Deserialize)]
pub(super) struct List {
    rows: Vec<Row>,
    pub entries: Vec<Entry>,
    notes: Vec<(u8, String)>,
}

#[derive(Deserialize)]
struct Row {
    row: u8,
    section: String,
    /// Fault, end state and bound.
    cells: [String; 3],
    is_simulated: bool,
}

/// A test of a row, or the reason why there is none.
#[derive(Deserialize)]
pub(super) struct Entry {
    pub row: u8,
    pub test: Option<String>,
    reason: Option<String>,
    #[serde(skip)]
    pub outcome: Outcome,
}

#[derive(Default)]
pub(super) enum Outcome {
    #[default]
    NotRun,
    Failed,
    Passed(Option<Figures>),
}

#[derive(Deserialize)]
pub(super) struct Figures {
    gap_s: Option<f64>,
    times_s: Vec<(String, f64)>,
}

impl List {
    /// Keeps the entries of these rows; with none named, all.
    pub fn select(&mut self, rows: &[u8]) -> Result<()> {
        for &row in rows {
            let is_known = self.rows.iter().any(|known| known.row == row);
            ensure!(is_known, "there is no row {row}: rows are numbered 1 to {}", self.rows.len());
        }
        self.entries.retain(|entry| rows.is_empty() || rows.contains(&entry.row));
        Ok(())
    }

    /// The rows with their notes, for the manual. It does not depend on a run.
    pub fn tables(&self) -> String {
        let sections = self.rows.chunk_by(|one, next| one.section == next.section);
        let table = |rows: &[Row]| {
            let lines: String = rows.iter().map(|row| self.line(row)).collect();
            format!("\n### {}\n\n{HEADER}{lines}", rows[0].section)
        };
        sections.map(table).collect()
    }

    /// One line with the outcome of each selected row.
    pub fn report(&self) -> String {
        let line = |row: &Row| {
            let entries: Vec<_> = self.entries.iter().filter(|it| it.row == row.row).collect();
            let text = format!("{}. {}: {}\n", row.row, row.cells[0], results(&entries).join(" "));
            (!entries.is_empty()).then_some(text)
        };
        self.rows.iter().filter_map(line).collect()
    }

    fn line(&self, row: &Row) -> String {
        let untested = self.entries.iter().filter(|it| it.row == row.row && it.test.is_none());
        let mut parts = results(&untested.collect::<Vec<_>>());
        let notes = self.notes.iter().filter(|(of, _)| *of == row.row);
        parts.extend(notes.map(|(_, note)| format!("{}.", note.trim_end_matches('.'))));
        let mark = if row.is_simulated { " sim" } else { "" };
        format!("| {}{mark} | {} | {} |\n", row.row, row.cells.join(" | "), parts.join(" "))
    }
}

impl Entry {
    /// Whether the test did not run although the list gives no reason for that.
    pub fn is_missing(&self) -> bool {
        matches!(self.outcome, Outcome::NotRun) && self.reason.is_none()
    }
}

/// Summarizes a row's results, failures first. Measured cases are merged into one sentence with the worst values.
fn results(entries: &[&Entry]) -> Vec<String> {
    let (mut failures, mut others, mut measured) = (Vec::new(), Vec::new(), Vec::new());
    for entry in entries {
        let test = entry.test.as_deref().unwrap_or_default();
        match (&entry.outcome, &entry.reason) {
            (Outcome::Failed, _) => failures.push(format!("**Failed:** `{test}`.")),
            (Outcome::Passed(Some(figures)), _) => measured.push(figures),
            (Outcome::Passed(None), _) => others.push(format!("Passed in `{test}`.")),
            (Outcome::NotRun, Some(reason)) => others.push(format!("Not run: {reason}.")),
            (Outcome::NotRun, None) => others.push(format!("Not run: `{test}`.")),
        }
    }
    let passed = match measured.len() {
        0 => None,
        1 => Some(format!("Passed{}.", worst(&measured))),
        cases => Some(format!("{cases} cases passed{}.", worst(&measured))),
    };
    others.dedup();
    failures.into_iter().chain(passed).chain(others).collect()
}

fn worst(cases: &[&Figures]) -> String {
    let times = cases.iter().flat_map(|case| &case.times_s).map(|(what, s)| (what.as_str(), *s));
    let gaps = cases.iter().filter_map(|case| Some(("gap", case.gap_s?)));
    let mut worst: Vec<(&str, f64)> = Vec::new();
    for (what, seconds) in times.chain(gaps) {
        match worst.iter_mut().find(|(known, _)| *known == what) {
            Some((_, longest)) => *longest = longest.max(seconds),
            None => worst.push((what, seconds)),
        }
    }
    let parts: Vec<_> = worst.iter().map(|(what, s)| format!("{what} {s:.1} s")).collect();
    if parts.is_empty() { String::new() } else { format!(": {}", parts.join(", ")) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_tests_that_ran_and_passed_are_reported_as_passed() {
        let rows = [1, 2, 3, 4].map(
            |row| json!({"row": row, "section": "S", "cells": ["f", "e", "b"], "is_simulated": row == 1}),
        );
        let entries = [(1, "a"), (1, "b"), (2, "other"), (2, "bad"), (3, "gone"), (4, "a")]
            .map(|(row, test)| json!({"row": row, "test": test}));
        let list = json!({"rows": rows, "entries": entries, "notes": [[1, "Note"]]});
        let mut list: List = serde_json::from_value(list).unwrap();
        assert!(list.select(&[5]).is_err());
        list.select(&[1, 2, 3]).unwrap();
        let results = tempfile::tempdir().unwrap();
        for (file, gap_s, back_s) in [("a.json", 0.5, 1.0), ("b.json", 0.2, 2.0)] {
            let figures = json!({"gap_s": gap_s, "times_s": [["back", back_s]]});
            std::fs::write(results.path().join(file), figures.to_string()).unwrap();
        }
        let report = r#"<testsuite>
            <testcase name="a" classname="suite"/> <testcase name="b" classname="suite"/>
            <testcase name="other" classname="suite"/> <testcase name="gone" classname="suite"><skipped/></testcase>
            <testcase name="bad" classname="suite"><failure/></testcase> </testsuite>"#;
        let report = crate::test::Report::parse(report).unwrap();
        super::super::add_outcomes(&mut list, &report, results.path());
        assert_eq!(
            list.report().lines().collect::<Vec<_>>(),
            [
                "1. f: 2 cases passed: back 2.0 s, gap 0.5 s.",
                "2. f: **Failed:** `bad`. Passed in `other`.",
                "3. f: Not run: `gone`.",
            ]
        );
        assert_eq!(list.tables().lines().nth(5), Some("| 1 sim | f | e | b | Note. |"));
    }
}
