//! Runs many seeds, each in a child process, and sums up their reports.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use parking_lot::Mutex;

use crate::faults::schedule::{KINDS, STEPS};
use crate::guards::Guard;
use crate::machine::steps::REACHED;
use crate::report::Report;
use crate::{guards, rules};

/// A run that takes longer in real time is deadlocked. One that spins ends itself sooner.
/// An unoptimised run takes up to two minutes of CPU time, and shares its core with other tests.
const RUN_TIME_MAX: Duration = Duration::from_secs(if cfg!(debug_assertions) { 900 } else { 300 });

const PROGRESS_EVERY: Duration = Duration::from_secs(30);

/// Failures beyond this number are listed without their timeline.
const TIMELINES_MAX: usize = 3;

/// Memory-backed on Linux. On a disk the members' fsyncs would take most of the time.
const MEMORY_DIRECTORY: &str = "/dev/shm";

/// What should be reached besides the faults, so that the summary can name what was not.
const STARTUP_ACTIONS: &str = "Resume Bootstrap Propose Begin Recreate Retire Supersede AwaitRecoveredCluster Foreign \
    UsedToken Unrecoverable JoinRequest Archive StayOut Wait Refuse";
const MEMBERSHIP_STEPS: &str =
    "settling removing adding promoting moving rolling-back giving-up closing";
const CLIENT_OPERATIONS: [&str; 24] = [
    "put",
    "transaction",
    "linearizable read",
    "serializable read",
    "compaction",
    "watch event",
    "lease renewal",
    "lease revocation",
    "batch of lease renewals",
    "renewal of an ended lease",
    "resumed watcher",
    "watch fragment",
    "observed leader",
    "page of a list",
    "token accepted",
    "token refused after authentication was off",
    "v2 expiry",
    "v2 user denied",
    "limit set",
    "limit changed",
    "limit removed",
    "put refused by a prefix limit",
    "put refused by a rate limit",
    "final check of the limits",
];

#[derive(Default)]
pub struct Summary {
    pub runs: u64,
    pub failures: Vec<u64>,
    simulated_s: u64,
    counts: BTreeMap<String, u64>,
    /// How many runs have reached each guard.
    guards: BTreeMap<String, u64>,
}

/// The arguments that select a random run. `kind` is the flag of any but the default kind.
pub fn arguments(seed: u64, kind: Option<&str>) -> Vec<String> {
    [format!("--seed={seed}")].into_iter().chain(kind.map(str::to_owned)).collect()
}

/// Runs this program with the hidden command `run` and these arguments.
pub fn run_child(args: &[String]) -> Result<Report> {
    let parent = Some(Path::new(MEMORY_DIRECTORY)).filter(|path| path.is_dir());
    let parent = parent.map_or_else(std::env::temp_dir, Path::to_owned);
    let directory = tempfile::Builder::new().prefix("quorate-sim-").tempdir_in(parent)?;
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("--run-in").arg(directory.path()).args(args).env_clear();
    // A run is short, and returning memory to the system only to fault it in again costs about 5% of it.
    command.env("MIMALLOC_PURGE_DELAY", "-1");
    // SQLite uses the allocator of the C library. Its heap then keeps 64 MiB in reserve, and uses huge pages.
    command.env("GLIBC_TUNABLES", "glibc.malloc.top_pad=67108864:glibc.malloc.hugetlb=1");
    let mut child = command.stdout(Stdio::piped()).spawn().context("cannot start a run")?;
    let (mut stdout, (sender, output)) = (child.stdout.take().expect("piped"), mpsc::channel());
    std::thread::spawn(move || {
        let mut text = String::new();
        sender.send(stdout.read_to_string(&mut text).map(|_| text))
    });
    let output = output.recv_timeout(RUN_TIME_MAX);
    if output.is_err() {
        child.kill()?;
    }
    let status = child.wait()?;
    let failed = |failure| Report { failure: Some(failure), ..Report::default() };
    Ok(match output {
        Ok(text) => serde_json::from_str(&text?)
            .unwrap_or_else(|_| failed(format!("the run crashed: {status}"))),
        Err(_) => failed(format!("the run has not ended after {RUN_TIME_MAX:?} of real time")),
    })
}

