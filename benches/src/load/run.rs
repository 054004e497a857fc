//! Coordinates the workers through a run.

use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};

use crate::load::pacer::Pacer;
use crate::load::report::Report;
use crate::load::shared::{Phase, Shared};
use crate::load::tally::Tally;
use crate::load::worker::{self, Share};
use crate::load::workload::{Limit, Workload};
use crate::process;

/// The run fails unless all clients and watchers are set up within this time.
const SETUP_MAX: Duration = Duration::from_secs(30);

/// A run that counts operations ends after this time in any case.
const COUNTED_MAX: Duration = Duration::from_secs(1800);

/// Workers exit by themselves within 5 s ([`worker::FINISH_MAX`]); this timeout is a backstop.
const END_MAX: Duration = Duration::from_secs(15);

/// The boundaries of the measurement window, at which the caller can sample the servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowBoundary {
    /// The clients are set up, and the warm-up is about to begin.
    Ready,
    /// Counting begins.
    Start,
    /// Counting has ended.
    End,
}

/// Runs the load and blocks until it finishes. `edge` is called on this thread.
///
/// # Errors
/// When the workload is invalid or clients cannot be set up. Failed operations are not an error here: they are counted
/// in the report.
pub fn run(workload: &Workload, edge: &mut dyn FnMut(WindowBoundary)) -> Result<Report> {
    start(workload, edge, None)
}

/// Runs a timed load for as long as `work` takes, instead of for the workload's own duration. `work` runs on this
/// thread.
///
/// # Errors
/// As [`run`], and those of `work`.
pub fn run_during<T>(workload: &Workload, work: impl FnOnce() -> Result<T>) -> Result<(Report, T)> {
    let (mut work, mut outcome) = (Some(work), None);
    let mut window = || outcome = work.take().map(|work| work());
    let report = start(workload, &mut |_| {}, Some(&mut window))?;
    Ok((report, outcome.context("the window did not open")??))
}

/// The window lasts as long as `window` runs, or else as the workload's limit says.
fn start(
    workload: &Workload,
    edge: &mut dyn FnMut(WindowBoundary),
    window: Option<&mut dyn FnMut()>,
) -> Result<Report> {
    workload.check()?;
    let budget = match workload.limit {
        Limit::Operations(operations) => {
            i64::try_from(operations).context("too many operations")?
        }
        Limit::Duration(_) => i64::MAX,
    };
    let shared = Arc::new(Shared::new(budget));
    let outcome = lead(workload, &shared, edge, window);
    shared.enter(Phase::Done); // also after an error, so that all workers exit
    outcome
}

fn lead(
    workload: &Workload,
    shared: &Arc<Shared>,
    edge: &mut dyn FnMut(WindowBoundary),
    window: Option<&mut dyn FnMut()>,
) -> Result<Report> {
    let shares = Share::divide(workload);
    let (expected, workers) = (shares.iter().map(Share::tasks).sum(), shares.len());
    let callers = shares.iter().filter(|share| share.clients > 0).count();
    let (pacer, mut paces) = match workload.rate.map(|rate| Pacer::new(rate, callers)) {
        Some((pacer, paces)) => (Some(pacer), paces),
        None => (None, Vec::new()),
    };
    let (sender, tallies) = mpsc::channel();
    for share in shares {
        let pace = if share.clients > 0 { paces.pop() } else { None };
        let (workload, shared, sender) = (workload.clone(), Arc::clone(shared), sender.clone());
        thread::Builder::new().name(format!("load-{}", share.index)).spawn(move || {
            // Fails only if the coordinating thread has stopped waiting.
            let _ = sender.send(worker::run(workload, shared, share, pace));
        })?;
    }
    drop(sender);
    wait_until_ready(shared, expected)?;
    edge(WindowBoundary::Ready);

    let pacer = pacer.map(|pacer| {
        let shared = Arc::clone(shared);
        thread::spawn(move || pacer.run(&shared))
    });
    if let Limit::Duration(_) = workload.limit {
        shared.enter(Phase::Warmup);
        thread::sleep(workload.warmup);
    }
    edge(WindowBoundary::Start);
    let generator = process::usage("self")?;
    let start = Instant::now();
    shared.enter(Phase::Measure);
    let mut total = Tally::default();
    let early = match window {
        Some(window) => {
            window();
            0
        }
        None => wait_for_end(workload.limit, &tallies, workers, &mut total)?,
    };
    shared.enter(Phase::Done);
    let window = start.elapsed();
    let generator = process::usage("self")? - generator;
    edge(WindowBoundary::End);

    for _ in early..workers {
        total.merge(tallies.recv_timeout(END_MAX).context("a worker did not finish in time")?);
    }
    if let Some(refused) = pacer.and_then(|pacer| pacer.join().ok()) {
        total.count("NOT_OFFERED(queue full)".to_owned(), refused);
    }
    Ok(Report::new(total, window, generator.cpu))
}

fn wait_until_ready(shared: &Shared, expected: usize) -> Result<()> {
    let deadline = Instant::now() + SETUP_MAX;
    while shared.ready() < expected {
        if let Some(failure) = shared.failure() {
            bail!("set-up failed: {failure}");
        }
        if Instant::now() > deadline {
            bail!("only {} of {expected} clients were ready in {SETUP_MAX:?}", shared.ready());
        }
        thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

/// Waits for the end of the window; returns how many workers have ended and were merged.
fn wait_for_end(
    limit: Limit,
    tallies: &Receiver<Tally>,
    workers: usize,
    total: &mut Tally,
) -> Result<usize> {
    let length = match limit {
        Limit::Duration(length) => length,
        Limit::Operations(_) => COUNTED_MAX,
    };
    let deadline = Instant::now() + length;
    for ended in 0..workers {
        match tallies.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok(tally) => total.merge(tally),
            Err(RecvTimeoutError::Timeout) => return Ok(ended),
            Err(RecvTimeoutError::Disconnected) => {
                bail!("a worker exited without reporting its results")
            }
        }
    }
    Ok(workers)
}
