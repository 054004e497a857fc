//! Runs the mutated simulator's seeds and scripts. The simulator itself ends a run that hangs.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::sync::Mutex;

use anyhow::{Context, Result, bail, ensure};

use super::NO_MUTANT;
use super::list::{PROBE, VARIABLE};
use crate::step::output;

/// How the failure of a run begins that has crashed or timed out, which an overloaded machine can cause too.
const UNFINISHED: &str = "the run ";

/// How much of a seed's failure text is shown.
const FAILURE_CHARS_MAX: usize = 160;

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
        if let Some(failure) = self.run_seed(NO_MUTANT, 1)? {
            bail!("seed 1 fails without a mutant: {failure}; see `cargo xtask sim --seed 1`");
        }
        ensure!(
            self.run_seed(PROBE, 1)?.is_some(),
            "the simulator's runs ignore {VARIABLE}; check how tests/sim/src/batch.rs starts them"
        );
        Ok(())
    }

    /// The failure of `seed` with all of `mutants` on, if the seed passes without them.
    pub(super) fn failure(&self, mutants: &[&str], seed: u64) -> Result<Option<String>> {
        let mutants = &mutants.join(",");
        let Some(failure) = self.run_seed(mutants, seed)? else { return Ok(None) };
        let is_certain =
            !failure.starts_with(UNFINISHED) || self.run_seed(mutants, seed)?.is_some();
        if is_certain && self.passes_unchanged(seed)? {
            return Ok(Some(failure.chars().take(FAILURE_CHARS_MAX).collect()));
        }
        eprintln!("  ignored: seed {seed} fails only once, or also without a mutant");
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
        let passes = is_known || self.run_seed(NO_MUTANT, seed)?.is_none();
        passing().extend(passes.then_some(seed));
        Ok(passes)
    }

    fn run_seed(&self, mutant: &str, seed: u64) -> Result<Option<String>> {
        let ran = self.run(mutant, &[&format!("--seed={seed}")])?;
        let failure = failure_of(seed, &String::from_utf8_lossy(&ran.stdout));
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

fn failure_of(seed: u64, printed: &str) -> Option<String> {
    let prefix = format!("seed {seed} failed: ");
    printed.lines().find_map(|line| line.strip_prefix(&prefix)).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_is_read_without_its_timeline() {
        let printed = "seed 9 failed: put failed: twice\n  a timeline\n";
        assert_eq!(failure_of(9, printed).as_deref(), Some("put failed: twice"));
        assert_eq!(failure_of(9, "180 simulated seconds, trace hash 0\n"), None);
    }
}
