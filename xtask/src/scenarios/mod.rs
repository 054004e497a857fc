//! The whole list of failure scenarios, and its table in docs/design/scenarios.md.
//!
//! The `scenarios` suite owns the list. It writes the list and each case's measurements to a directory.

mod table;

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde::de::DeserializeOwned;

use crate::step::{has_cargo, must, root, target_dir};
use crate::test::{self, Plan, Prepared, Report};
use table::{List, Outcome};

const PAGE: &str = "docs/design/scenarios.md";
/// Everything after this line of the page is generated.
const MARKER: &str = "<!-- Written by `cargo xtask scenarios` from here on. -->\n";
const LISTING: &str = "test(=scenarios::every_row_has_a_test_or_a_reason)";

#[derive(Args)]
pub(crate) struct Options {
    /// Run only these rows.
    #[arg(value_name = "ROW")]
    rows: Vec<u8>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    ensure!(has_cargo("nextest"), "this needs nextest: cargo install --locked cargo-nextest");
    // The suites whose cases cover a row and need more than the quick tier does.
    let plan = Plan::filtered(&["scenarios", "backup"].map(str::to_owned))?;
    let prepared = Prepared::new(&plan, &[])?;
    let results = tempfile::tempdir_in(target_dir())?;
    let nextest = |filter: &str| {
        let mut command = prepared.nextest();
        command.env("QUORATE_EXTENDED", "1").env("QUORATE_SCENARIO_RESULTS", results.path());
        command.args(["--status-level", "pass", "-E", filter]);
        command
    };
    must(&mut nextest(LISTING))?;
    let mut list: List = read(results.path(), "list")?;
    write_page(&list)?;
    list.select(&options.rows)?;
    let tests = list.entries.iter().filter_map(|entry| entry.test.as_ref());
    let filters = tests.map(|test| format!(" | test(={test})"));
    let filter = format!("{LISTING}{}", filters.collect::<String>());
    let (code, report) = Report::of_run(&mut nextest(&filter))?;
    add_outcomes(&mut list, &report.context("the test runner wrote no report")?, results.path());
    print!("{}", list.report());
    let mut missing = list.entries.iter().filter(|entry| entry.is_missing());
    if let Some(entry) = missing.next() {
        anyhow::bail!("a test of row {} was skipped or has been renamed", entry.row);
    }
    Ok(code)
}

fn add_outcomes(list: &mut List, report: &Report, results: &Path) {
    for entry in &mut list.entries {
        let Some(name) = entry.test.as_deref() else { continue };
        match report.outcome(name) {
            Some(test::Outcome::Failed) => entry.outcome = Outcome::Failed,
            // Tests of other suites record no measurements.
            Some(test::Outcome::Passed) => {
                entry.outcome = Outcome::Passed(read(results, name).ok())
            }
            Some(test::Outcome::Skipped) | None => (),
        }
    }
}

fn write_page(list: &List) -> Result<()> {
    let page = fs::read_to_string(root().join(PAGE)).context(PAGE)?;
    let (text, _) =
        page.split_once(MARKER).with_context(|| format!("{PAGE} lacks {}", MARKER.trim()))?;
    fs::write(root().join(PAGE), format!("{text}{MARKER}{}", list.tables()))?;
    eprintln!("wrote {PAGE}");
    Ok(())
}

fn read<T: DeserializeOwned>(results: &Path, name: &str) -> Result<T> {
    let path = results.join(format!("{name}.json"));
    let text = fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(serde_json::from_slice(&text)?)
}
