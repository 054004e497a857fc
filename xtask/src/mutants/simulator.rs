//! Runs the mutated simulator's seeds and scripts. The simulator itself ends a run that hangs.

use std::path::PathBuf;
use std::process::{Command, Output};

use anyhow::{Context, Result, bail, ensure};

use super::NO_MUTANT;
use super::list::{PROBE, VARIABLE};
use crate::step::output;

/// Seeds that must pass without a mutant before any mutant runs.
const BASELINE_SEEDS: u64 = 10;

/// The path of the mutated simulator.
pub(super) struct Simulator(pub(super) PathBuf);

impl Simulator {
    /// Checks that the build passes without a mutant, and that a mutant can be switched on.
    pub(super) fn check(&self) -> Result<()> {
        if let Some((seed, failure)) = self.run_seeds(NO_MUTANT, 1, BASELINE_SEEDS)? {
            bail!(
                "seed {seed} fails without a mutant: {failure}; see `cargo xtask sim --seed {seed}`"
            );
        }
        ensure!(
            self.run_seeds(PROBE, 1, 1)?.is_some(),
            "the simulator's runs ignore {VARIABLE}; check how tests/sim/src/batch.rs starts them"
        );
        Ok(())
    }

    /// The first seed from 1 to `last` that fails with the mutant and passes without it, and its failure.
    pub(super) fn failing_seed(&self, mutant: &str, last: u64) -> Result<Option<(u64, String)>> {
        let mut first = 1;
        while first <= last
            && let Some((seed, failure)) = self.run_seeds(mutant, first, last)?
        {
            if self.run_seeds(NO_MUTANT, seed, seed)?.is_none() {
                return Ok(Some((seed, failure)));
            }
            eprintln!("  ignored: seed {seed} also fails without a mutant");
            first = seed + 1;
        }
        Ok(None)
    }

    /// The first script that fails with the mutant and passes without it.
    pub(super) fn failing_script(&self, mutant: &str) -> Result<Option<String>> {
        for script in output(Command::new(&self.0).arg("--list"))?.lines() {
            let args = ["--scenario", script];
            if self.run(mutant, &args)?.status.success() {
                continue;
            }
            if self.run(NO_MUTANT, &args)?.status.success() {
                return Ok(Some(script.to_owned()));
            }
            eprintln!("  ignored: script {script} also fails without a mutant");
        }
        Ok(None)
    }

    fn run_seeds(&self, mutant: &str, first: u64, last: u64) -> Result<Option<(u64, String)>> {
        let (seed, seeds) = (format!("--seed={first}"), format!("--seeds={}", last - first + 1));
        let ran = self.run(mutant, &[seed.as_str(), seeds.as_str(), "--failures=1"])?;
        let failure = lowest_failure(&String::from_utf8_lossy(&ran.stdout));
        ensure!(
            ran.status.success() || failure.is_some(),
            "the simulator failed without naming a seed ({}): {}",
            ran.status,
            String::from_utf8_lossy(&ran.stderr)
        );
        Ok(failure)
    }

    fn run(&self, mutant: &str, args: &[&str]) -> Result<Output> {
        let ran = Command::new(&self.0).args(args).env(VARIABLE, mutant).output();
        ran.with_context(|| format!("cannot run {}", self.0.display()))
    }
}

/// Seeds run in parallel, so several may fail before the simulator stops, in any order.
fn lowest_failure(printed: &str) -> Option<(u64, String)> {
    let failures = printed.lines().filter_map(|line| {
        let (seed, failure) = line.strip_prefix("seed ")?.split_once(" failed: ")?;
        Some((seed.parse::<u64>().ok()?, failure.to_owned()))
    });
    failures.min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_failed_seed_is_reported() {
        let printed = "seed 10 failed: a gap\n  a timeline\nseed 9 failed: put failed: twice\n";
        assert_eq!(lowest_failure(printed), Some((9, "put failed: twice".to_owned())));
        assert_eq!(lowest_failure("10 seeds and 24 simulated minutes in 4s; 0 failed\n"), None);
    }
}
