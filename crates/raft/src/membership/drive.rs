//! Executes membership operations, step by step, from recording one to closing it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use openraft::ChangeMembers;
use rand::RngExt;
use store::{Command, Op};
use tokio::time::Instant;

use super::Controller;
use super::admission::Liveness;
use super::first_sync::SNAPSHOT_FAILURES_MAX;
use super::quorum::{RemovalSafety, assess_removal, assess_replacement};
use super::step::{JoinFailure, Step, StepInputs, next_step};
use crate::membership::members::change_error;
use crate::model::codec::Wire;
use crate::model::fail_point::fail_point;
use crate::model::operation::{OpenOperation, Operation, OperationKind, Record, RemovalReason};
use crate::model::types::Peer;
use crate::peer::Kind;

/// An operation that takes longer than this is rolled back. A join also gets the [`transfer_time`].
const OPERATION_LASTS_MAX: Duration = Duration::from_secs(30 * 60);

/// The slowest transfer of a large database with which a join still succeeds.
const TRANSFER_BYTES_PER_S_MIN: u64 = 5_000_000;

/// Maximum steps per call of `drive`: more than any operation takes between two waits.
const STEPS_MAX: usize = 8;

/// Timeout for probing an unresponsive joining member.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

type Change = ChangeMembers<u64, Peer>;

/// The state of an operation after `drive`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DriveOutcome {
    /// The operation is closed.
    Closed,
    /// The joining member is still catching up, or the leader does not know yet which members are alive.
    Waits,
}

impl Controller {
    /// The open operation in the form shown to operators.
    pub(crate) fn operation(&self) -> Option<Operation> {
        let open = self.shared.open_operation()?;
        // Only the leader knows which members are alive, so other members cannot show that it is waiting for that.
        let removal_safety = if self.shared.leadership.borrow().is_self {
            self.removal_safety(&open)
        } else {
            RemovalSafety::Clear
        };
        let phase = self.step_with(&open, removal_safety).phase();
        Some(Operation {
            kind: open.kind,
            member: store::MemberId(open.member),
            name: open.name,
            phase,
            started_s: open.started_s,
            deadline_s: open.deadline_s,
        })
    }

    /// A member's liveness as the leader sees it.
    pub(crate) fn liveness_of(&self, member: u64) -> Liveness {
        let limit = 2 * self.shared.election_timeout;
        if member == self.shared.local.member {
            return Liveness::Alive;
        }
        let Some(led) = self.shared.leads_since().map(|since| since.elapsed()) else {
            return Liveness::Unknown;
        };
        // Contact from before this leadership does not count: the previous leader's failure caused the election.
        if let Some(silence) = self.shared.local.last_heard(member)
            && silence < limit
            && silence <= led
        {
            return Liveness::Alive;
        }
        if led >= limit {
            return Liveness::Silent;
        }
        Liveness::Unknown
    }

    /// Records an operation. No step may run before it is recorded. The caller holds `changing`.
    pub(crate) async fn begin(&self, operation: OpenOperation) -> Result<(), Error> {
        tracing::info!(
            kind = operation.kind.as_str(),
            member = format!("{:x}", operation.member),
            name = operation.name,
            "membership operation started"
        );
        self.record(None, Some(operation)).await
    }

    /// Replaces the open operation with `next`, if its ID is `expected`. The caller holds `changing`.
    pub(crate) async fn record(
        &self,
        expected: Option<u64>,
        next: Option<OpenOperation>,
    ) -> Result<(), Error> {
        assert!(self.changing.try_lock().is_err(), "an operation is recorded without the lock");
        let begins = next.as_ref().map(|next| next.kind.as_str());
        let record = Record { expected, next }.to_bytes();
        let id = self.shared.local.machine.waiters.next_id();
        self.shared.propose(Command::new(id, Op::MembershipRecord(record))).await?;
        if let Some(kind) = begins {
            fail_point(&format!("{kind}:recording"));
        }
        Ok(())
    }

    pub(super) fn next_step(&self, operation: &OpenOperation) -> Step {
        self.step_with(operation, self.removal_safety(operation))
    }

