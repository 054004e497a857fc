//! Runs the simulator's scenarios and a few seeds. `cargo xtask sim` runs many more seeds, in an optimised build.

use std::collections::BTreeSet;
use std::ops::Range;
use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Failed, Trial};

/// An unoptimised build takes about four seconds for each.
const SEEDS: Range<u64> = 1..13;

fn main() -> ExitCode {
    let scenarios = simulate(&["--list"]).expect("the simulator lists its scenarios");
    let scenario = |name: String| {
        Trial::test(name.clone(), move || simulate(&["--scenario", &name]).map(drop))
    };
    let seed = |seed: u64| {
        Trial::test(format!("seed_{seed}"), move || {
            simulate(&["--seed", &seed.to_string()]).map(drop)
        })
    };
    let mut trials: Vec<Trial> =
        scenarios.lines().map(str::to_owned).map(scenario).chain(SEEDS.map(seed)).collect();
    trials.push(Trial::test("the_seed_decides_the_trace", the_seed_decides_the_trace));
    trials.push(Trial::test("rows_marked_as_simulated_have_a_script", move || {
        rows_marked_as_simulated_have_a_script(&scenarios);
        Ok(())
    }));
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

/// The suite with real processes skips these rows by default.
fn rows_marked_as_simulated_have_a_script(scenarios: &str) {
    let rows = include_str!("../../tests/scenarios/list/rows.txt").lines();
    let marked = rows.filter_map(|line| line.split_once(" sim | ")?.0.parse().ok());
    let scripted =
        scenarios.lines().filter_map(|name| name.strip_prefix("row_")?[..2].parse().ok());
    assert_eq!(marked.collect::<BTreeSet<u8>>(), scripted.collect());
}

fn the_seed_decides_the_trace() -> Result<(), Failed> {
    let run = |seed| simulate(&["--scenario", "row_15_disk_is_reverted", "--seed", seed]);
    let first = run("1")?;
    assert!(first.contains("trace hash"), "{first}");
    assert_eq!(run("1")?, first);
    assert_ne!(run("2")?, first);
    Ok(())
}

/// The simulator's output, if it has passed.
fn simulate(args: &[&str]) -> Result<String, Failed> {
    let output = Command::new(env!("CARGO_BIN_EXE_quorate-sim")).args(args).output()?;
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    if output.status.success() { Ok(text) } else { Err(text.into()) }
}
