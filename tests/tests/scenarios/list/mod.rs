//! Maps the rows of rows.txt to tests.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::ExitCode;
use std::{env, fs};

use quorate_tests::{Suite, extended};
use serde_json::{Value, json};

use crate::kubelet::{self, Kubelet, sandbox};

/// The rows that run by default. The others need `QUORATE_EXTENDED=1`.
const IN_CI: [u8; 27] = [
    1, 2, 3, 5, 7, 11, 12, 13, 16, 17, 20, 27, 28, 32, 34, 35, 36, 41, 44, 45, 47, 49, 50, 54, 70,
    71, 72,
];
/// A directory for the list and the figures of each case, from which `cargo xtask scenarios`
/// makes its table.
const RESULTS: &str = "QUORATE_SCENARIO_RESULTS";

/// A row may have several entries.
#[derive(Default)]
pub struct List {
    suite: Suite,
    entries: Vec<Value>,
    notes: Vec<(u8, String)>,
}

impl List {
    /// The test `row_NN::name`.
    pub fn run(&mut self, row: u8, name: &str, case: impl AsyncFnOnce(Kubelet) + Send + 'static) {
        self.run_unless(row, name, None, case);
    }

    /// The same, skipped if there is a reason: a missing tool, or `extended()` for a long variant.
    pub fn run_unless(
        &mut self,
        row: u8,
        name: &str,
        skip: Option<String>,
        case: impl AsyncFnOnce(Kubelet) + Send + 'static,
    ) {
        let name = format!("row_{row:02}::{name}");
        let long = extended().filter(|_| !IN_CI.contains(&row));
        let skip = skip.or(long).or_else(sandbox::unavailable);
        let binary = "quorate-tests::scenarios";
        self.entries.push(json!({"row": row, "binary": binary, "test": name, "reason": skip}));
        self.suite.case(name.clone(), skip, async move || {
            if !sandbox::is_inside() {
                return sandbox::run(&name);
            }
            let figures = kubelet::play(case).await;
            eprintln!("{name}: {figures}");
            save(&name, &figures);
        });
    }

    /// Marks the row as covered by a test of another suite. Both names are those that nextest prints.
    pub fn covered_by(&mut self, row: u8, binary: &str, test: &str) {
        self.entries.push(json!({"row": row, "binary": binary, "test": test}));
    }

    /// Why the row, or a part of it, has no test.
    pub fn cannot_run(&mut self, row: u8, reason: &str) {
        self.entries.push(json!({"row": row, "reason": reason}));
        self.suite.case(format!("row_{row:02}::not_run"), Some(reason.to_owned()), async || {});
    }

    /// Where the row's tests, or the product, fall short of its end state.
    pub fn note(&mut self, row: u8, text: &str) {
        self.notes.push((row, text.to_owned()));
    }

    pub fn main(self) -> ExitCode {
        let Self { mut suite, entries, notes } = self;
        suite.case("every_row_has_a_test_or_a_reason", None, async move || {
            let rows = rows();
            save("list", &json!({"rows": rows, "entries": entries, "notes": notes}));
            let numbers = |all: &[Value]| -> BTreeSet<u64> {
                all.iter().map(|one| one["row"].as_u64().unwrap()).collect()
            };
            assert_eq!(&numbers(&rows) ^ &numbers(&entries), BTreeSet::new());
        });
        suite.case("history_check_detects_violations", None, async || kubelet::test_history());
        suite.main()
    }
}

fn rows() -> Vec<Value> {
    let (mut rows, mut section) = (Vec::new(), "");
    for line in include_str!("rows.txt").lines() {
        let [row, fault, end_state, bound] = line.split(" | ").collect::<Vec<_>>()[..] else {
            section = line.strip_prefix("# ").expect("a heading, or four cells");
            continue;
        };
        let (row, cells) = (row.parse().unwrap(), [fault, end_state, bound]);
        let is_in_ci = IN_CI.contains(&row);
        rows.push(json!({"row": row, "section": section, "cells": cells, "is_in_ci": is_in_ci}));
    }
    rows
}

fn save(name: &str, value: &Value) {
    if let Some(directory) = env::var_os(RESULTS) {
        fs::write(PathBuf::from(directory).join(format!("{name}.json")), value.to_string())
            .unwrap();
    }
}
