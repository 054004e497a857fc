//! Judges a follower by how long its own writes take.
//!
//! A follower with a slow disk or a congested link still makes progress, so it is neither stalled nor far behind when
//! its clients begin to time out. And once the clients have left, nothing but a write shows whether it has recovered.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use transport::shedding::Shedding;

use super::peers::{PeerState, PromptPeriod};
use crate::consensus::Shared;

/// With the default election timeout, a write is slow after half of the 5 s that many clients wait. The other half is
/// left for the writes in flight.
const SLOW_AFTER_UNITS: f64 = 2.5;

/// A probe passes if it commits within this time. A leader that cannot commit a write has reported that by then.
const PROMPT_UNITS: f64 = 1.5;

/// With more in flight, the member's own clients may be the cause, and would overload any other member as well.
const WRITES_JUDGED_MAX: usize = 256;
const BYTES_JUDGED_MAX: usize = 1 << 20;

/// How many probes in a row must pass before a member serves again, and the pause after each.
const PROBES_NEEDED: u32 = 3;
const PROBE_PAUSE: Duration = Duration::from_millis(400);

/// How often a probe looks whether the raft log has synced its entry.
const SYNC_POLL: Duration = Duration::from_millis(20);

impl Shared {
    /// Whether a write through this follower has waited too long, although the leader commits promptly. `is_isolated`
    /// if no quorum's echo responses arrive, so that the leader cannot confirm that.
    pub(super) fn has_slow_write(&self, now: Instant, is_isolated: bool) -> bool {
        let waiters = &self.local.machine.waiters;
        let is_light = (1..=WRITES_JUDGED_MAX).contains(&waiters.in_flight())
            && waiters.bytes_in_flight() <= BYTES_JUDGED_MAX;
        if !is_light {
            return false;
        }
        let Some(leader) = self.leadership.borrow().leader else { return false };
        let Some(prompt) = self.service.peers.prompt_period(leader.0) else { return false };
        let Some(deadline) = waiters.earliest_deadline() else { return false };
        let (began, unit) = (deadline - self.request_timeout, self.latency_unit());
        // The leader is still known, so its appends trickle in: the link is congested, and not cut.
        if is_isolated {
            return now >= began + unit.mul_f64(SLOW_AFTER_UNITS);
        }
        is_slow(began, now, prompt, unit)
    }

    /// The election timeout, and at least a second. Operators raise that timeout where writes take longer.
    pub(super) fn latency_unit(&self) -> Duration {
        self.election_timeout.max(Duration::from_secs(1))
    }

    async fn probe_passes(&self) -> bool {
        if self.condition().is_impaired() {
            return false;
        }
        let Some(leader) = self.leadership.borrow().leader else { return false };
        if leader.0 == self.local.member {
            return true;
        }
        match self.peer_state(leader.0) {
            PeerState::Reports(condition) if condition.commits_promptly => {
                self.writes_promptly().await
            }
            // Nothing shows that writes are faster through another member.
            PeerState::Reports(_) | PeerState::Responds => true,
            PeerState::Down | PeerState::Silent => false,
        }
    }

    /// Whether an entry commits and reaches this member's own disk in time. A follower applies an entry before its own
    /// fsync, but only until the leader's window of unacknowledged appends is full.
    async fn writes_promptly(&self) -> bool {
        let limit = self.latency_unit().mul_f64(PROMPT_UNITS);
        let deadline = Instant::now() + limit;
        if self.commit_empty_entry(limit).await.is_err() {
            return false;
        }
        let submitted = self.write_progress.submitted_count();
        while Instant::now() < deadline {
            let (completed, _) = self.write_progress.write_counts();
            if completed >= submitted {
                return true;
            }
            sleep(SYNC_POLL).await;
        }
        false
    }
}

/// Whether the wait of a write since `began` is the follower's fault.
fn is_slow(began: Instant, now: Instant, leader: PromptPeriod, unit: Duration) -> bool {
    let waiting_since = began.max(leader.since);
    let leader_has_worked = leader.advanced_at >= began;
    let leader_has_stayed_prompt = leader.until >= waiting_since + unit.mul_f64(PROMPT_UNITS);
    let has_waited_long = now >= waiting_since + unit.mul_f64(SLOW_AFTER_UNITS);
    leader_has_worked && leader_has_stayed_prompt && has_waited_long
}

/// Commits entries that change nothing while this member sheds its clients and has no known impairment. Runs until the
/// node stops.
pub(crate) async fn probe_while_shedding(shared: Arc<Shared>) {
    let service = &shared.service;
    let mut shedding = service.shedding.subscribe();
    loop {
        // The sender lives as long as `shared`.
        let _ = shedding.wait_for(|state| *state != Shedding::Off).await;
        let mut passed = 0;
        while *service.shedding.borrow() != Shedding::Off {
            if shared.probe_passes().await {
                passed = PROBES_NEEDED.min(passed + 1);
            } else {
                passed = 0;
            }
            service.probes_pass.store(passed == PROBES_NEEDED, Ordering::Release);
            sleep(PROBE_PAUSE).await;
        }
        service.probes_pass.store(false, Ordering::Release);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The write begins at 10 s. The other arguments are in milliseconds.
    fn is_slow_at(now: u64, [since, until, advanced_at]: [u64; 3]) -> bool {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let leader =
            PromptPeriod { since: at(since), until: at(until), advanced_at: at(advanced_at) };
        is_slow(at(10_000), at(now), leader, Duration::from_secs(1))
    }

    #[test]
    fn write_is_slow_after_two_and_a_half_seconds_under_a_prompt_leader() {
        assert!(!is_slow_at(12_499, [0, 12_400, 10_100]));
        assert!(is_slow_at(12_500, [0, 12_400, 10_100]));
    }

    #[test]
    fn follower_is_not_blamed_for_its_leader() {
        assert!(!is_slow_at(16_000, [0, 10_200, 10_100]), "the leader has fallen silent");
        assert!(!is_slow_at(16_000, [0, 15_900, 9_000]), "the leader has applied nothing");
        assert!(!is_slow_at(16_000, [14_000, 15_900, 15_900]), "the leader is new, or was slow");
    }
}
