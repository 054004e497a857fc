//! This member's view of the current leader.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::metrics::RaftServerMetrics;
use store::MemberId;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::consensus::Shared;
use crate::consensus::failover::trusted_for;
use crate::model::participation::Action;
use crate::model::stop_reason::StopReason;
use crate::model::types::TypeConfig;
use crate::state_machine::Raft;

/// Election timeouts without contact after which [`Leadership`] no longer names the leader.
pub const LEADER_SILENCE_TIMEOUTS: u32 = 2;

/// Checks per election timeout for whether a silent leader is back, which does not change this member's role.
const CHECKS_WHILE_SILENT: u32 = 4;

/// The leader and its term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The leader, when one is known.
    pub leader: Option<MemberId>,
    /// The newest term seen.
    pub term: u64,
    /// Whether this member is the leader.
    pub is_self: bool,
    /// How often `leader` has changed to a member. A subscriber can miss a value, but not a rise of this count.
    pub leaders_named: u64,
}

impl Leadership {
    /// The view that follows this one.
    fn next(self, leader: Option<MemberId>, term: u64, is_self: bool) -> Self {
        let is_named = leader.is_some() && leader != self.leader;
        Self {
            leader,
            // openraft reports term 0 until its core has started.
            term: term.max(self.term),
            is_self,
            leaders_named: self.leaders_named + u64::from(is_named),
        }
    }
}

/// Since when this member has been the leader. A process that was suspended or starved of CPU hears from no peer
/// during that time, which says nothing about the peers' health. The time therefore restarts when the process
/// resumes.
#[derive(Debug, Default)]
pub(crate) struct LeaderTenure {
    since: Option<Instant>,
    /// Deadline for the next update. If it is missed, the process is assumed to have been suspended.
    next_look: Option<Instant>,
}

impl LeaderTenure {
    fn note(&mut self, now: Instant, leads: bool, next_look_in: Duration) {
        let since = self.since(now).unwrap_or(now);
        self.since = leads.then_some(since);
        self.next_look = now.checked_add(next_look_in);
    }

    fn since(&self, now: Instant) -> Option<Instant> {
        if self.next_look.is_none_or(|by| now < by) { self.since } else { None }
    }
}

impl Shared {
    /// openraft reports storage errors as text, so the log is asked whether it has found damage. The
    /// database reports its own before openraft learns of it.
    fn why_ended(&self) -> Option<StopReason> {
        let error = self.raft.metrics().borrow_watched().running_state.clone().err()?;
        Some(
            self.log
                .damage()
                .map_or_else(|| StopReason::Failed(error.to_string()), StopReason::Corrupt),
        )
    }

    /// Reports that raft has stopped, if the report was suppressed while the stop might have been intentional.
    pub(crate) fn report_if_ended(&self) {
        if let Some(reason) = self.why_ended() {
            self.stopped(reason);
        }
    }

    /// Since when this member has been the leader without being suspended.
    pub(crate) fn leads_since(&self) -> Option<Instant> {
        self.leading.lock().since(Instant::now())
    }

    /// Whether this member is the leader and no other leader can exist now, because the quorum that last
    /// acknowledged it is still bound by its lease. A leadership transfer ends that guarantee, and so do
    /// a suspension of this machine and a peer's report that this member was removed.
    pub(crate) fn leads_undisputed(&self) -> bool {
        let metrics = self.raft.metrics();
        let now = metrics.borrow_watched();
        let own = self.local.member;
        let gave_away = self.stall_until_transfer.load(Ordering::Acquire);
        if now.current_leader != Some(own)
            || now.current_term <= gave_away
            || !self.local.may(Action::Lead)
        {
            return false;
        }
        let lease = trusted_for(self.election_timeout);
        now.membership_config.voter_ids().eq([own])
            || now.last_quorum_acked.is_some_and(|at| at.elapsed() < lease.min(self.awake_for()))
    }

    /// The time since this machine was last found to have been suspended.
    fn awake_for(&self) -> Duration {
        let mut detector = self.suspension.lock();
        let now = Instant::now();
        now - detector.check(now, host::wall_clock())
    }

    /// Returns the leader as soon as one is known.
    pub(crate) async fn wait_for_leader(&self) -> u64 {
        self.wait_for_leader_and_term().await.0
    }

    /// Returns the leader, and the term in which it leads, as soon as one is known.
    pub(crate) async fn wait_for_leader_and_term(&self) -> (u64, u64) {
        let mut leadership = self.leadership.subscribe();
        loop {
            let now = *leadership.borrow_and_update();
            if let Some(leader) = now.leader {
                return (leader.0, now.term);
            }
            if leadership.changed().await.is_err() {
                // The node is shutting down; the caller's deadline ends the wait.
                std::future::pending::<()>().await;
            }
        }
    }
}

#[cfg(test)]
impl Shared {
    /// Backdates the start of this member's leadership by `age`.
    pub(crate) fn pretend_to_lead_for(&self, age: Duration) {
        let since = Instant::now().checked_sub(age);
        self.leading.lock().since = Some(since.expect("the host's uptime is long enough"));
    }
}

