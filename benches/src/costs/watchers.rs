//! Measures the memory used by idle watchers.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};

use crate::compare::Processes;
use crate::costs::member::{Kind, Member};
use crate::costs::options::Options;
use crate::load::{self, Case, Keyspace, Limit, Order, WindowBoundary, Workload};
use crate::process;

/// Watchers on one stream.
const PER_STREAM: usize = 100;
/// The memory limit for 10,000 idle watchers, in MB.
const MEGABYTES_MAX_PER_10_000: f64 = 15.0;
const MEGABYTE: f64 = 1_000_000.0;

/// Opens the watchers on a separate member and reports the memory they use.
///
/// # Errors
/// When the member does not start or a watch is not created.
pub fn measure(options: &Options, directory: &Path, processes: &Processes) -> Result<String> {
    let directory = directory.join("watchers");
    std::fs::create_dir(&directory)?;
    let member = Member::start(&options.ours, &directory, Kind::Plain, processes)?;
    let resident = || -> Result<f64> {
        Ok(process::memory(&member.pid.to_string())?.resident_bytes as f64 / MEGABYTE)
    };
    // Run once with a single watcher first, so that the load's own memory is not counted.
    run(&member, 1, &mut |_| {})?;
    let before = resident()?;
    let mut with = None;
    run(&member, options.watchers, &mut |edge| {
        if edge == WindowBoundary::Start {
            with = Some(resident());
        }
    })?;
    processes.kill(member.pid);
    let took = with.context("the measurement window was not recorded")?? - before;
    let most = MEGABYTES_MAX_PER_10_000 * options.watchers as f64 / 10_000.0;
    let pass = if took <= most { "yes" } else { "**no**" };
    Ok(format!(
        "| idle watchers | MB without | MB more | at most | pass |\n|---|---|---|---|---|\n\
         | {} | {before:.1} | {took:.1} | {most:.1} | {pass} |\n",
        options.watchers
    ))
}

/// Keeps `watchers` watches open for a half-second window in which they receive no events.
fn run(member: &Member, watchers: usize, at: &mut dyn FnMut(WindowBoundary)) -> Result<()> {
    let workload = Workload {
        endpoints: vec![member.endpoint.clone()],
        case: Case::Watch { watchers, streams: watchers.div_ceil(PER_STREAM) },
        connections: watchers.div_ceil(10 * PER_STREAM),
        clients: 1,
        threads: 1,
        limit: Limit::Duration(std::time::Duration::from_millis(500)),
        warmup: std::time::Duration::ZERO,
        keyspace: Keyspace {
            prefix: String::new(),
            key_bytes: 8,
            count: 1000,
            order: Order::Random,
        },
        value_bytes: 16,
        // The first put is due after the window.
        rate: Some(1),
        credentials: member.credentials.clone(),
    };
    let report = load::run(&workload, at)?;
    ensure!(report.errors_total() == 0, "watchers: {:?}", report.error_texts);
    Ok(())
}
