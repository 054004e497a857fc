//! How far the other members have applied the log, as their echo responses report it.
//!
//! A follower acknowledges entries before it applies them, so raft alone lets it fall behind until its clients time
//! out. The leader therefore slows writes for a voter that is a few seconds behind. A voter that is further behind is
//! stuck or far slower than the others, and must not hold up the cluster.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use parking_lot::Mutex;
use store::MemberId;
use tokio::time::Instant;

/// Writes are slowed for a voter whose lag is between these two.
const LAG_MIN: Duration = Duration::from_millis(250);
const LAG_MAX: Duration = Duration::from_secs(5);

/// The pause per proposal at [`LAG_MAX`], which leaves at least 1,000 writes per second.
const PAUSE_MAX: Duration = Duration::from_millis(1);

/// A voter with at least this lag is logged, at most once per `LOG_INTERVAL`.
const LAG_LOGGED: Duration = Duration::from_secs(1);
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// After this many unanswered echo requests in a row, a peer was down and not merely busy.
const MISSES_WHEN_DOWN: u32 = 2;

/// The latest report of each peer.
#[derive(Default)]
pub(crate) struct PeerProgress(Mutex<BTreeMap<u64, Report>>);

#[derive(Default)]
struct Report {
    /// `None` until the peer has reported.
    applied: Option<u64>,
    /// The latest index that the peer has failed to apply while a response waited for it.
    overdue: Option<u64>,
    /// Zero for a learner and a tiebreaker.
    pause_per_proposal: Duration,
}

impl PeerProgress {
    /// Records a peer's applied index. `voter_lag` is `None` for a learner or tiebreaker, and if the lag is above [`LAG_MAX`].
    pub(super) fn record(&self, peer: u64, applied: u64, voter_lag: Option<Duration>) {
        let excess = voter_lag.unwrap_or_default().saturating_sub(LAG_MIN);
        let pause_per_proposal = PAUSE_MAX.mul_f64(excess.div_duration_f64(LAG_MAX - LAG_MIN));
        let mut reports = self.0.lock();
        let report = reports.entry(peer).or_default();
        *report = Report { applied: Some(applied), pause_per_proposal, ..*report };
    }

    /// Records that a peer has not applied `index` in time.
    pub(super) fn record_overdue(&self, peer: u64, index: u64) {
        self.0.lock().entry(peer).or_default().overdue = Some(index);
    }

    /// Whether a peer still lacks the index of [`Self::record_overdue`].
    pub(super) fn is_overdue(&self, peer: u64) -> bool {
        self.0.lock().get(&peer).is_some_and(|report| report.applied < report.overdue)
    }

    /// Stops slowing writes for a peer that has not reported. Its last applied index still limits purges: it may be
    /// restarting.
    pub(super) fn record_silence(&self, peer: u64) {
        self.0.lock().entry(peer).and_modify(|report| report.pause_per_proposal = Duration::ZERO);
    }

    /// Forgets a peer that was removed.
    pub(super) fn forget(&self, peer: u64) {
        self.0.lock().remove(&peer);
    }

    /// The lowest applied index that a peer has reported.
    pub(super) fn lowest_applied(&self) -> Option<u64> {
        self.0.lock().values().filter_map(|report| report.applied).min()
    }

    /// How long a leader pauses for each proposal, so that the slowest voter catches up.
    pub(super) fn pause_per_proposal(&self) -> Duration {
        self.0.lock().values().map(|report| report.pause_per_proposal).max().unwrap_or_default()
    }
}

/// Measures one peer's lag from its echo responses.
#[derive(Default)]
pub(super) struct LagTracker {
    /// This member's commit index at each echo request of the last [`LAG_MAX`], oldest first.
    commits: VecDeque<(Instant, u64)>,
    /// Unanswered echo requests since the last response.
    misses: u32,
    logged_at: Option<Instant>,
}

impl LagTracker {
    pub(super) fn requested(&mut self, now: Instant, committed: u64) {
        self.commits.retain(|(at, _)| now - *at <= LAG_MAX);
        self.commits.push_back((now, committed));
    }

