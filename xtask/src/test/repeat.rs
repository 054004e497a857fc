//! Repeats tests while every core is busy, to expose tests that pass only on an idle machine.

use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;

use anyhow::{Result, bail};

use super::{Plan, Prepared, touched};
use crate::step::{self, has_cargo};

pub(super) fn run(times: u16, since: &str, filter: &[String], all: bool) -> Result<ExitCode> {
    if !has_cargo("nextest") {
        bail!("--repeat needs cargo-nextest: cargo install --locked cargo-nextest");
    }
    let selected = if filter.is_empty() && !all {
        let Some(expression) = touched::since(since)? else {
            eprintln!(
                "no file with tests has changed since {since}; choose another commit with --since"
            );
            return Ok(ExitCode::SUCCESS);
        };
        vec!["-E".to_owned(), expression]
    } else {
        filter.to_vec()
    };
    let plan = if all { Plan::everything() } else { Plan::filtered(&selected) }?;
    let prepared = Prepared::new(&plan, filter)?;
    // Build before starting the CPU load.
    step::must(prepared.nextest().args(filter).args(["--no-run"]))?;
    let failed = under_cpu_load(|| -> Result<u16> {
        // Loop here: with `--stress-count`, nextest reports success whenever the last round passes.
        let mut failed = 0;
        for round in 1..=times {
            eprintln!("round {round} of {times}, {failed} failed so far");
            let mut tests = prepared.nextest();
            tests.args(&selected).env("PROPTEST_RNG_SEED", round.to_string());
            failed += u16::from(step::run(&mut tests)? != ExitCode::SUCCESS);
        }
        Ok(failed)
    })?;
    if failed > 0 {
        bail!("{failed} of {times} rounds failed");
    }
    Ok(ExitCode::SUCCESS)
}

/// Keeps every core busy with a spinning thread until `work` returns.
fn under_cpu_load<T>(work: impl FnOnce() -> T) -> T {
    let is_done = AtomicBool::new(false);
    let cores = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                while !is_done.load(Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        let outcome = work();
        is_done.store(true, Relaxed);
        outcome
    })
}