    fn step_with(&self, operation: &OpenOperation, removal_safety: RemovalSafety) -> Step {
        let membership = self.shared.membership();
        next_step(&StepInputs {
            operation,
            membership: &membership,
            has_tombstone: self.shared.local.machine.is_removed(operation.member),
            removal_safety,
            has_caught_up: self.has_caught_up(operation.member),
            is_responsive: self.liveness_of(operation.member) == Liveness::Alive,
            join_failure: self.join_failure_of(operation.member),
            now_s: host::unix_time_s(),
        })
    }

    fn join_failure_of(&self, joining_member: u64) -> Option<JoinFailure> {
        let timers = &self.config.timers;
        if self.silence_of(joining_member) >= timers.joining_member_silence() {
            return Some(JoinFailure::Silent);
        }
        // A snapshot under way is progress, unless it is one more attempt after several that failed.
        let stats =
            self.shared.local.peer_stats().into_iter().find(|stats| stats.peer.0 == joining_member);
        let sent = if let Some(stats) = stats
            && stats.snapshots_sent.under_way > 0
            && stats.snapshots_sent.failed < SNAPSHOT_FAILURES_MAX
        {
            stats.sent_bytes
        } else {
            0
        };
        let leadership = *self.shared.leadership.borrow();
        let progress =
            [leadership.term, joining_member, self.shared.progress_of(joining_member).0, sent];
        let stands_for = self.joining_progress.lock().look(progress, Instant::now());
        if leadership.is_self && stands_for >= timers.learner_stall() {
            return Some(JoinFailure::Stalled);
        }
        None
    }

    /// Time without contact from a member, counted at most from its addition or the start of this leadership.
    pub(super) fn silence_of(&self, member: u64) -> Duration {
        let led = self.shared.leads_since().map(|since| since.elapsed()).unwrap_or_default();
        self.shared.local.silence_of(member).min(led)
    }

    /// Probes a silent joining member. A member that is installing a snapshot acknowledges no entries but still
    /// responds to requests.
    async fn ask_if_silent(&self, operation: &OpenOperation) {
        let joining_member = operation.member;
        let brings_one = matches!(operation.kind, OperationKind::Join | OperationKind::Replace);
        let is_in = brings_one && self.shared.membership().get_node(&joining_member).is_some();
        if is_in
            && self.silence_of(joining_member) >= self.config.timers.joining_member_silence() / 3
        {
            // The response does not matter: any incoming frame is recorded as contact.
            let link = self.shared.pool.requests(joining_member);
            let _ = link.request(Kind::ReadIndex, Bytes::new(), QUERY_TIMEOUT).await;
        }
    }

    /// Whether the member that the operation removes can be removed safely now.
    fn removal_safety(&self, operation: &OpenOperation) -> RemovalSafety {
        match (operation.kind, operation.replaces) {
            (OperationKind::Replace, Some(old)) => assess_replacement(self.liveness_of(old)),
            (OperationKind::Remove | OperationKind::Leave, _) => {
                assess_removal(&self.liveness_of_voters(operation.member), operation.member)
            }
            _ => RemovalSafety::Clear,
        }
    }

    /// The liveness of all voters, for a removal of `target`. Another voter that is alive but has not caught up
    /// counts as `Unknown`, because every write would have to wait for it. So does an impaired voter, unless `target`
    /// is impaired too.
    pub(super) fn liveness_of_voters(&self, target: u64) -> Vec<(u64, Liveness)> {
        let membership = self.shared.membership();
        let is_impaired = |id: u64| {
            if id == self.shared.local.member {
                return self.shared.condition().is_impaired();
            }
            self.shared.is_peer_impaired(id)
        };
        let liveness = |id: u64| {
            let observed = self.liveness_of(id);
            if observed != Liveness::Alive {
                return observed;
            }
            if is_impaired(id) && !is_impaired(target) {
                return Liveness::Unknown;
            }
            if id != target && !self.takes_part(id, &membership) {
                return Liveness::Unknown;
            }
            Liveness::Alive
        };
        membership.voter_ids().map(|id| (id, liveness(id))).collect()
    }

    /// Advances the open operation until it is closed or has to wait. The caller holds `changing`.
    pub(crate) async fn drive(&self) -> Result<DriveOutcome, Error> {
        for _ in 0..STEPS_MAX {
            let Some(operation) = self.shared.open_operation() else {
                return Ok(DriveOutcome::Closed);
            };
            self.ask_if_silent(&operation).await;
            match self.next_step(&operation) {
                Step::CatchUp | Step::Wait => return Ok(DriveOutcome::Waits),
                step => self.take(&operation, step).await?,
            };
        }
        Ok(DriveOutcome::Waits)
    }

