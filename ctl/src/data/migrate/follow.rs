//! The steps of a migration: compare the clusters, claim the target, replay, report, finish. After an interruption it
//! restarts from the first step.

use std::path::PathBuf;
use std::time::Duration;

use api::etcdserverpb::MemberListRequest;
use tokio::time::{Instant, sleep};

use super::marker::Marker;
use super::replay::{Replay, moved};
use super::side::{AttemptError, ClusterClient, SOURCE, TARGET};
use super::{Migrate, auth, limits, say, v2, verify};
use crate::model::failure::Failure;
use crate::session::target::Target;

/// The interval between checks of the claim on the target and of both revisions, and between retries.
const TICK: Duration = Duration::from_millis(500);

/// How long an earlier run gets to notice that it has lost its claim on the target.
const TAKEOVER: Duration = TICK.saturating_mul(3);

/// A source whose revision is unchanged for this long is assumed to have no writers.
const QUIET: Duration = Duration::from_secs(1);

/// The interval between lag reports, and between comparisons of the lease lists.
const REPORT_EVERY: Duration = Duration::from_secs(5);

/// A watch that is behind and delivers nothing for this long is reopened.
const STALL_MAX: Duration = Duration::from_secs(60);

const TAKEN_OVER: &str = "another migrate process has taken over, or the target was replaced";

/// The migration state that survives reconnects.
pub struct Migration<'a> {
    flags: &'a Migrate,
    /// The snapshot's path; temporary snapshots go in the same directory.
    snapshot: PathBuf,
    marker: Marker,
    /// When attempts began to fail, and the last reported reason.
    trouble: Option<(Instant, String)>,
}

impl<'a> Migration<'a> {
    /// Creates a migration without starting it.
    pub fn new(flags: &'a Migrate, snapshot: PathBuf) -> Self {
        Self { flags, snapshot, marker: Marker::new(), trouble: None }
    }

    /// Retries until an attempt succeeds or attempts have failed for `--retry-timeout`.
    pub async fn run(mut self, from: &Target, to: &Target) -> Result<(), Failure> {
        loop {
            let reason = match self.attempt(from, to).await {
                Ok(()) => return Ok(()),
                Err(AttemptError::Fatal(failure)) => return Err(failure),
                Err(AttemptError::Retry(reason)) => reason,
            };
            let (since, said) = self.trouble.get_or_insert((Instant::now(), String::new()));
            if since.elapsed() >= self.flags.retry_timeout {
                let text = format!(
                    "{reason} (--retry-timeout exceeded; rerun the same command to resume)"
                );
                return Err(Failure::Connection(text));
            }
            if *said != reason {
                say(&format!("waiting: {reason}"))?;
                *said = reason;
            }
            sleep(TICK).await;
        }
    }

    async fn attempt(&mut self, from: &Target, to: &Target) -> Result<(), AttemptError> {
        let target = &ClusterClient::open(TARGET, to).await?;
        if self.marker.is_lost(target).await? {
            return self.check_not_superseded();
        }
        let source = &ClusterClient::open(SOURCE, from).await?;
        check_distinct(source, target).await?;
        let mut position = verify::position(source, target).await?;
        if self.marker.claim(target).await? {
            sleep(TAKEOVER).await;
            if target.revision().await? != position {
                position = verify::position(source, target).await?;
            }
        }
        say(&format!(
            "the target matches the source at revision {position}; replaying from there"
        ))?;
        let mut replay = Replay::new(source, target, position, self.flags.max_txn_ops as usize);
        while self.follow(source, target, &mut replay).await? {
            if self.finish(source, target, &mut replay).await? {
                return Ok(());
            }
        }
        self.check_not_superseded()
    }

    /// Stops after losing the claim to another run. With `--finish` this is an error, because success tells a script to
    /// switch clients.
    fn check_not_superseded(&self) -> Result<(), AttemptError> {
        if self.flags.finish {
            Err(Failure::Interrupted(TAKEN_OVER.into()).into())
        } else {
            Ok(say(TAKEN_OVER)?)
        }
    }

