//! `cargo xtask mutants`: measures which deliberate faults the simulator and the in-process tests find. A build for each
//! mutant would take minutes, so one build contains all of them, and an environment variable switches one on.

mod copy;
mod in_process;
mod list;
mod simulator;

use std::fmt;
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Result, ensure};
use clap::Args;

use self::copy::MutatedCopy;
use self::in_process::InProcessTests;
use self::list::Mutant;
use self::simulator::Simulator;
use crate::step::has_cargo;

/// The value of the switch that leaves every mutant off.
const NO_MUTANT: &str = "";

/// How much of a seed's failure text is shown.
const FAILURE_CHARS_MAX: usize = 100;

#[derive(Args)]
pub(crate) struct Options {
    /// Mutants, or lists in tests/mutants without `.yaml` [default: all].
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// The most seeds for each mutant.
    #[arg(long, value_name = "N", default_value_t = 500)]
    seeds: u64,
    /// Run only seeds: neither the simulator's scripts nor the in-process tests.
    #[arg(long)]
    no_tests: bool,
}

/// What found a mutant.
enum Verdict {
    /// Seeds run from 1, so the seed is also the number of seeds that it took.
    Seed(u64, String),
    Script(String),
    Test(String),
    Survived,
    Harmless(String),
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    let mutants = list::read()?;
    let selected = select(&mutants, &options.names)?;
    ensure!(
        options.no_tests || has_cargo("nextest"),
        "cargo-nextest is not installed; run `cargo install --locked cargo-nextest`, or pass --no-tests"
    );
    // The copy always has every mutant, so that another selection needs no new build.
    let copy = MutatedCopy::update(&list::mutated_files(&mutants)?)?;
    let simulator = Simulator(copy.build_simulator()?);
    eprintln!("checking the simulator without a mutant");
    simulator.check()?;
    let tests = (!options.no_tests).then(|| InProcessTests::build(&copy, &mutants)).transpose()?;
    let mut verdicts = Vec::new();
    for (index, &mutant) in selected.iter().enumerate() {
        eprintln!("[{}/{}] {}", index + 1, selected.len(), mutant.name);
        let began = Instant::now();
        let verdict = match &mutant.harmless {
            Some(reason) if !options.names.contains(&mutant.name) => {
                Verdict::Harmless(reason.clone())
            }
            _ => judge(mutant, options.seeds, &simulator, tests.as_ref())?,
        };
        eprintln!("  {verdict} ({} s)", began.elapsed().as_secs());
        verdicts.push((mutant, verdict));
    }
    Ok(report(&verdicts, options))
}

fn select<'a>(mutants: &'a [Mutant], names: &[String]) -> Result<Vec<&'a Mutant>> {
    let is_named = |mutant: &Mutant, name: &String| mutant.name == *name || mutant.group == *name;
    for name in names {
        ensure!(
            mutants.iter().any(|mutant| is_named(mutant, name)),
            "no mutant or list is named {name}; see tests/mutants"
        );
    }
    let selected = mutants
        .iter()
        .filter(|mutant| names.is_empty() || names.iter().any(|name| is_named(mutant, name)));
    Ok(selected.collect())
}

fn judge(
    mutant: &Mutant,
    seeds: u64,
    simulator: &Simulator,
    tests: Option<&InProcessTests<'_>>,
) -> Result<Verdict> {
    if let Some((seed, failure)) = simulator.failing_seed(&mutant.name, seeds)? {
        return Ok(Verdict::Seed(seed, failure.chars().take(FAILURE_CHARS_MAX).collect()));
    }
    let Some(tests) = tests else { return Ok(Verdict::Survived) };
    if let Some(script) = simulator.failing_script(&mutant.name)? {
        return Ok(Verdict::Script(script));
    }
    Ok(tests.failing_test(mutant)?.map_or(Verdict::Survived, Verdict::Test))
}

/// Prints the table and the shares. Fails if a mutant that changes behaviour has survived.
fn report(verdicts: &[(&Mutant, Verdict)], options: &Options) -> ExitCode {
    let width = verdicts.iter().map(|(mutant, _)| mutant.name.len()).max().unwrap_or(0);
    let (mut total, mut by_seeds, mut found) = (0_usize, 0_usize, 0_usize);
    for (mutant, verdict) in verdicts {
        println!("{:8}{:width$}  {verdict}", mutant.group, mutant.name);
        if mutant.harmless.is_none() {
            total += 1;
            by_seeds += usize::from(matches!(verdict, Verdict::Seed(..)));
            found += usize::from(!matches!(verdict, Verdict::Survived));
        }
    }
    let share = |count: usize| format!("{count} of {total} ({}%)", 100 * count / total.max(1));
    println!("\nFound within {} seeds: {}", options.seeds, share(by_seeds));
    if !options.no_tests {
        println!("Found by seeds, scripts or in-process tests: {}", share(found));
    }
    if found == total { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Seed(seed, failure) => write!(f, "seed {seed}: {failure}"),
            Self::Script(name) => write!(f, "script {name}"),
            Self::Test(name) => write!(f, "test {name}"),
            Self::Survived => write!(f, "SURVIVED"),
            Self::Harmless(reason) => write!(f, "harmless: {reason}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_selects_a_mutant_or_a_list() {
        let mutants = list::read().unwrap();
        let count = |name: &str| select(&mutants, &[name.to_owned()]).map(|found| found.len());
        assert_eq!(count(&mutants[0].name).unwrap(), 1);
        assert!((2..mutants.len()).contains(&count(&mutants[0].group).unwrap()));
        assert!(count("unknown").is_err());
        assert_eq!(select(&mutants, &[]).unwrap().len(), mutants.len());
    }
}
