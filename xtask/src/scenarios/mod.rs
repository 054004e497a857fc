//! The whole list of failure scenarios, and its table in docs/scenarios.md.
//!
//! The `scenarios` suite owns the list. It writes the list and each case's measurements to a directory.

mod table;

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::Args;
use serde::de::DeserializeOwned;

use crate::step::{self, has_cargo, must, root, target_dir};
use crate::test::Suites;
use table::{List, Outcome};

const PAGE: &str = "docs/scenarios.md";
/// Everything after this line of the page is generated.
const MARKER: &str = "<!-- Written by `cargo xtask scenarios` from here on. -->\n";
const LISTING: &str = "test(=scenarios::every_row_has_a_test_or_a_reason)";

#[derive(Args)]
pub(crate) struct Options {
    /// Run only these rows, and rewrite only their lines of the table.
    #[arg(value_name = "ROW")]
    rows: Vec<u8>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    ensure!(has_cargo("nextest"), "this needs nextest: cargo install --locked cargo-nextest");
    let suites = Suites::prepare_members_and_charm()?;
    let results = tempfile::tempdir_in(target_dir())?;
    let nextest = |filter: &str| {
        let mut command = suites.nextest();
        command.env("QUORATE_EXTENDED", "1").env("QUORATE_SCENARIO_RESULTS", results.path());
        command.args(["--profile", "scenarios", "-E", filter]);
        command
    };
    must(&mut nextest(LISTING))?;
    let mut list: List = read(results.path(), "list")?;
    list.select(&options.rows)?;
    let tests = list.entries.iter().filter_map(|entry| entry.test.as_ref());
    let filters = tests.map(|test| format!(" | test(={test})"));
    let report = root().join("target/nextest/scenarios/junit.xml");
    fs::remove_file(&report).context("cannot access the test runner's report")?;
    let code = step::run(&mut nextest(&format!("{LISTING}{}", filters.collect::<String>())))?;
    let report = fs::read_to_string(report).context("the runner wrote no report")?;
    add_outcomes(&mut list, &report, results.path())?;
    write_page(&list)?;
    let mut missing = list.entries.iter().filter(|entry| entry.is_missing());
    if let Some(entry) = missing.next() {
        anyhow::bail!("a test of row {} was skipped or has been renamed", entry.row);
    }
    Ok(code)
}

fn add_outcomes(list: &mut List, report: &str, results: &Path) -> Result<()> {
    let report =
        roxmltree::Document::parse(report).context("cannot access the test runner's report")?;
    for entry in &mut list.entries {
        let Some(test) = entry.test.as_deref() else { continue };
        let case = report.descendants().find(|case| case.attribute("name") == Some(test));
        let has = |tag| case.is_some_and(|case| case.children().any(|node| node.has_tag_name(tag)));
        if has("failure") || has("error") {
            entry.outcome = Outcome::Failed;
        } else if case.is_some() && !has("skipped") {
            // Tests of other suites record no measurements.
            entry.outcome = Outcome::Passed(read(results, test).ok());
        }
    }
    Ok(())
}

fn write_page(list: &List) -> Result<()> {
    let page = fs::read_to_string(root().join(PAGE)).context(PAGE)?;
    let (text, before) =
        page.split_once(MARKER).with_context(|| format!("{PAGE} lacks {}", MARKER.trim()))?;
    let cores = std::thread::available_parallelism()?;
    let processors = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = processors.lines().find_map(|line| line.strip_prefix("model name\t: "));
    let machine = format!("{cores} cores ({})", model.unwrap_or(std::env::consts::ARCH));
    let tables = list.tables(before);
    fs::write(root().join(PAGE), format!("{text}{MARKER}\nMeasured on {machine}.\n{tables}"))?;
    eprintln!("wrote {PAGE}");
    Ok(())
}

fn read<T: DeserializeOwned>(results: &Path, name: &str) -> Result<T> {
    let path = results.join(format!("{name}.json"));
    let text = fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(serde_json::from_slice(&text)?)
}
