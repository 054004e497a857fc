//! Runs the scripted scenarios, each in a child process.

use std::time::Instant;

use anyhow::Result;
use parking_lot::Mutex;

use crate::report::Report;
use crate::{batch, scenarios};

/// A script is tried with this many seeds until one leads to its situation.
const SEEDS_MAX: u64 = 8;

/// Whether the run with `seed` has missed the script's situation, and another seed may be tried.
pub fn needs_next_seed(seed: u64, report: &Report) -> bool {
    let is_missed = report.failure.as_ref().is_some_and(|it| it.contains(scenarios::NOT_REACHED));
    is_missed && seed + 1 < SEEDS_MAX
}

/// Runs every script on `jobs` threads, and prints the failures. Returns whether all have passed.
pub fn run_all(jobs: usize) -> Result<bool> {
    let began = Instant::now();
    let names: Vec<_> = scenarios::names().collect();
    let queue = Mutex::new(names.iter());
    let next = || queue.lock().next();
    let work = || -> Result<usize> {
        let mut failures = 0;
        while let Some(name) = next() {
            failures += usize::from(!passes(name)?);
        }
        Ok(failures)
    };
    let failures = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        let ended = workers.into_iter().map(|it| it.join().expect("a worker does not panic"));
        ended.sum::<Result<usize>>()
    })?;
    println!("{} scripts in {:.0?}; {failures} failed", names.len(), began.elapsed());
    Ok(failures == 0)
}

fn passes(name: &str) -> Result<bool> {
    let mut seed = 0;
    loop {
        let args = [format!("--seed={seed}"), format!("--scenario={name}")];
        let report = batch::run_child(&args)?;
        if !needs_next_seed(seed, &report) {
            batch::print_failure(name, &args.join(" "), &report);
            return Ok(report.failure.is_none());
        }
        seed += 1;
    }
}
