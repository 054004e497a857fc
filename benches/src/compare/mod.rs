//! Runs several servers in turns on this machine and prints how they compare.
//!
//! By default only the server under test runs: the others are stopped (SIGSTOP) or not started, because an
//! idle cluster of three still takes a percent or two of two cores. `benches/README.md` is the
//! handbook.

mod audit;
mod bars;
mod busy_cores;
mod cases;
mod client;
mod cluster;
mod container;
mod database_file;
mod device;
mod disk_alone;
mod distance;
mod during_snapshot;
mod failover;
mod fetch;
mod figure;
mod footprint;
mod greedy;
mod large;
mod large_member;
mod machine;
mod member;
mod million;
mod operations;
mod options;
mod outcome;
mod page;
mod pages;
mod partial_faults;
mod processes;
mod replica;
mod restart;
mod rounds;
mod run;
mod security;
mod server;
mod shedding;
mod signals;
mod slow_disk;
mod soak;
mod table;
mod turn;

use std::io::Write as _;

use anyhow::{Context as _, Result, ensure};
use clap::Parser as _;

use options::Options;

/// The `compare` program.
///
/// # Errors
/// When a server cannot be found or started, does not become healthy, or figures cannot be written.
/// Also, after the results are printed, when Quorate has failed a check of `partial-faults` or `soak`, or has not
/// finished a row of `greedy`, or has failed one of `presets`.
pub fn main() -> Result<()> {
    let options = Options::parse();
    options.check()?;
    if options.write_docs {
        return page::run(&options);
    }
    let bench = run::prepare(&options)?;
    let outcome = run::measure(&bench)?;
    bench.progress.finish_and_clear();
    if let Some(path) = &options.json {
        let json = serde_json::to_vec_pretty(&outcome)?;
        std::fs::write(path, json).with_context(|| format!("cannot write {}", path.display()))?;
    }
    std::io::stdout().write_all(table::markdown(&outcome).as_bytes())?;
    let has_results = !outcome.figures.is_empty() || !outcome.partial_faults.is_empty();
    ensure!(has_results, "no case was run: see --cases in --help");
    ensure!(outcome.failures.is_empty(), "{}", outcome.failures.join("; "));
    Ok(())
}
