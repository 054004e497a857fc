//! Runs one seed or scenario in this process, and reports its outcome to the parent.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::machine::{clock, steps};
use crate::simulation::Ending;
use crate::trace::{self, SIMULATOR};
use crate::{entropy, guards};

/// The most lines in the timeline of a failure: those of the simulator, and those of the members.
const OWN_LINES_MAX: usize = 60;
const MEMBER_LINES_MAX: usize = 40;
const LINE_CHARS_MAX: usize = 220;

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Report {
    pub failure: Option<String>,
    /// Only for a failure.
    pub timeline: Vec<String>,
    pub trace_hash: u64,
    pub simulated_s: u64,
    pub counts: BTreeMap<String, u64>,
    /// The names of the guards that the run has reached.
    pub guards: Vec<String>,
}

impl Report {
    pub fn print_and_exit(&self) -> ! {
        // Fails only if the parent has been interrupted.
        let _ = writeln!(std::io::stdout(), "{}", serde_json::to_string(self).expect("plain data"));
        std::process::exit(0)
    }
}

/// Calls `run` in `directory`, prints its report as JSON, and exits. Must be the first user of random numbers in
/// this process.
pub fn run_and_exit(
    seed: u64,
    directory: &Path,
    is_verbose: bool,
    run: impl FnOnce() -> Result<Ending, String>,
) -> ! {
    entropy::seed(seed);
    std::env::set_current_dir(directory).expect("the parent has created the directory");
    trace::start(is_verbose);
    std::panic::set_hook(Box::new(move |panic| {
        if is_verbose {
            eprintln!("{}", std::backtrace::Backtrace::force_capture());
        }
        exit_with(Some(panic.to_string()))
    }));
    let outcome = run();
    trace::count(match outcome {
        Ok(Ending::Healed) => "end: healed",
        Ok(Ending::WaitsForOperator) => "end: waits for an operator",
        Err(_) => "end: failed",
    });
    exit_with(outcome.err())
}

fn exit_with(failure: Option<String>) -> ! {
    let report = trace::with(|trace| Report {
        timeline: if failure.is_some() { timeline(trace) } else { Vec::new() },
        failure,
        trace_hash: trace.hash(),
        simulated_s: clock::now().as_secs(),
        counts: trace.counts.clone().into_iter().chain(steps::counts()).collect(),
        guards: guards::reached(),
    });
    report.print_and_exit()
}

/// The setup, the faults, and the members' last decisions and warnings.
fn timeline(trace: &trace::Trace) -> Vec<String> {
    let mut left = [MEMBER_LINES_MAX, OWN_LINES_MAX];
    let mut fits = |line: &trace::Line| {
        let left = &mut left[usize::from(line.source == SIMULATOR)];
        line.at.is_zero() || left.checked_sub(1).map(|fewer| *left = fewer).is_some()
    };
    let shown: Vec<_> =
        trace.lines.iter().rev().filter(|line| line.is_important && fits(line)).collect();
    shown
        .into_iter()
        .rev()
        .map(|line| line.to_string().chars().take(LINE_CHARS_MAX).collect())
        .collect()
}
