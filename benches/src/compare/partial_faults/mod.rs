//! The case `partial-faults`: one member of three has a lasting fault while etcd's Go client goes on writing.

mod disks;
mod host;
mod lab;
mod links;
mod result;
mod row;
mod trial;
mod writer;

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;

use anyhow::{Context as _, Result};

use crate::compare::options::Bench;
use crate::compare::outcome::Outcome;
pub use result::{RowResult, TABLE_HEAD};
use row::Row;
pub use row::selected;
use trial::Trial;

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
    let writer = writer::build(bench.directory.path())?;
    for row in selected(&bench.options.faults) {
        bench.say(format!("partial faults: {row}"));
        let logs = bench.options.work_dir.join("partial-faults").join(row.to_string());
        let result = run_row(bench, row, &writer, &logs)
            .with_context(|| format!("{row} (logs in {})", logs.display()))?;
        bench.tell(&result.to_string());
        if !result.violations.is_empty() {
            outcome.failures.push(format!("{row} failed (logs in {})", logs.display()));
        }
        outcome.partial_faults.push(result);
    }
    Ok(())
}

/// Runs all servers at the same time: the load is light, and other work on the machine then affects them alike.
fn run_row(bench: &Bench, row: Row, writer: &Path, logs: &Path) -> Result<RowResult> {
    thread::scope(|scope| {
        let mut trials = Vec::new();
        for server in &bench.servers {
            let logs = logs.join(server.kind.label().replace(' ', "-"));
            let trial = Trial { bench, server, row, writer, logs };
            trials.push((server.kind, scope.spawn(move || trial.run())));
        }
        let mut results = BTreeMap::new();
        for (kind, trial) in trials {
            let result = trial.join().expect("the thread does not panic");
            results.insert(kind, result.context(kind.label())?);
        }
        Ok(RowResult::new(row, results))
    })
}
