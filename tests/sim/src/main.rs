//! The deterministic simulator: whole clusters of real members under random faults, in simulated time.
//! docs/design/simulator.md explains how to use it and what it does not cover.
//!
//! | Layer | Holds |
//! |---|---|
//! | `entropy`, `huge_pages`, `machine`, `guards`, `trace`, `events` | seeded randomness; time, network, disks, threads and processes; the timeline |
//! | `split`, `contents`, `lineage` | the writes that an operator has given up; a copy of the replicated state; the state with which each cluster began |
//! | `setup`, `space`, `backup_store`, `pod`, `server`, `cluster` | members, and what starts them |
//! | `state`, `health`, `excuse`, `damage`, `operator`, `faults`, `availability`, `intact_disks`, `late_leases`, `progress`, `restrictions`, `clients`, `service`, `rules` | what is done to a cluster, and what must hold |
//! | `simulation`, `log_workload`, `history_workload`, `random_run`, `space_run`, `scenarios` | one run |
//! | `report`, `spin`, `batch`, `script_batch` | one process for each run |

mod availability;
mod backup_store;
mod batch;
mod clients;
mod cluster;
mod contents;
mod damage;
mod entropy;
mod events;
mod excuse;
mod faults;
mod guards;
mod health;
mod history_workload;
mod huge_pages;
mod intact_disks;
mod late_leases;
mod lineage;
mod log_workload;
mod machine;
mod operator;
mod pod;
mod progress;
mod random_run;
mod report;
mod restrictions;
mod rules;
mod scenarios;
mod script_batch;
mod server;
mod service;
mod setup;
mod simulation;
mod space;
mod space_run;
mod spin;
mod split;
mod state;
mod trace;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Parser;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Run clusters under random faults in simulated time. One seed always gives the same run.
#[derive(Parser)]
#[command(name = "cargo xtask sim", bin_name = "cargo xtask sim")]
struct Options {
    /// Run this seed alone and print its trace hash; with --seeds or --minutes, the lowest seed.
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Run this many consecutive seeds [default: 200].
    #[arg(long, value_name = "N")]
    seeds: Option<u64>,
    /// Run consecutive seeds for this long.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    minutes: Option<u64>,
    /// Run a scripted scenario; the seed chooses only its timing.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["seeds", "minutes"], value_parser = clap::builder::PossibleValuesParser::new(scenarios::names()))]
    scenario: Option<String>,
    /// Run every scripted scenario.
    #[arg(long, conflicts_with_all = ["seed", "seeds", "minutes", "scenario", "harsh", "history", "verbose"])]
    all_scenarios: bool,
    /// Print the names of the scenarios.
    #[arg(long, exclusive = true)]
    list: bool,
    /// Stop after this many failures.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    failures: u32,
    /// Make the rare runs the rule: lost quorums, forks, recoveries and restores.
    #[arg(long, conflicts_with = "scenario")]
    harsh: bool,
    /// Run only the workload of the history files, without a cluster.
    #[arg(long, conflicts_with_all = ["scenario", "harsh"])]
    history: bool,
    /// Seeds that run at once [default: one for each core].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Print every fault and log line of a single run.
    #[arg(long, conflicts_with_all = ["seeds", "minutes"])]
    verbose: bool,
    /// Makes the run spin at once, to test that it is ended.
    #[arg(long, hide = true)]
    spin: bool,
    /// Marks the child process of one run.
    #[arg(long, hide = true)]
    run_in: Option<PathBuf>,
}

const SEEDS_DEFAULT: u64 = 200;

impl Options {
    /// The flag that selects another kind of random run than the default.
    fn kind(&self) -> Option<&'static str> {
        self.harsh.then_some("--harsh").or(self.history.then_some("--history"))
    }
}

fn main() -> Result<ExitCode> {
    let options = Options::parse();
    let seed = options.seed.unwrap_or_default();
    if let Some(directory) = &options.run_in {
        huge_pages::enable();
        if options.spin {
            spin::watch(spin::PERIOD / 100);
            spin::loop_forever();
        }
        spin::watch(spin::PERIOD);
        report::run_and_exit(seed, directory, options.verbose, || match &options.scenario {
            Some(name) => scenarios::run(name),
            None if options.history => history_workload::run().map(|()| simulation::Ending::Healed),
            None if space_run::is_chosen(seed) && !options.harsh => space_run::run(),
            None => random_run::run(options.harsh),
        });
    }
    if options.list {
        scenarios::names().for_each(|name| println!("{name}"));
        return Ok(ExitCode::SUCCESS);
    }
    if options.all_scenarios {
        let jobs = options.jobs.map_or_else(host::processors, usize::from);
        return Ok(if script_batch::run_all(jobs)? {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        });
    }
    let is_single = options.seed.is_some() || options.scenario.is_some() || options.verbose;
    let has_passed = match (options.seeds, options.minutes) {
        (None, None) if is_single => run_one(seed, &options)?,
        (seeds, minutes) => {
            let count = seeds.unwrap_or(if minutes.is_some() { u64::MAX } else { SEEDS_DEFAULT });
            let (began, limit) =
                (Instant::now(), minutes.map(|minutes| Duration::from_secs(60 * minutes)));
            let jobs = options.jobs.map_or_else(host::processors, usize::from);
            // The low seeds run most often, so a batch is likelier to fail at its high end, and begins there.
            let range = seed..seed.saturating_add(count);
            let order: Box<dyn Iterator<Item = u64> + Send> =
                if limit.is_some() { Box::new(range) } else { Box::new(range.rev()) };
            let summary =
                batch::run_seeds(order, jobs, limit, options.failures as usize, options.kind())?;
            summary.print(began.elapsed());
            // The guards are chosen for the default runs.
            let has_reached_guards = options.kind().is_some() || summary.check_guards();
            summary.failures.is_empty() && has_reached_guards
        }
    };
    Ok(if has_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn run_one(seed: u64, options: &Options) -> Result<bool> {
    let mut args = batch::arguments(seed, options.kind());
    args.extend(options.scenario.iter().map(|name| format!("--scenario={name}")));
    let replay = args.join(" ");
    args.extend(options.verbose.then(|| "--verbose".to_owned()));
    args.extend(options.spin.then(|| "--spin".to_owned()));
    let report = batch::run_child(&args)?;
    if options.seed.is_none() && script_batch::needs_next_seed(seed, &report) {
        return run_one(seed + 1, options);
    }
    batch::print_failure(&format!("seed {seed}"), &replay, &report);
    println!("{} simulated seconds, trace hash {:016x}", report.simulated_s, report.trace_hash);
    Ok(report.failure.is_none())
}
