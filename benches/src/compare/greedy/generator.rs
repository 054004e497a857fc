//! Runs the greedy client at low priority, so that its own CPU time delays the servers as little as possible.

use std::thread;

use anyhow::{Context as _, Result, bail};
use tokio::sync::oneshot;

use crate::load::{self, Report, Workload};

const NICE: i32 = 19;

/// A running load. Dropping it stops the load.
pub struct Generator {
    stop: oneshot::Sender<()>,
    report: oneshot::Receiver<Result<Report>>,
}

impl Generator {
    /// Starts the load, and returns after its warm-up.
    ///
    /// # Errors
    /// When the clients cannot be set up.
    pub async fn start(workload: Workload) -> Result<Self> {
        let (started_sender, started) = oneshot::channel();
        let (stop, stopped) = oneshot::channel::<()>();
        let (report_sender, report) = oneshot::channel();
        thread::Builder::new().name("greedy".to_owned()).spawn(move || {
            // A send fails only after the trial has been aborted.
            let outcome = run_at_low_priority(&workload, || {
                let _ = started_sender.send(());
                let _ = stopped.blocking_recv();
                Ok(())
            });
            let _ = report_sender.send(outcome);
        })?;
        let generator = Self { stop, report };
        if started.await.is_err() {
            generator.finish().await?;
            bail!("the greedy client did not start");
        }
        Ok(generator)
    }

    /// Stops the load, and returns its figures since the warm-up.
    ///
    /// # Errors
    /// As [`load::run`].
    pub async fn finish(self) -> Result<Report> {
        drop(self.stop);
        self.report.await?.context("the greedy client failed")
    }
}

fn run_at_low_priority(workload: &Workload, window: impl FnOnce() -> Result<()>) -> Result<Report> {
    // On Linux, this affects only the calling thread and the threads that it starts later.
    rustix::process::setpriority_process(None, NICE).context("cannot lower the priority")?;
    Ok(load::run_during(workload, window)?.0)
}
