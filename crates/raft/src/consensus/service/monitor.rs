//! The task that derives this member's condition from counters and echoes. It touches no disk.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;
use transport::shedding::Shedding;

use super::peers::PeerState;
use super::shedding::{Others, Shedder};
use crate::consensus::Shared;
use crate::log::StallDetector;
use crate::model::condition::Condition;
use crate::model::participation::{Action, Restriction};

/// The pause between two assessments.
pub(super) const MONITOR_PAUSE: Duration = Duration::from_millis(250);

/// A member that is this far behind a peer in applying is lagging. Less than the 5 s after which many clients give up.
const LAGGING_AFTER: Duration = Duration::from_secs(4);

/// A member is leaderless after two election timeouts without a responsive leader, which is longer than an election,
/// and at least after this time.
const LEADERLESS_AFTER_MIN: Duration = Duration::from_secs(2);

/// The most that one pause adds to that time. A process that was suspended has not had a chance to find its leader.
const PAUSE_COUNTED_MAX: Duration = Duration::from_millis(750);

/// The speed of a slow but sound disk, and the longest that one large checkpoint may take before it counts as a stall.
const COPY_BYTES_PER_SECOND: u64 = 20 << 20;
const COPY_ALLOWANCE_MAX: Duration = Duration::from_secs(60);

/// Runs until the node stops.
pub(crate) async fn monitor_service(shared: Arc<Shared>) {
    let mut monitor = Monitor::new(Instant::now());
    let mut previous_writes = None;
    loop {
        tokio::time::sleep(MONITOR_PAUSE).await;
        monitor.assess(&shared);
        let (log, database) =
            (shared.write_progress.write_counts(), shared.local.machine.backend.writer_progress());
        let is_unchanged = previous_writes.replace((log, database)) == Some((log, database));
        let (_, log_is_busy) = log;
        let is_idle = is_unchanged && !log_is_busy && !database.is_busy;
        let is_alone = shared.membership().nodes().count() == 1;
        if is_idle && is_alone && shared.condition().serves {
            // All further work, also that of the database, begins with a write to the raft log.
            shared.write_progress.submitted.notified().await;
        }
    }
}

struct Monitor {
    log: StallDetector,
    database: StallDetector,
    /// Compares the applied index with the peers', and with the end of the own raft log.
    lag: LagDetector,
    commit_lag: LagDetector,
    /// How long this member has had no responsive leader.
    leaderless_for: Duration,
    assessed_at: Instant,
    shedder: Shedder,
    /// The result of the previous assessment.
    previous: Condition,
}

impl Monitor {
    fn new(now: Instant) -> Self {
        Self {
            log: StallDetector::default(),
            database: StallDetector::default(),
            lag: LagDetector::default(),
            commit_lag: LagDetector::default(),
            leaderless_for: Duration::ZERO,
            assessed_at: now,
            shedder: Shedder::new(now),
            previous: Condition::default(),
        }
    }

    fn assess(&mut self, shared: &Shared) {
        let (now, own) = (Instant::now(), shared.local.member);
        let membership = shared.membership();
        let other_voters = membership.voter_ids().filter(|id| *id != own);
        let peers: Vec<PeerState> = other_voters.map(|id| shared.peer_state(id)).collect();
        let is_voter = membership.voter_ids().any(|id| id == own);
        // A learner and a member whose client ports are closed have no clients to send away.
        let has_clients = is_voter && shared.local.may(Action::AcceptClients);

        // Every peer seems silent in the first assessment after this process was suspended.
        let was_leaderless = !self.leaderless_for.is_zero();
        let mut condition = self.observe(shared, now, has_responsive_leader(shared, &peers));
        let is_isolated = was_leaderless && Others::of(condition, &peers) == Others::MayServe;
        condition.is_lagging |= has_clients && shared.has_slow_write(now, is_isolated);
        let own_logs = usize::from(is_voter && !condition.is_log_stalled);
        let working_logs = own_logs + peers.iter().filter(|peer| peer.stores_entries()).count();
        condition.has_write_quorum = working_logs > membership.voter_ids().count() / 2;

        let hands_over = shared.service.handover.is_under_way(now);
        let is_sick = condition.is_impaired() || condition.is_leaderless || hands_over;
        let others = if has_clients { Others::of(condition, &peers) } else { Others::CannotServe };
        let probes_pass = shared.service.probes_pass.load(Ordering::Acquire);
        let shedding = self.shedder.next(now, is_sick, probes_pass, others);
        condition.serves = has_clients
            && !is_sick
            && shedding == Shedding::Off
            && shared.local.may(Action::ServeKeys)
            && shared.local.may(Action::Propose)
            && leader_commits(shared, condition);
        let keeps_up = self.keeps_up_with_its_log(shared, now);
        condition.commits_promptly =
            keeps_up && condition.serves && shared.leadership.borrow().is_self;

        *shared.service.own.lock() = condition;
        let is_stalled = condition.is_log_stalled || condition.is_database_stalled;
        shared.local.restrict(Restriction::DiskStalled, is_stalled);
        shared.local.restrict(Restriction::Lagging, condition.is_lagging);
        log_changes(shared, self.previous, condition);
        self.previous = condition;
        publish(shared, shedding, condition);
    }

    fn keeps_up_with_its_log(&mut self, shared: &Shared, now: Instant) -> bool {
        let applied = shared.local.machine.applied_index().unwrap_or_default();
        let (_, last) = shared.log.state();
        let last_index = last.map_or(0, |position| position.index);
        !self.commit_lag.is_behind(now, shared.latency_unit(), applied, last_index)
    }

