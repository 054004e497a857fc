//! Finds a failing seed for each mutant, with many mutants switched on in one run.
//!
//! Most runs pass, and then count for every mutant in them. A group that fails a seed is split, and its halves run that
//! seed again, until one mutant fails alone.

use std::collections::{BTreeMap, VecDeque};
use std::sync::mpsc;

use anyhow::Result;

/// A failing seed and its failure.
pub(super) type Finding = (u64, String);

/// One run.
struct Trial<'a> {
    mutants: Vec<&'a str>,
    seed: u64,
    is_split: bool,
}

/// Tries the seeds from 1 to `last_seed` on `jobs` threads. `run` returns the failure of a seed with the given mutants.
pub(super) fn search<'a>(
    mutants: &[&'a str],
    last_seed: u64,
    jobs: usize,
    run: impl Fn(&[&str], u64) -> Result<Option<String>> + Sync,
) -> Result<BTreeMap<&'a str, Finding>> {
    let with_all = |seed| Trial { mutants: mutants.to_vec(), seed, is_split: false };
    let mut waiting: VecDeque<Trial<'a>> = (1..=last_seed).map(with_all).collect();
    let mut found = BTreeMap::new();
    std::thread::scope(|scope| {
        let (sender, finished) = mpsc::channel();
        let mut running = 0;
        loop {
            while running < jobs
                && let Some(mut trial) = waiting.pop_front()
            {
                trial.mutants.retain(|name| !found.contains_key(name));
                if !trial.mutants.is_empty() {
                    let (sender, run) = (sender.clone(), &run);
                    running += 1;
                    scope.spawn(move || {
                        let outcome = run(&trial.mutants, trial.seed);
                        // The receiver is gone if another trial has ended with an error.
                        let _ = sender.send((trial, outcome));
                    });
                }
            }
            if running == 0 {
                return Ok(found);
            }
            let (Trial { mutants, seed, is_split }, outcome) =
                finished.recv().expect("a sender is left");
            running -= 1;
            let failure = outcome?;
            if !is_split {
                let result = failure.as_deref().unwrap_or("passed");
                eprintln!("[seed {seed}/{last_seed}] {} mutants: {result}", mutants.len());
            }
            let Some(failure) = failure else { continue };
            if let [name] = mutants[..] {
                eprintln!("  {name}: seed {seed}");
                found.entry(name).or_insert((seed, failure));
                continue;
            }
            for half in mutants.chunks(mutants.len().div_ceil(2)) {
                waiting.push_front(Trial { mutants: half.to_vec(), seed, is_split: true });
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
        let run = |on: &[&str], seed: u64| {
            runs.fetch_add(1, Ordering::Relaxed);
            let fails = failing.iter().any(|(name, at)| *at == seed && on.contains(name));
            Ok(fails.then(|| on.join(",")))
        };
        let found = search(&mutants, 200, 2, run).unwrap();
        let expected = failing[..4].iter().map(|(name, seed)| (*name, (*seed, (*name).to_owned())));
        assert_eq!(found, expected.collect());
        assert!(runs.into_inner() < 300);
    }
}
