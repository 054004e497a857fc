//! `cargo xtask mutants`: measures which deliberate faults the simulator and the in-process tests find. A build for each
//! mutant would take minutes, so one build contains all of them, and an environment variable switches them on.

mod copy;
mod groups;
mod in_process;
mod list;
mod simulator;

use std::fmt;
use std::process::ExitCode;
use std::sync::Mutex;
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

#[derive(Args)]
pub(crate) struct Options {
    /// Mutants, or lists in tests/mutants without `.yaml` [default: all].
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// The most seeds for each mutant.
    #[arg(long, value_name = "N", default_value_t = 200)]
    seeds: u64,
    /// Run only seeds: neither the simulator's scripts nor the in-process tests.
    #[arg(long)]
    no_tests: bool,
}

/// What found a mutant.
enum Verdict {
    /// The mutant fails this seed alone.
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
    let simulator = Simulator::new(copy.build_simulator()?);
    eprintln!("checking the simulator without a mutant");
    simulator.check()?;
    let initial = |mutant: &Mutant| match &mutant.harmless {
        Some(reason) if !options.names.contains(&mutant.name) => Verdict::Harmless(reason.clone()),
        _ => Verdict::Survived,
    };
    let mut verdicts: Vec<_> = selected.into_iter().map(|it| (it, initial(it))).collect();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let survivors = verdicts.iter().filter(|(_, verdict)| matches!(verdict, Verdict::Survived));
    let names: Vec<&str> = survivors.map(|&(mutant, _)| mutant.name.as_str()).collect();
    let found =
        groups::search(&names, options.seeds, cores, |on, seed| simulator.failure(on, seed))?;
    for (mutant, verdict) in &mut verdicts {
        if let Some((seed, failure)) = found.get(mutant.name.as_str()) {
            *verdict = Verdict::Seed(*seed, failure.clone());
        }
    }
    if !options.no_tests {
        let tests = InProcessTests::build(&copy, &mutants)?;
        // nextest uses every core itself.
        judge_survivors(&mut verdicts, "tests", 1, |mutant| {
            Ok(tests.failing_test(mutant)?.map(Verdict::Test))
        })?;
        judge_survivors(&mut verdicts, "scripts", cores, |mutant| {
            Ok(simulator.failing_script(&mutant.name)?.map(Verdict::Script))
        })?;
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

/// Passes each mutant that has survived so far to `judge`, on `jobs` threads.
fn judge_survivors(
    verdicts: &mut [(&Mutant, Verdict)],
    stage: &str,
    jobs: usize,
    judge: impl Fn(&Mutant) -> Result<Option<Verdict>> + Sync,
) -> Result<()> {
    let survivors: Vec<_> =
        verdicts.iter_mut().filter(|(_, verdict)| matches!(verdict, Verdict::Survived)).collect();
    let (count, queue) = (survivors.len(), Mutex::new(survivors.into_iter().zip(1..)));
    let next = || queue.lock().expect("no worker panics").next();
    let work = || -> Result<()> {
        while let Some(((mutant, verdict), number)) = next() {
            let began = Instant::now();
            *verdict = judge(mutant)?.unwrap_or(Verdict::Survived);
            let (name, seconds) = (&mutant.name, began.elapsed().as_secs());
            eprintln!("[{stage} {number}/{count}] {name}: {verdict} ({seconds} s)");
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        workers.into_iter().try_for_each(|worker| worker.join().expect("no worker panics"))
    })
}

/// Prints the table and the shares. Fails if a mutant that changes behaviour has survived.
fn report(verdicts: &[(&Mutant, Verdict)], options: &Options) -> ExitCode {
    let width = verdicts.iter().map(|(mutant, _)| mutant.name.len()).max().unwrap_or(0);
    let (mut total, mut by_seeds, mut found) = (0_usize, 0_usize, 0_usize);
    for (mutant, verdict) in verdicts {
        println!("{:10}{:width$}  {verdict}", mutant.group, mutant.name);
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