/// Runs `seeds` on `jobs` threads until they end, `limit` has passed or `failures_max` runs have failed.
pub fn run_seeds(
    seeds: impl Iterator<Item = u64> + Send,
    jobs: usize,
    limit: Option<Duration>,
    failures_max: usize,
    kind: Option<&str>,
) -> Result<Summary> {
    let began = Instant::now();
    let state = Mutex::new((seeds, Summary::default(), began));
    let next = || {
        let (seeds, summary, _) = &mut *state.lock();
        let is_over = summary.failures.len() >= failures_max
            || limit.is_some_and(|limit| began.elapsed() >= limit);
        seeds.next().filter(|_| !is_over)
    };
    let work = || -> Result<()> {
        while let Some(seed) = next() {
            let args = arguments(seed, kind);
            let report = run_child(&args)?;
            let (_, summary, shown_at) = &mut *state.lock();
            summary.add(seed, &args.join(" "), report);
            if shown_at.elapsed() >= PROGRESS_EVERY {
                *shown_at = Instant::now();
                eprintln!("{} seeds, {} failed", summary.runs, summary.failures.len());
            }
        }
        Ok(())
    };
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        workers.into_iter().try_for_each(|worker| worker.join().expect("a worker does not panic"))
    })?;
    Ok(state.into_inner().1)
}

/// Prints a failure with its timeline and the arguments that replay it.
pub fn print_failure(name: &str, replay: &str, report: &Report) {
    let Some(failure) = &report.failure else { return };
    println!("{name} failed: {failure}");
    report.timeline.iter().for_each(|line| println!("{line}"));
    println!("replay it with: cargo xtask sim {replay} --verbose\n");
}

impl Summary {
    fn add(&mut self, seed: u64, replay: &str, mut report: Report) {
        self.runs += 1;
        self.simulated_s += report.simulated_s;
        if report.failure.is_some() {
            self.failures.push(seed);
            if self.failures.len() > TIMELINES_MAX {
                report.timeline.clear();
            }
            print_failure(&format!("seed {seed}"), replay, &report);
        }
        report.guards.into_iter().for_each(|name| *self.guards.entry(name).or_default() += 1);
        report
            .counts
            .into_iter()
            .for_each(|(what, count)| *self.counts.entry(what).or_default() += count);
    }

    /// Names each guard that no run has reached, and returns whether there is none. A small batch always passes.
    pub fn check_guards(&self) -> bool {
        if self.runs < guards::RUNS_MIN {
            return true;
        }
        let is_missed = |guard: &&Guard| !self.guards.contains_key(guard.name);
        let missed: Vec<&Guard> = guards::ALL.iter().filter(is_missed).collect();
        for Guard { name, text } in &missed {
            println!(
                "no seed has reached the guard {name:?}: no message contains {text:?}; restore the refusal or \
                 the runs that lead to it, or update its text in tests/sim/src/guards.rs"
            );
        }
        missed.is_empty()
    }

    pub fn print(&self, took: Duration) {
        self.counts.iter().for_each(|(what, count)| println!("{count:>10}  {what}"));
        for Guard { name, .. } in guards::ALL {
            let runs = self.guards.get(*name).copied().unwrap_or_default();
            println!("{runs:>10}  runs with the guard: {name}");
        }
        let faults = KINDS.iter().map(|(name, ..)| (*name, "fault"));
        let expected = faults
            .chain(STEPS.iter().map(|(name, _)| (*name, REACHED)))
            .chain(STARTUP_ACTIONS.split_whitespace().map(|name| (name, "startup")))
            .chain(MEMBERSHIP_STEPS.split_whitespace().map(|name| (name, "step")))
            .chain(CLIENT_OPERATIONS.map(|name| (name, "client")))
            .chain(rules::NAMES.iter().map(|name| (*name, "rule")));
        let is_reached = |name: &str, group: &str| {
            self.counts
                .keys()
                .any(|what| what.starts_with(group) && what.ends_with(&format!(" {name}")))
        };
        let missed: Vec<String> = expected
            .filter(|(name, group)| !is_reached(name, group))
            .map(|(name, group)| format!("{group} {name}"))
            .collect();
        if !missed.is_empty() {
            println!("never reached: {}", missed.join(", "));
        }
        let (runs, minutes) = (self.runs, self.simulated_s / 60);
        let excused = self.counts.get(crate::damage::EXCUSED_RUN).copied().unwrap_or_default();
        let share = 100.0 * excused as f64 / runs.max(1) as f64;
        println!(
            "{share:.1}% of the runs excuse a lost write, a fork or a cluster that has not healed"
        );
        let rate = runs as f64 * 60.0 / took.as_secs_f64();
        println!(
            "{runs} seeds and {minutes} simulated minutes in {took:.0?} ({rate:.0} seeds a minute); {} failed",
            self.failures.len()
        );
    }
}
