//! The case `partial-faults`: a cluster of three has a fault that lasts or recurs, while etcd's Go clients go on working.

mod disks;
mod go_client;
mod host;
mod lab;
mod links;
mod noise;
mod result;
mod row;
mod trial;
mod verdict;
mod workload;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use anyhow::{Context as _, Result};

use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
use row::Row;
pub use row::selected;
use trial::Trial;
pub use verdict::{RowResult, TABLE_HEAD};

/// Runs the selected rows. A row that Quorate fails is added to the outcome's failures.
///
/// # Errors
/// When a tool is missing, or a cluster or a fault cannot be set up.
pub fn run(bench: &Bench, members: usize, outcome: &mut Outcome) -> Result<()> {
    if members != 3 || !bench.options.wants("partial-faults") {
        return Ok(());
    }
    if !rustix::process::geteuid().is_root() {
        bench.tell("skipped partial-faults: it needs root, to create namespaces and mount disks");
        return Ok(());
    }
    let go_client = go_client::build(bench.directory.path())?;
    let rows = selected(&bench.options.faults);
    for (row, result) in rows.iter().zip(run_rows(bench, &rows, &go_client)?) {
        if !result.violations.is_empty() {
            outcome
                .failures
                .push(format!("{row} failed (logs in {})", logs(bench, *row).display()));
        }
        outcome.partial_faults.push(result);
    }
    Ok(())
}

/// Runs `--fault-jobs` rows at a time, and returns the results in the order of `rows`. No row starts after an error.
fn run_rows(bench: &Bench, rows: &[Row], go_client: &Path) -> Result<Vec<RowResult>> {
    let next_index = AtomicUsize::new(0);
    let job = || {
        let mut results = Vec::new();
        loop {
            let index = next_index.fetch_add(1, Ordering::Relaxed);
            let Some(&row) = rows.get(index) else { return anyhow::Ok(results) };
            bench.say(format!("partial faults: {row}"));
            let result = run_row(bench, row, go_client)
                .inspect_err(|_| next_index.store(rows.len(), Ordering::Relaxed))
                .with_context(|| format!("{row} (logs in {})", logs(bench, row).display()))?;
            bench.tell(&result.to_string());
            results.push((index, result));
        }
    };
    thread::scope(|scope| {
        let jobs: Vec<_> = (0..bench.options.fault_jobs).map(|_| scope.spawn(job)).collect();
        let mut results = BTreeMap::new();
        for job in jobs {
            results.extend(job.join().expect("the thread does not panic")?);
        }
        Ok(results.into_values().collect())
    })
}

/// Runs all servers at the same time: the load is light, and other work on the machine then affects them alike.
fn run_row(bench: &Bench, row: Row, go_client: &Path) -> Result<RowResult> {
    thread::scope(|scope| {
        let mut trials = Vec::new();
        for server in &bench.servers {
            let logs = logs(bench, row).join(server.kind.label().replace(' ', "-"));
            let trial = Trial { bench, server, row, go_client, logs };
            trials.push((server.kind, scope.spawn(move || trial.run())));
        }
        let mut results = BTreeMap::new();
        for (kind, trial) in trials {
            let result = trial.join().expect("the thread does not panic");
            results.insert(kind, result.context(kind.label())?);
        }
        Ok(RowResult::new(row, row.fault.length(bench.options.fault_seconds), results))
    })
}

fn logs(bench: &Bench, row: Row) -> PathBuf {
    bench.options.work_dir.join("partial-faults").join(row.to_string())
}
