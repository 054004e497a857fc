//! `backup run`: the schedule.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use tokio::time::{MissedTickBehavior, interval};

use super::error::{Error, note};
use super::flags::To;
use super::runner::{Policy, Runner};
use super::spool::replace;
use crate::cli::duration;
use crate::context::Context;
use crate::failure::Failure;
use crate::signals::Interrupt;
use crate::target::Target;

/// How often to check whether a full backup is due, when incremental backups are off.
const FULL_CHECK_EVERY: Duration = Duration::from_secs(60);
/// Minimum checks per `--full-every` period. A backup's time is later than the check that started it, so with one check
/// per period every second backup would be skipped.
const FULL_CHECKS_MIN: u32 = 10;

/// The flags of `backup run`.
#[derive(Args, Debug)]
pub struct Run {
    #[command(flatten)]
    store: To,
    /// Time between incremental backups; 0 takes only full backups
    #[arg(long, value_name = "duration", default_value = "1m", value_parser = duration)]
    incremental_every: Duration,
    #[command(flatten)]
    policy: Policy,
    /// Write metrics to this file, for the textfile collector of Prometheus's node exporter
    #[arg(long, value_name = "path")]
    metrics_file: Option<PathBuf>,
}

impl Run {
    /// Takes backups until a signal arrives. Invalid flags fail immediately; an unavailable cluster or store is
    /// retried.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let target = context.target().await?;
        if self.policy.full_every < Duration::from_millis(1) {
            return Err(Failure::Arguments("--full-every must be at least 1ms".to_owned()));
        } else if self.policy.only_leader && target.endpoints.len() != 1 {
            let text =
                "--only-leader requires exactly one endpoint, the local member (see --endpoints)";
            return Err(Failure::Arguments(text.to_owned()));
        }
        let has_increments = self.increments().is_some();
        let mut runner = Runner::new(self.store.open()?, &self.policy, has_increments)?;
        let mut interrupt = Interrupt::new()?;
        tokio::select! {
            () = self.rounds(&mut runner, &target) => {}
            () = interrupt.received() => {}
        }
        Ok(())
    }

    /// The time between incremental backups, if any fit between two full ones.
    fn increments(&self) -> Option<Duration> {
        Some(self.incremental_every).filter(|it| !it.is_zero() && *it < self.policy.full_every)
    }

    async fn rounds(&self, runner: &mut Runner<'_>, target: &Target) {
        let check_every = FULL_CHECK_EVERY.min(self.policy.full_every / FULL_CHECKS_MIN);
        let mut ticks = interval(self.increments().unwrap_or(check_every));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut said = None;
        loop {
            ticks.tick().await;
            let round = runner.round(target).await.map_err(|error| format!("backup: {error}"));
            let written = self.write_metrics(runner).await.map_err(|error| error.to_string());
            let problem = round.and(written).err();
            if problem != said {
                note(
                    problem.as_ref().map_or("backups are succeeding again".to_owned(), |problem| {
                        format!("warning: {problem}; retrying")
                    }),
                );
            }
            said = problem;
        }
    }

    async fn write_metrics(&self, runner: &Runner<'_>) -> Result<(), Error> {
        let Some(path) = &self.metrics_file else { return Ok(()) };
        let lines = runner.gauges().await?.map(|(name, value)| {
            format!("# TYPE quorate_backup_{name} gauge\nquorate_backup_{name} {value}\n")
        });
        replace(path, lines.concat().as_bytes())
            .map_err(|error| Error::Other(format!("--metrics-file {}: {error}", path.display())))
    }
}
