//! Runs the simulator's scenarios and a few seeds. `cargo xtask sim` runs many more seeds, in an optimised build.

use std::collections::BTreeSet;
use std::ops::Range;
use std::process::{Command, ExitCode};

use quorate_tests::Suite;

/// An unoptimised build takes 10 to 120 seconds for each.
const SEEDS: Range<u64> = 1..13;

fn main() -> ExitCode {
    quorate_tests::run_suites(&[("simulator", add)])
}

fn add(suite: &mut Suite) {
    let scenarios = simulate(&["--list"]);
    for name in scenarios.lines().map(str::to_owned) {
        suite.blocking_case(format!("script::{name}"), None, move || {
            simulate(&["--scenario", &name]);
        });
    }
    for seed in SEEDS {
        suite.blocking_case(format!("seed_{seed}"), None, move || {
            simulate(&["--seed", &seed.to_string()]);
        });
    }
    suite.blocking_case("the_seed_decides_the_trace", None, the_seed_decides_the_trace);
    suite.blocking_case(
        "run_that_spins_fails_and_says_where",
        None,
        run_that_spins_fails_and_says_where,
    );
    suite.blocking_case("rows_marked_as_simulated_have_a_script", None, move || {
        rows_marked_as_simulated_have_a_script(&scenarios);
    });
}

/// The suite with real processes skips these rows by default.
fn rows_marked_as_simulated_have_a_script(scenarios: &str) {
    let rows = include_str!("../../tests/scenarios/list/rows.txt").lines();
    let marked = rows.filter_map(|line| line.split_once(" sim | ")?.0.parse().ok());
    let scripted =
        scenarios.lines().filter_map(|name| name.strip_prefix("row_")?[..2].parse().ok());
    assert_eq!(marked.collect::<BTreeSet<u8>>(), scripted.collect());
}

fn the_seed_decides_the_trace() {
    let run = |seed| simulate(&["--scenario", "row_15_disk_is_reverted", "--seed", seed]);
    let first = run("1");
    assert!(first.contains("trace hash"), "{first}");
    assert_eq!(run("1"), first);
    assert_ne!(run("2"), first);
}

fn run_that_spins_fails_and_says_where() {
    let output =
        Command::new(env!("CARGO_BIN_EXE_quorate-sim")).args(["--seed=1", "--spin"]).output();
    let output = output.expect("cargo has built the simulator");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(!output.status.success(), "{text}");
    assert!(text.contains("the code spins in quorate_sim::spin::loop_forever"), "{text}");
}

/// The simulator's output. Panics with it if the run failed.
fn simulate(args: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_quorate-sim")).args(args).output();
    let output = output.expect("cargo has built the simulator");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{text}");
    text
}
