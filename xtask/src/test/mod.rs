//! `cargo xtask test`: runs the quick tier, everything, or the tests that a filter selects.

mod juju;
mod plan;
mod prepare;
mod repeat;
mod report;
mod touched;

use std::process::ExitCode;
use std::time::Instant;

use anyhow::Result;
use clap::Args;

pub(crate) use self::plan::{Need, Plan};
pub(crate) use self::prepare::{Prepared, RUNNER};
pub(crate) use self::report::{Outcome, Report};
use crate::step::{self, cargo, has_cargo};
use crate::workspace;

#[derive(Args)]
pub(crate) struct Options {
    /// Run every suite in full, with the package, the image, MinIO, Helm, a browser and the newest release.
    #[arg(long)]
    all: bool,
    /// Run the charm's lifecycles on the current Juju controller, each in a model of its own that is then destroyed.
    #[arg(long, conflicts_with_all = ["all", "since", "repeat"])]
    juju: bool,
    /// Also run in full the suites that cover the files changed since this commit (tests/suites.yaml).
    ///
    /// With --repeat: the commit to compare with to find changed files [default: HEAD].
    #[arg(long, value_name = "COMMIT")]
    since: Option<String>,
    /// Run the tests this many times under CPU load: those that the filter selects, or else those in changed files.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(u16).range(1..=1000))]
    repeat: Option<u16>,
    /// Arguments passed unchanged to the test runner: test names, -p crate, and so on. They select from both tiers.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "FILTER")]
    filter: Vec<String>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    let Options { all, juju, since, repeat, filter } = options;
    if *juju {
        return juju::run(filter);
    }
    if let Some(times) = repeat {
        return repeat::run(*times, since.as_deref().unwrap_or("HEAD"), filter, *all);
    }
    let plan = match since {
        _ if *all => Plan::everything()?,
        _ if !filter.is_empty() => Plan::filtered(filter)?,
        Some(commit) => Plan::quick(&workspace::changed_since(commit)?)?,
        None => Plan::quick(&[])?,
    };
    run_once(&plan, filter)
}

fn run_once(plan: &Plan, filter: &[String]) -> Result<ExitCode> {
    let began = Instant::now();
    let prepared = Prepared::new(plan, filter)?;
    let preparation = began.elapsed();
    if !has_cargo("nextest") {
        eprintln!("without cargo-nextest the tests take longer, and their times are not listed");
        let mut command = cargo(["test", "--locked", "--tests", "--no-fail-fast"]);
        return step::run(prepared.configure(&mut command).args(filter));
    }
    let (code, report) = Report::of_run(prepared.nextest().args(filter))?;
    if let Some(report) = report {
        // nextest reports every ignored test, whether or not a filter selects it.
        if filter.is_empty() {
            print!("{}", report.skipped());
        }
        print!("{}", report.times());
        let (preparation, tests) =
            (preparation.as_secs(), (began.elapsed() - preparation).as_secs());
        println!("\nBuild and preparation took {preparation} s, the tests {tests} s.");
        if plan.cases.is_some() {
            println!("This was the quick tier. `cargo xtask test --all` runs the rest too.");
        }
        println!("{}", report.summary());
    }
    Ok(code)
}