    /// The fields of the condition that say whether this member is sick.
    fn observe(&mut self, shared: &Shared, now: Instant, has_leader: bool) -> Condition {
        let writer = shared.local.machine.backend.writer_progress();
        let log_stall = self.log.listen(shared.write_progress.write_counts(), now, MONITOR_PAUSE);
        shared.service.handover.observe_log(log_stall);
        let database_stall =
            self.database.listen((writer.steps, writer.is_busy), now, MONITOR_PAUSE);
        let applied = shared.local.machine.applied_index().unwrap_or_default();
        let is_behind =
            self.lag.is_behind(now, LAGGING_AFTER, applied, shared.highest_applied_by_peers());
        let pause = now - std::mem::replace(&mut self.assessed_at, now);
        if has_leader {
            self.leaderless_for = Duration::ZERO;
        } else {
            self.leaderless_for += pause.min(PAUSE_COUNTED_MAX);
        }
        let database_stall = database_stall.saturating_sub(copy_allowance(writer.step_bytes));
        // After a pause of this process the detector starts again, but a stall ends only when the disk makes progress.
        let is_stalled = |was_stalled: bool, detector: &StallDetector, stall: Duration| {
            stall >= shared.stalled_after() || (was_stalled && detector.has_not_advanced())
        };
        Condition {
            is_log_stalled: is_stalled(self.previous.is_log_stalled, &self.log, log_stall),
            is_database_stalled: is_stalled(
                self.previous.is_database_stalled,
                &self.database,
                database_stall,
            ),
            is_disk_full: !shared.has_disk_space(),
            // Without a leader, no member can catch up.
            is_lagging: is_behind && shared.leadership.borrow().leader.is_some(),
            is_leaderless: self.leaderless_for
                >= LEADERLESS_AFTER_MIN.max(2 * shared.election_timeout),
            ..Condition::default()
        }
    }
}

/// Whether there is a leader, and echoes between this member and the leader get through. On a congested link or a
/// starved CPU they do not, although raft's messages still trickle in. `peers` are the other voters.
fn has_responsive_leader(shared: &Shared, peers: &[PeerState]) -> bool {
    let Some(leader) = shared.leadership.borrow().leader else { return false };
    if leader.0 != shared.local.member {
        return shared.peer_state(leader.0).responds();
    }
    let voters = peers.len() + 1;
    let responsive = 1 + peers.iter().filter(|peer| peer.responds()).count();
    responsive > voters / 2
}

/// The extra time for a step of the database's writer that copies or frees this many bytes.
fn copy_allowance(bytes: u64) -> Duration {
    COPY_ALLOWANCE_MAX.min(Duration::from_secs(bytes / COPY_BYTES_PER_SECOND))
}

/// Whether there is a leader that can commit, as far as this member knows.
fn leader_commits(shared: &Shared, own: Condition) -> bool {
    let Some(leader) = shared.leadership.borrow().leader else { return false };
    shared.peer_condition(leader.0).unwrap_or(own).has_write_quorum
}

fn publish(shared: &Shared, shedding: Shedding, condition: Condition) {
    let before = *shared.service.shedding.borrow();
    if before == shedding {
        return;
    }
    if before == Shedding::Off {
        shared.service.times_shed.fetch_add(1, Ordering::AcqRel);
        tracing::warn!(cause = cause(condition), "sending clients to the other members");
    }
    if shedding == Shedding::Off {
        tracing::info!("serving clients again");
    }
    shared.service.shedding.send_replace(shedding);
}

fn cause(condition: Condition) -> &'static str {
    if condition.is_disk_full {
        return "the disk is full";
    }
    if condition.is_log_stalled || condition.is_database_stalled {
        return "a disk is stalled";
    }
    if condition.is_leaderless {
        return "this member reaches no leader";
    }
    if condition.is_lagging {
        return "this member lags behind the others";
    }
    "this member transfers leadership because its disk is slow"
}

fn log_changes(shared: &Shared, before: Condition, now: Condition) {
    let database = shared.local.machine.backend.directory();
    for (what, directory, was_stalled, is_stalled) in [
        ("raft log", shared.log.directory(), before.is_log_stalled, now.is_log_stalled),
        ("database", database, before.is_database_stalled, now.is_database_stalled),
    ] {
        let directory = directory.display();
        if is_stalled && !was_stalled {
            tracing::error!(%directory, "the disk of the {what} is stalled: no write completes; check the disk");
        }
        if was_stalled && !is_stalled {
            tracing::info!(%directory, "the disk of the {what} completes writes again");
        }
    }
}

/// Compares this member's applied index with the value that another index had a fixed period ago.
#[derive(Default)]
struct LagDetector {
    /// The other index at each assessment of that period, and at the last one before it.
    samples: VecDeque<(Instant, u64)>,
}

impl LagDetector {
    fn is_behind(&mut self, now: Instant, period: Duration, applied: u64, other: u64) -> bool {
        let is_old = |(at, _): &(Instant, u64)| now - *at >= period;
        self.samples.push_back((now, other));
        while self.samples.get(1).is_some_and(is_old) {
            self.samples.pop_front();
        }
        let (_, other_then) = self.samples[0];
        is_old(&self.samples[0]) && applied < other_then
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_lags_once_it_is_four_seconds_behind_however_few_the_entries() {
        let (start, mut detector) = (Instant::now(), LagDetector::default());
        let mut is_lagging = |second, applied, by_peers| {
            detector.is_behind(
                start + Duration::from_secs(second),
                LAGGING_AFTER,
                applied,
                by_peers,
            )
        };
        for second in 0..20_u64 {
            assert!(!is_lagging(second, second.saturating_sub(3) * 1000, second * 1000));
        }
        for second in 20..24 {
            assert!(!is_lagging(second, 20_000, 20_001));
        }
        assert!(is_lagging(24, 20_000, 20_001));
        assert!(!is_lagging(25, 20_001, 20_001));
    }
}