    /// Records the outcome of the latest request. Downtime is not lag: a restarted peer usually catches up at once.
    pub(super) fn completed(&mut self, is_answered: bool) {
        self.misses = if is_answered { 0 } else { self.misses.saturating_add(1) };
        if self.misses >= MISSES_WHEN_DOWN {
            self.commits.clear();
        }
    }

    /// How long the entry after `applied` had been committed at the latest request. `None` if it is older than the
    /// history.
    pub(super) fn lag(&self, applied: u64) -> Option<Duration> {
        let Some(first) = self.commits.iter().position(|(_, committed)| *committed > applied)
        else {
            return Some(Duration::ZERO);
        };
        let (latest, _) = self.commits.back()?;
        (first > 0).then(|| *latest - self.commits[first].0)
    }

    /// Tells the operator which voter slows the leader.
    pub(super) fn log(&mut self, peer: u64, lag: Duration, now: Instant) {
        if lag >= LAG_LOGGED && self.logged_at.is_none_or(|at| now - at >= LOG_INTERVAL) {
            self.logged_at = Some(now);
            tracing::info!(
                peer = %MemberId(peer),
                lag_ms = lag.as_millis() as u64,
                "a voter is behind in applying, so heavy writes are slowed; check its disk, CPU and network"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pause for a voter that has applied `applied`, after ten seconds with 1,000 commits in each.
    fn pause_micros(applied: u64) -> u128 {
        let (mut history, start) = (LagTracker::default(), Instant::now());
        for second in 0..=10 {
            history.requested(start + Duration::from_secs(second), 1_000 * second);
        }
        let progress = PeerProgress::default();
        progress.record(2, applied, history.lag(applied));
        progress.pause_per_proposal().as_micros()
    }

    #[test]
    fn pause_grows_with_the_lag_and_ends_for_a_voter_that_is_too_far_behind() {
        let pauses = [10_000, 9_000, 8_500, 7_000, 5_000, 4_999, 0].map(pause_micros);
        assert_eq!(pauses, [0, 0, 157, 368, 789, 0, 0]);
    }

    #[test]
    fn downtime_is_not_lag_but_slowness_afterwards_is() {
        let lag_s = |answers: [bool; 6], applied| {
            let (mut history, start) = (LagTracker::default(), Instant::now());
            for (second, is_answered) in (0..).zip(answers) {
                history.requested(start + Duration::from_secs(second), 1_000 * second);
                history.completed(is_answered);
            }
            history.lag(applied).map(|lag| lag.as_secs())
        };
        assert_eq!(lag_s([true, true, false, false, false, true], 1_000), None);
        assert_eq!(lag_s([true, true, false, true, false, true], 1_000), Some(3));
        assert_eq!(lag_s([false, false, true, true, true, true], 2_000), Some(2));
    }

    #[test]
    fn a_peer_is_overdue_until_it_reports_the_index_that_it_missed() {
        let progress = PeerProgress::default();
        assert!(!progress.is_overdue(2));
        progress.record_overdue(2, 10);
        assert!(progress.is_overdue(2));
        assert_eq!(progress.lowest_applied(), None);
        progress.record(2, 9, None);
        assert!(progress.is_overdue(2));
        progress.record(2, 10, None);
        assert!(!progress.is_overdue(2));
    }

    #[test]
    fn a_silent_peer_limits_purges_but_does_not_slow_writes() {
        let progress = PeerProgress::default();
        progress.record(2, 90, Some(Duration::ZERO));
        progress.record(3, 50, Some(LAG_MAX));
        assert_eq!(
            (progress.lowest_applied(), progress.pause_per_proposal()),
            (Some(50), PAUSE_MAX)
        );
        progress.record_silence(3);
        assert_eq!(progress.lowest_applied(), Some(50));
        assert_eq!(progress.pause_per_proposal(), Duration::ZERO);
        progress.forget(3);
        assert_eq!(progress.lowest_applied(), Some(90));
    }
}