    /// Replays until it is time to finish (true), or the claim is lost (false).
    async fn follow(
        &mut self,
        source: &ClusterClient,
        target: &ClusterClient,
        replay: &mut Replay<'_>,
    ) -> Result<bool, AttemptError> {
        let mut head = source.revision().await?;
        let (mut advanced, mut current) = (Instant::now(), Instant::now());
        let mut report = Report::new(replay.position, self.flags.finish);
        replay.leases.reconcile().await?;
        while !self.marker.is_lost(target).await? {
            let before = replay.position;
            replay.run_until(Instant::now() + TICK).await?;
            let position = target.revision().await?;
            if position != replay.position {
                return Err(moved(position));
            }
            let is_caught_up = position >= head;
            head = source.revision().await?;
            if position > before {
                advanced = Instant::now();
            }
            if position > before || position == head {
                (current, self.trouble) = (Instant::now(), None);
            } else if position > head || current.elapsed() > STALL_MAX {
                return Err(AttemptError::Retry(format!(
                    "the source sent no events after revision {position}"
                )));
            }
            if self.flags.finish && position == head && advanced.elapsed() >= QUIET {
                return Ok(true);
            }
            if report.tell(position, head, is_caught_up)? {
                replay.leases.reconcile().await?;
            }
        }
        Ok(false)
    }

    /// Verifies and releases the target; returns false if the source turns out to still have writers.
    async fn finish(
        &mut self,
        source: &ClusterClient,
        target: &ClusterClient,
        replay: &mut Replay<'_>,
    ) -> Result<bool, AttemptError> {
        say("writes to the source have stopped: comparing users, roles, leases and keys")?;
        let login = auth::copy(source, target, &self.snapshot, self.flags.keep_passwords).await?;
        if !v2::copy(source, target, &self.snapshot, self.flags.keep_passwords).await? {
            return Ok(false);
        }
        replay.leases.compare().await?;
        let verified = verify::position(source, target).await?;
        // Leases go on expiring without clients: deletions alone do not start the comparison again.
        if source.revision().await? != verified && !self.follow(source, target, replay).await? {
            return Ok(false);
        }
        replay.leases.reconcile().await?;
        let revision = replay.position;
        if replay.last_put > verified
            || target.revision().await? != revision
            || self.marker.is_lost(target).await?
        {
            return Ok(false);
        }
        limits::copy(source, target).await?;
        let leases = replay.leases.renew_for_cutover().await?;
        // Checked last, so that a write during the copy is not lost.
        let has_source_changed = source.revision().await? != revision;
        if self.marker.is_lost(target).await? {
            return Ok(false);
        }
        if has_source_changed {
            return Ok(false);
        }
        self.marker.release(target).await?;
        login.apply(target).await?;
        say(&format!(
            "finished at revision {revision}, leases: {leases}; switch the clients to the target now"
        ))?;
        Ok(true)
    }
}

/// Two clusters with default settings have the same id, so their members are compared as well.
async fn check_distinct(
    source: &ClusterClient,
    target: &ClusterClient,
) -> Result<(), AttemptError> {
    let list = MemberListRequest::default();
    if source.cluster == target.cluster
        && source.ask(&list).await?.members == target.ask(&list).await?.members
    {
        return Err(AttemptError::fatal(
            "--from and --to are the same cluster (if not, give the target an --initial-cluster-token of its own)",
        ));
    }
    Ok(())
}

/// The state of the last lag report.
struct Report {
    at: Instant,
    position: i64,
    is_caught_up: bool,
    is_finishing: bool,
}

impl Report {
    fn new(position: i64, is_finishing: bool) -> Self {
        Self { at: Instant::now(), position, is_caught_up: false, is_finishing }
    }

    /// Prints the lag if a report is due and there is anything to report. Returns whether a report was due.
    fn tell(&mut self, position: i64, head: i64, is_caught_up: bool) -> Result<bool, Failure> {
        let has_caught_up = is_caught_up && !self.is_caught_up;
        if !has_caught_up && self.at.elapsed() < REPORT_EVERY {
            return Ok(false);
        }
        let (lag, replayed) = (head - position, position - self.position);
        let rate = replayed as f64 / self.at.elapsed().as_secs_f64();
        let advice = if !is_caught_up {
            "catching up"
        } else if self.is_finishing {
            "caught up; waiting for writes to the source to stop"
        } else {
            "caught up; to switch, stop the clients and run this with --finish"
        };
        if has_caught_up || lag > 0 || replayed > 0 {
            say(&format!("revision {position}, lag {lag}, {rate:.0} revisions/s: {advice}"))?;
        }
        *self = Self { is_caught_up, ..Self::new(position, self.is_finishing) };
        Ok(true)
    }
}