    /// Performs one step, followed by a fail point named after the operation's kind and the step's phase.
    pub(super) async fn take(&self, operation: &OpenOperation, step: Step) -> Result<(), Error> {
        assert!(self.changing.try_lock().is_err(), "a membership step runs without the lock");
        let phase = step.phase();
        tracing::debug!(kind = operation.kind.as_str(), phase, "membership step");
        self.perform(operation, step).await?;
        fail_point(&format!("{}:{phase}", operation.kind.as_str()));
        Ok(())
    }

    async fn perform(&self, operation: &OpenOperation, step: Step) -> Result<(), Error> {
        match step {
            Step::CatchUp | Step::Wait => Ok(()),
            Step::Settle => self.settle().await,
            Step::Remove(member) => self.remove_if_safe(member).await,
            Step::RollBack(member) => {
                let name = &operation.name;
                tracing::warn!(%name, "the joining member did not catch up in time; removing it");
                self.remove_if_safe(member).await
            }
            Step::Add(member, peer) => self.add_to_membership(member, peer).await,
            Step::Promote(member) => self.give_vote(member).await,
            Step::Move(member, peer) => {
                let nodes = Change::SetNodes(BTreeMap::from([(member, peer)]));
                self.change_membership(nodes).await.map(|_| ())
            }
            Step::Abort => {
                let (kind, name) = (operation.kind.as_str(), &operation.name);
                tracing::warn!(kind, %name, "membership operation aborted: it is no longer safe");
                self.record(Some(operation.id), None).await
            }
            Step::Close => {
                let (kind, name) = (operation.kind.as_str(), &operation.name);
                tracing::info!(kind, %name, "membership operation completed");
                self.record(Some(operation.id), None).await
            }
        }
    }

    /// Completes a joint configuration left by a leader of release 0.3 or earlier, which removes a voter in two entries.
    pub(crate) async fn settle(&self) -> Result<(), Error> {
        let membership = self.shared.membership();
        let Some(voters) = membership.get_joint_config().last() else { return Ok(()) };
        let change = Change::ReplaceAllVoters(voters.clone());
        self.change_membership(change).await.map(|_| ())
    }

    /// Removes a member only if the remaining voters have a quorum. Otherwise the removal would stay pending on a
    /// failed voter, even after the member being removed comes back.
    pub(super) async fn remove_if_safe(&self, member: u64) -> Result<(), Error> {
        self.check_majority_without(member).await?;
        self.remove_from_membership(member).await
    }

    /// Removes a voter or learner and sends it the removal notice.
    pub(crate) async fn remove_from_membership(&self, member: u64) -> Result<(), Error> {
        let removal_notice = self.prepare_removal_notice(member).await;
        let ids = BTreeSet::from([member]);
        let votes = self.shared.membership().voter_ids().any(|id| id == member);
        let change = if votes { Change::RemoveVoters(ids) } else { Change::RemoveNodes(ids) };
        self.change_membership(change).await?;
        removal_notice.send().await;
        Ok(())
    }

    pub(crate) async fn change_membership(&self, change: Change) -> Result<Bytes, Error> {
        self.commit_own_term().await?;
        self.shared
            .raft
            .change_membership(change, false)
            .await
            .map(|_| Bytes::new())
            .map_err(change_error)
    }
}

/// The time that a joining member may take to receive a database of this size.
pub(super) fn transfer_time(database_bytes: u64) -> Duration {
    Duration::from_secs(database_bytes / TRANSFER_BYTES_PER_S_MIN)
}

/// Creates an operation that starts now.
pub(super) fn new_operation(kind: OperationKind, member: u64, name: &str) -> OpenOperation {
    let started_s = host::unix_time_s();
    OpenOperation {
        id: rand::rng().random(),
        kind,
        member,
        name: name.to_owned(),
        replaces: None,
        incarnation: None,
        peer_urls: Vec::new(),
        reason: RemovalReason::Operator,
        started_s,
        deadline_s: started_s + OPERATION_LASTS_MAX.as_secs(),
    }
}