/// openraft's server metrics without the time of the last contact, which changes with every append and would wake
/// every subscriber. The channel closes when raft stops.
pub(crate) fn follow_role(raft: &Raft) -> watch::Receiver<RaftServerMetrics<TypeConfig>> {
    let timeless = |now: &RaftServerMetrics<TypeConfig>| RaftServerMetrics {
        last_leader_contact: None,
        ..now.clone()
    };
    let mut metrics = raft.server_metrics();
    let (role, receiver) = watch::channel(timeless(&metrics.borrow_watched()));
    host::task::spawn(async move {
        while metrics.changed().await.is_ok() {
            let now = timeless(&metrics.borrow_watched());
            role.send_if_modified(|known| std::mem::replace(known, now) != *known);
        }
    });
    receiver
}

/// Tracks openraft's leader, term and membership until raft stops. An unrequested stop is fatal. Log progress
/// metrics are not watched: they change with every write, and each change would wake this task.
pub(crate) async fn observe(shared: Arc<Shared>, leadership: watch::Sender<Leadership>) {
    let mut metrics = shared.role.clone();
    loop {
        // Frequent readings keep the slow drift of the clocks from looking like a suspension.
        shared.awake_for();
        let (alone, next_check_in) = {
            let now = metrics.borrow();
            let membership = &now.membership_config;
            let leader = now.current_leader.map(MemberId);
            let is_self = leader == Some(MemberId(shared.local.member));
            let alone = is_self && membership.nodes().count() == 1;
            let is_only_voter = is_self && membership.voter_ids().eq([shared.local.member]);
            let contact_left = shared.leader_contact_left(is_self);
            // A single voter always has a quorum, even if a learner never connects.
            let leader = if is_only_voter || contact_left.is_some() { leader } else { None };
            leadership.send_if_modified(|known| {
                let current = known.next(leader, now.vote.leader_id().term, is_self);
                std::mem::replace(known, current) != current
            });
            let next_look_in = if alone { FOREVER } else { 3 * shared.election_timeout / 2 };
            shared.leading.lock().note(Instant::now(), is_self, next_look_in);
            if is_self {
                shared.local.note_leader();
                shared.local.machine.members_to_tend.notify_one();
            }
            let while_silent = shared.election_timeout / CHECKS_WHILE_SILENT;
            let known_for = is_only_voter.then_some(FOREVER).or(contact_left);
            (alone, known_for.unwrap_or(while_silent).min(shared.election_timeout))
        };
        // A single-member cluster needs no heartbeats. Disable their timer so that an idle member sleeps.
        shared.raft.runtime_config().tick(!alone);
        let limit = if alone { FOREVER } else { next_check_in };
        if let Ok(Err(_)) = tokio::time::timeout(limit, metrics.changed()).await {
            let reason = shared
                .why_ended()
                .unwrap_or_else(|| StopReason::Failed("raft has stopped".to_owned()));
            return shared.stopped(reason);
        }
    }
}

/// Longer than any process lives.
const FOREVER: Duration = Duration::from_secs(100 * 365 * 86_400);

impl Shared {
    /// How much longer the leader that openraft reports counts as alive; `None` if it no longer does. A follower must
    /// hear from the leader, and a leader from a quorum. openraft keeps reporting a dead leader until another is
    /// elected.
    fn leader_contact_left(&self, is_self: bool) -> Option<Duration> {
        let silence = if is_self {
            let acked = self.raft.metrics().borrow_watched().last_quorum_acked;
            // Without this fallback, a leader whose voters failed before their first acknowledgement would consider
            // itself the leader forever.
            let led = || self.leads_since().map_or(Duration::ZERO, |since| since.elapsed());
            acked.map_or_else(led, |at| at.elapsed())
        } else {
            self.local.silence()
        };
        (LEADER_SILENCE_TIMEOUTS * self.election_timeout)
            .checked_sub(silence)
            .filter(|left| !left.is_zero())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_naming_a_leader_is_counted() {
        let (a, b) = (Some(MemberId(1)), Some(MemberId(2)));
        let steps = [
            ("elected", a, 2, true, 1),
            ("no quorum responds", None, 2, true, 1),
            ("the quorum is back in the same term", a, 2, true, 2),
            ("unchanged", a, 2, true, 2),
            ("no quorum responds", None, 2, true, 2),
            ("deposed by a candidate", None, 3, false, 2),
            ("another member leads", b, 3, false, 3),
            ("leadership is transferred", a, 4, true, 4),
        ];
        let mut view = Leadership::default();
        for (step, leader, term, is_self, leaders_named) in steps {
            view = view.next(leader, term, is_self);
            assert_eq!(view, Leadership { leader, term, is_self, leaders_named }, "{step}");
        }
    }

    #[test]
    fn suspension_restarts_the_leaders_tenure() {
        let second = Duration::from_secs(1);
        let (began, mut leading) = (Instant::now(), LeaderTenure::default());
        assert_eq!(leading.since(began), None);
        leading.note(began, true, second);
        leading.note(began + second / 2, true, second);
        assert_eq!(leading.since(began + second), Some(began));
        // The deadline for the next update has passed.
        assert_eq!(leading.since(began + 2 * second), None);
        leading.note(began + 2 * second, true, second);
        assert_eq!(leading.since(began + 2 * second), Some(began + 2 * second));
        leading.note(began + 2 * second, false, second);
        assert_eq!(leading.since(began + 2 * second), None);
    }
}
