//! Maps the rows of rows.txt to tests.
//!
//! A row marked `sim` has a script in the simulator, so its cases with real processes need `QUORATE_EXTENDED=1`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{env, fs};

use quorate_tests::{Suite, extended};
use serde_json::{Value, json};

use crate::scenarios::kubelet::{self, Kubelet, sandbox};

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
    pub fn run(&mut self, name: &str, row: u8, case: impl AsyncFnOnce(Kubelet) + Send + 'static) {
        self.run_unless(name, row, None, case);
    }

    /// The same, skipped if there is a reason: a missing tool, or `extended()` for a long variant.
    pub fn run_unless(
        &mut self,
        name: &str,
        row: u8,
        skip: Option<String>,
        case: impl AsyncFnOnce(Kubelet) + Send + 'static,
    ) {
        let name = format!("row_{row:02}::{name}");
        let is_simulated = rows().iter().any(|it| it["row"] == row && it["is_simulated"] == true);
        let long = extended().filter(|_| is_simulated);
        let skip = skip.or(long).or_else(sandbox::unavailable);
        let test = format!("scenarios::{name}");
        self.entries.push(json!({"row": row, "test": test, "reason": skip}));
        self.suite.case(name.clone(), skip, async move || {
            if !sandbox::is_inside() {
                return sandbox::run(&test);
            }
            let figures = kubelet::play(case).await;
            eprintln!("{name}: {figures}");
            save(&test, &figures);
        });
    }

    /// Marks the row as covered by a test of another suite. The test runner prints it as `suite::test`.
    pub fn covered_by(&mut self, row: u8, suite: &str, test: &str) {
        self.entries.push(json!({"row": row, "test": format!("{suite}::{test}")}));
    }

    /// Marks the row as covered by the simulator's script `row_NN_name` alone.
    pub fn simulated(&mut self, row: u8, name: &str) {
        self.covered_by(row, "simulator", &format!("script::row_{row:02}_{name}"));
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

    pub fn add_to(self, suite: &mut Suite) {
        let Self { suite: rows_with_tests, entries, notes } = self;
        suite.extend(rows_with_tests);
        suite.case("every_row_has_a_test_or_a_reason", None, async move || {
            let rows = rows();
            save("list", &json!({"rows": rows, "entries": entries, "notes": notes}));
            let numbers = |all: &[Value]| -> BTreeSet<u64> {
                all.iter().map(|one| one["row"].as_u64().unwrap()).collect()
            };
            assert_eq!(&numbers(&rows) ^ &numbers(&entries), BTreeSet::new());
        });
        suite.case("history_check_detects_violations", None, async || kubelet::test_history());
    }
}

fn rows() -> Vec<Value> {
    let (mut rows, mut section) = (Vec::new(), "");
    for line in include_str!("rows.txt").lines() {
        let [row, fault, end_state, bound] = line.split(" | ").collect::<Vec<_>>()[..] else {
            section = line.strip_prefix("# ").expect("a heading, or four cells");
            continue;
        };
        let (is_simulated, cells) = (row.ends_with(" sim"), [fault, end_state, bound]);
        let row: u8 = row.trim_end_matches(" sim").parse().unwrap();
        rows.push(
            json!({"row": row, "section": section, "cells": cells, "is_simulated": is_simulated}),
        );
    }
    rows
}

fn save(name: &str, value: &Value) {
    if let Some(directory) = env::var_os(RESULTS) {
        fs::write(PathBuf::from(directory).join(format!("{name}.json")), value.to_string())
            .unwrap();
    }
}
