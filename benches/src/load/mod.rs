//! The load generator: runs one kind of load against any etcd endpoints and reports throughput and latency.
//!
//! Each thread (`worker`) owns a single-threaded runtime with a share of the connections and clients; a client is a
//! task that sends requests one at a time. `run` coordinates the workers through setup, warm-up and the measured
//! window, and merges their counts.

mod cases;
mod keys;
pub(crate) mod objects;
mod options;
mod pacer;
mod report;
pub(crate) mod requests;
mod run;
mod shared;
mod tally;
pub(crate) mod values;
mod worker;
mod workload;

use std::io::Write as _;

use clap::Parser as _;

pub use keys::{Keyspace, Order};
pub use report::Report;
pub use run::{WindowBoundary, run, run_during};
pub(crate) use tally::Tally;
pub use values::Content;
pub use workload::{Case, Limit, Workload};

/// The `load` program.
///
/// # Errors
/// When the options do not fit together, no client could be set up, or operations failed.
pub fn main() -> anyhow::Result<()> {
    let options = options::Options::parse();
    let workload = options.workload()?;
    let report = options::with_progress(&workload, |edge| run(&workload, edge))?;
    let text =
        if options.json() { serde_json::to_string(&report)? + "\n" } else { report.to_string() };
    std::io::stdout().write_all(text.as_bytes())?;
    anyhow::ensure!(report.operations > 0, "no operation succeeded");
    Ok(())
}
