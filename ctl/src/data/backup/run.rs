//! `backup run`: the schedule.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use backup::stores::{Error, Policy, Runner, Schedule, note, replace};
use clap::{Args, Parser};
use tokio::time::{Instant, sleep, timeout};

use super::flags::To;
use crate::flags::{Global, Line, explained};
use crate::model::failure::Failure;
use crate::process::Interrupt;
use crate::session::context::Context;
use crate::session::target::Target;

/// How often to check whether a full backup is due, when incremental backups are off. Also the longest pause after a
/// failure.
const FULL_CHECK_EVERY: Duration = Duration::from_secs(60);
/// The pause after the first failure, as while a member starts. It doubles with each further one.
const FAILURE_PAUSE_MIN: Duration = Duration::from_secs(2);
/// Minimum checks per `--full-every` period. A backup's time is later than the check that started it, so with one check
/// per period every second backup would be skipped.
const FULL_CHECKS_MIN: u32 = 10;
/// Short, so that backups reach the spool within 30 s even if the store hangs. Every round tries the store again.
/// The parts of a large upload are retried for longer.
const RETRY_FOR: Duration = Duration::from_secs(3);
/// How often free disk space is checked between backups.
const SPACE_CHECK_EVERY: Duration = Duration::from_secs(5);

/// The flags of `backup run`.
#[derive(Args, Debug)]
pub struct Run {
    #[command(flatten)]
    store: To,
    /// Time between incremental backups, or a cron expression in UTC; 0 takes only full backups
    #[arg(long, value_name = "duration", default_value = "1m", value_parser = Schedule::parse)]
    incremental_every: Schedule,
    #[command(flatten)]
    policy: PolicyFlags,
    /// Write metrics to this file, for the textfile collector of Prometheus's node exporter
    #[arg(long, value_name = "path")]
    metrics_file: Option<PathBuf>,
    /// Exit when stdin is closed, so that this process never outlives the member that has started it
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

/// The schedule and retention flags.
#[derive(Args, Debug)]
struct PolicyFlags {
    /// Time between full backups, or a cron expression in UTC
    #[arg(long, value_name = "duration", default_value = "24h", value_parser = Schedule::parse)]
    full_every: Schedule,
    /// Number of full backups to keep, with their incremental backups; 0 keeps all
    #[arg(long, value_name = "number", default_value_t = 7)]
    keep: usize,
    /// Directory that holds backups while the backup store is unavailable; each process needs its own
    #[arg(long, value_name = "path")]
    spool_dir: PathBuf,
    /// Maximum total size of the backups in --spool-dir
    #[arg(long, value_name = "bytes", value_parser = size::of_flag, default_value_t = 4 << 30)]
    spool_max_bytes: u64,
    /// Take backups only while the single endpoint is the leader, or while a directory lacks the leader's backups, so that this command can run on every member
    #[arg(long)]
    only_leader: bool,
}

/// Everything that may follow `backup run`.
#[derive(Parser)]
struct RunLine {
    #[command(flatten)]
    global: Global,
    #[command(flatten)]
    run: Run,
}

/// Checks the flags that follow `backup run --to STORE --spool-dir DIR` on another host. Key files are not read.
pub fn check_run_flags(flags: &[String]) -> Result<(), Failure> {
    let required = ["--to=store", "--spool-dir=spool"].map(OsString::from);
    let words = required.into_iter().chain(flags.iter().map(OsString::from)).collect();
    let line = RunLine::read(words).map_err(|error| Failure::Arguments(explained(&error)))?;
    line.run.check(&line.global.endpoints)?;
    Ok(line.run.store.check_inline_keys()?)
}

impl Run {
    /// Takes backups until a signal arrives. Invalid flags fail immediately; an unavailable cluster or store is
    /// retried.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let target = context.target().await?;
        self.check(&target.endpoints)?;
        let PolicyFlags { keep, spool_max_bytes, only_leader, .. } = self.policy;
        let policy = Policy {
            full: self.policy.full_every.clone(),
            incremental: self.increments().cloned(),
            keep,
            spool_dir: self.policy.spool_dir.clone(),
            spool_max_bytes,
            only_leader,
            encoding: self.store.encoding()?,
        };
        if self.until_stdin_closes {
            // A backup is either complete or absent, however this process ends.
            std::thread::spawn(|| {
                let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
                std::process::exit(0)
            });
        }
        let mut runner = Runner::new(self.store.open_retrying_for(RETRY_FOR)?, &policy)?;
        let mut interrupt = Interrupt::new()?;
        tokio::select! {
            () = self.rounds(&mut runner, &target) => {}
            () = interrupt.received() => {}
        }
        Ok(())
    }

    fn check(&self, endpoints: &[String]) -> Result<(), Failure> {
        if self.policy.full_every.period() < Duration::from_millis(1) {
            return Err(Failure::Arguments("--full-every must be at least 1ms".to_owned()));
        }
        if self.policy.only_leader && endpoints.len() != 1 {
            let text =
                "--only-leader requires exactly one endpoint, the local member (see --endpoints)";
            return Err(Failure::Arguments(text.to_owned()));
        }
        Ok(())
    }

    /// The schedule of incremental backups, if any fit between two full ones.
    fn increments(&self) -> Option<&Schedule> {
        let fits = |period: Duration| !period.is_zero() && period < self.policy.full_every.period();
        Some(&self.incremental_every).filter(|schedule| fits(schedule.period()))
    }

    /// The time from a round that begins now to the next.
    fn pause(&self) -> Duration {
        let full = &self.policy.full_every;
        let pause = match self.increments() {
            Some(increments) => increments.pause(),
            None => FULL_CHECK_EVERY.min(full.period() / FULL_CHECKS_MIN),
        };
        pause.min(full.pause())
    }

    async fn rounds(&self, runner: &mut Runner<'_>, target: &Target) {
        let (mut said, mut failure_pause) = (None, FAILURE_PAUSE_MIN);
        loop {
            let (began, mut pause) = (Instant::now(), self.pause());
            let connect = async { Ok::<_, Failure>(target.open().await?.into()) };
            let round = runner.round(connect).await.map_err(|error| format!("backup: {error}"));
            let written = self.write_metrics(runner).await.map_err(|error| error.to_string());
            let problem = round.and(written).err();
            if problem != said {
                note(
                    problem.as_ref().map_or("backups are succeeding again".to_owned(), |problem| {
                        format!("warning: {problem}; retrying")
                    }),
                );
            }
            if problem.is_some() {
                pause = pause.min(began.elapsed() + failure_pause);
                failure_pause = FULL_CHECK_EVERY.min(failure_pause * 2);
            } else {
                failure_pause = FAILURE_PAUSE_MIN;
            }
            said = problem;
            while timeout(SPACE_CHECK_EVERY, sleep(pause.saturating_sub(began.elapsed())))
                .await
                .is_err()
            {
                runner.free_disk_space().await;
            }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_for_another_host_are_checked_and_a_wrong_one_is_named() {
        let check =
            |line: &str| check_run_flags(&Vec::from_iter(line.split(' ').map(String::from)));
        assert!(
            check("--only-leader=true --keep 9 --dial-timeout=5s --encrypt-to /etc/keys").is_ok()
        );
        for wrong in ["--keep-days=14", "--keep=many", "--full-every=0s", "--encrypt-to=age1x"] {
            let error = check(wrong).unwrap_err().to_string();
            assert!(error.contains(wrong.split_once('=').unwrap().0), "{error}");
        }
    }
}
