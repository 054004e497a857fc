//! Runs the mutated simulator's seeds and scripts. The simulator itself ends a run that hangs.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::Mutex;

use anyhow::{Context, Result, bail, ensure};

use super::NO_MUTANT;
use super::groups::Finding;
use super::list::{PROBE, VARIABLE};
use crate::step::output;

/// How the failure of a run begins that has crashed or timed out, which an overloaded machine can cause too.
const UNFINISHED: &str = "the run ";

/// The mutated simulator. Each call uses one core.
pub(super) struct Simulator {
    program: PathBuf,
    /// The seeds that are known to pass without a mutant.
    passing: Mutex<BTreeSet<u64>>,
}

impl Simulator {
    pub(super) fn new(program: PathBuf) -> Self {
        Self { program, passing: Mutex::default() }
    }

    /// Checks that the build passes without a mutant, and that a mutant can be switched on.
    pub(super) fn check(&self) -> Result<()> {
        if let Some((seed, failure)) = self.run_seeds(NO_MUTANT, 1, 1)? {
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

    /// The first of `seeds` that fails with all of `mutants` on, and passes without them.
    pub(super) fn failing_seed(
        &self,
        mutants: &[&str],
        seeds: RangeInclusive<u64>,
    ) -> Result<Option<Finding>> {
        let (mutant, (mut first, last)) = (&mutants.join(","), seeds.into_inner());
        while first <= last
            && let Some((seed, failure)) = self.run_seeds(mutant, first, last)?
        {
            let is_certain =
                !failure.starts_with(UNFINISHED) || self.run_seeds(mutant, seed, seed)?.is_some();
            if is_certain && self.passes_unchanged(seed)? {
                return Ok(Some((seed, failure)));
            }
            eprintln!("  ignored: seed {seed} fails only once, or also without a mutant");
            first = seed + 1;
        }
        Ok(None)
    }

    /// The first script that fails twice with the mutant and passes without it.
    pub(super) fn failing_script(&self, mutant: &str) -> Result<Option<String>> {
        for script in output(Command::new(&self.program).arg("--list"))?.lines() {
            let args = ["--scenario", script];
            let passes = || self.run(mutant, &args).map(|ran| ran.status.success());
            if passes()? || passes()? {
                continue;
            }
            if self.run(NO_MUTANT, &args)?.status.success() {
                return Ok(Some(script.to_owned()));
            }
            eprintln!("  ignored: script {script} also fails without a mutant");
        }
        Ok(None)
    }

    fn passes_unchanged(&self, seed: u64) -> Result<bool> {
        let passing = || self.passing.lock().expect("no worker panics");
        let is_known = passing().contains(&seed);
        let passes = is_known || self.run_seeds(NO_MUTANT, seed, seed)?.is_none();
        passing().extend(passes.then_some(seed));
        Ok(passes)
    }

    fn run_seeds(&self, mutant: &str, first: u64, last: u64) -> Result<Option<(u64, String)>> {
        let (seed, seeds) = (format!("--seed={first}"), format!("--seeds={}", last - first + 1));
        let ran = self.run(mutant, &[seed.as_str(), seeds.as_str(), "--failures=1", "--jobs=1"])?;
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
        let ran = Command::new(&self.program).args(args).env(VARIABLE, mutant).output();
        ran.with_context(|| format!("cannot run {}", self.program.display()))
    }
}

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
