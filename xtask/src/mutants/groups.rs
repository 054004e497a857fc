//! Finds a failing seed for each mutant, with many mutants switched on in one run.
//!
//! Most runs pass, and then count for every mutant in them. A group that fails is split, until one mutant fails alone.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::sync::mpsc;

use anyhow::Result;

/// A failing seed and its failure.
pub(super) type Finding = (u64, String);

/// Mutants that run together, and the seeds that they have left.
struct Trial<'a> {
    mutants: Vec<&'a str>,
    seeds: RangeInclusive<u64>,
}

/// Tries the seeds from 1 to `last_seed` on `jobs` threads. `run` returns the first seed of a range that fails with
/// the given mutants.
pub(super) fn search<'a>(
    mutants: &[&'a str],
    last_seed: u64,
    jobs: usize,
    run: impl Fn(&[&str], RangeInclusive<u64>) -> Result<Option<Finding>> + Sync,
) -> Result<BTreeMap<&'a str, Finding>> {
    let mut found = BTreeMap::new();
    let mut first = 1;
    // Each round joins the survivors again. The rounds double in length, because the mutants that are left fail rarely,
    // and must fail once more after each split.
    while first <= last_seed {
        let last = last_seed.min(2 * first - 1);
        let seeds_per_job = (last - first + 1).div_ceil(jobs as u64);
        let trials = (first..=last).step_by(seeds_per_job as usize).map(|from| Trial {
            mutants: mutants.to_vec(),
            seeds: from..=last.min(from + seeds_per_job - 1),
        });
        run_round(trials.collect(), jobs, &run, &mut found)?;
        eprintln!("[seeds 1 to {last}] {} of {} mutants found", found.len(), mutants.len());
        first = last + 1;
    }
    Ok(found)
}

fn run_round<'a>(
    mut waiting: VecDeque<Trial<'a>>,
    jobs: usize,
    run: &(impl Fn(&[&str], RangeInclusive<u64>) -> Result<Option<Finding>> + Sync),
    found: &mut BTreeMap<&'a str, Finding>,
) -> Result<()> {
    std::thread::scope(|scope| {
        let (sender, finished) = mpsc::channel();
        let mut running = 0;
        loop {
            while running < jobs
                && let Some(mut trial) = waiting.pop_front()
            {
                trial.mutants.retain(|name| !found.contains_key(name));
                if !trial.mutants.is_empty() {
                    let sender = sender.clone();
                    running += 1;
                    scope.spawn(move || {
                        let outcome = run(&trial.mutants, trial.seeds.clone());
                        // The receiver is gone if another trial has ended with an error.
                        let _ = sender.send((trial, outcome));
                    });
                }
            }
            if running == 0 {
                return Ok(());
            }
            let (trial, outcome) = finished.recv().expect("a sender is left");
            running -= 1;
            let Some((seed, failure)) = outcome? else { continue };
            if let [name] = trial.mutants[..] {
                eprintln!("  {name}: seed {seed}");
                found.entry(name).or_insert((seed, failure));
                continue;
            }
            for half in trial.mutants.chunks(trial.mutants.len().div_ceil(2)) {
                waiting
                    .push_front(Trial { mutants: half.to_vec(), seeds: seed..=*trial.seeds.end() });
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn each_mutant_is_found_alone_in_far_fewer_runs_than_one_by_one() {
        let names: Vec<String> = (0..64).map(|number| number.to_string()).collect();
        let mutants: Vec<&str> = names.iter().map(String::as_str).collect();
        let failing = [("3", 1), ("4", 1), ("40", 7), ("63", 200), ("9", 201)];
        let runs = AtomicU64::new(0);
        let run = |on: &[&str], mut seeds: RangeInclusive<u64>| {
            let fails = |seed: &u64| {
                runs.fetch_add(1, Ordering::Relaxed);
                failing.iter().any(|(name, at)| at == seed && on.contains(name))
            };
            Ok(seeds.find(fails).map(|seed| (seed, on.join(","))))
        };
        let found = search(&mutants, 200, 2, run).unwrap();
        let expected = failing[..4].iter().map(|(name, seed)| (*name, (*seed, (*name).to_owned())));
        assert_eq!(found, expected.collect());
        assert!(runs.into_inner() < 300);
    }
}
