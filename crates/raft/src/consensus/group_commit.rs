//! Group commit: proposals of concurrent clients are appended to the log together.
//!
//! A replication round costs every member an fsync and several wake-ups, whether it carries one command or fifty.
//! The leader therefore delays proposals briefly while it expects more (docs/design/decisions/0019).

mod pace;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use api::Error;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use parking_lot::Mutex;
use store::Command;
use tokio::sync::{Notify, mpsc};
use tokio::task::coop::unconstrained;
use tokio::time::{Instant, sleep_until};

use crate::consensus::Shared;
use crate::consensus::revocations::PendingRevocations;
use crate::model::types::{ProposalResponder, TypeConfig};
use crate::state_machine::waiters::BACK_TO_BACK;
use pace::{GroupPacer, RoundTime};

/// Capacity of the proposal queue. `TAKEN_MAX` is how many proposals the task dequeues at once.
const QUEUED_MAX: usize = 65_536;
const TAKEN_MAX: usize = 4_096;

/// A command to be appended to this member's log.
pub(crate) struct Proposal {
    pub(crate) command: Command,
    /// The command is accepted only while this member is the leader of that term.
    pub(crate) term: u64,
    /// The leader has decided on the command itself, from its applied state.
    pub(crate) is_leaders_decision: bool,
    /// Called if the command certainly did not enter the log.
    pub(crate) refuse: Box<dyn FnOnce() + Send>,
}

/// The sending side of the proposal queue.
pub(crate) struct GroupCommit {
    queue: mpsc::Sender<Proposal>,
    pub(crate) revocations: Arc<PendingRevocations>,
    pub(crate) backlog: Arc<Backlog>,
}

/// Since when there have always been proposals that wait for the log, or that it has refused.
pub(crate) type Backlog = Mutex<Option<Instant>>;

impl GroupCommit {
    /// The queue and the task that serves it.
    pub(crate) fn new() -> (Self, GroupCommitTask) {
        let (sender, queue) = mpsc::channel(QUEUED_MAX);
        (
            Self { queue: sender, revocations: Arc::default(), backlog: Arc::default() },
            GroupCommitTask {
                queue,
                in_raft: Arc::default(),
                pace: GroupPacer::new(Instant::now()),
            },
        )
    }

    /// Queues a proposal behind all earlier ones.
    ///
    /// # Errors
    /// [`Error::Stopped`] if raft has stopped.
    pub(crate) async fn propose(&self, proposal: Proposal) -> Result<(), Error> {
        self.queue.send(proposal).await.map_err(|_| Error::Stopped)
    }
}

/// The serving side of [`GroupCommit`].
pub(crate) struct GroupCommitTask {
    queue: mpsc::Receiver<Proposal>,
    in_raft: Arc<InFlightProposals>,
    pace: GroupPacer,
}

impl GroupCommitTask {
    /// Submits groups of proposals until raft stops.
    pub(crate) async fn run(mut self, shared: Arc<Shared>) {
        let mut group = Vec::new();
        while self.queue.recv_many(&mut group, TAKEN_MAX).await > 0 {
            shared.group_commit.backlog.lock().get_or_insert_with(Instant::now);
            shared.yield_to_apply().await;
            let has_log_memory = shared.yield_to_log().await;
            self.gather(&mut group, shared.local.machine.is_alone()).await;
            if !has_log_memory {
                // Their members propose them again until the request timeout. The leader's own decisions are small.
                for proposal in group.extract_if(.., |it| !it.is_leaders_decision) {
                    (proposal.refuse)();
                }
            }
            let count = group.len();
            // If this task yielded, raft would start a round with only part of the group.
            if unconstrained(self.submit(&shared, &mut group)).await.is_err() {
                break;
            }
            shared.yield_to_followers(count).await;
            if has_log_memory && self.queue.is_empty() {
                *shared.group_commit.backlog.lock() = None;
            }
        }
        self.queue.close();
        shared.local.machine.waiters.give_up();
    }

    async fn gather(&mut self, group: &mut Vec<Proposal>, is_alone: bool) {
        self.pace.round = *self.in_raft.round.lock();
        loop {
            let in_raft = self.in_raft.count.load(Ordering::Relaxed);
            // Without replication a round is so cheap that waiting for more proposals does not pay.
            let is_urgent =
                is_alone || group.iter().any(|it| it.command.id().sequence & BACK_TO_BACK != 0);
            if self.pace.releases(group.len(), in_raft, is_urgent, Instant::now()) {
                return;
            }
            tokio::select! {
                biased;
                1.. = self.queue.recv_many(group, TAKEN_MAX) => {}
                () = self.in_raft.fewer.notified() => {}
                () = sleep_until(self.pace.deadline()) => {}
            }
        }
    }

    async fn submit(&self, shared: &Shared, group: &mut Vec<Proposal>) -> Result<(), Error> {
        let size = group.len();
        let revocations = &shared.group_commit.revocations;
        for (number, proposal) in (1..).zip(group.drain(..)) {
            let Proposal { mut command, term, is_leaders_decision, refuse } = proposal;
            if is_leaders_decision {
                command = revocations.narrow(command, |id| shared.local.hooks.is_lease_expired(id));
            }
            let revoking = revocations.track(&command);
            let counted = (number == size).then(|| InFlightGuard::new(self.in_raft.clone(), size));
            let responder = ProposalResponder::new(move |result: ClientWriteResult<TypeConfig>| {
                if let Some(group) = counted
                    && result.is_ok()
                {
                    group.committed();
                }
                drop(revoking);
                if rejected(&result) {
                    refuse();
                }
            });
            let write = shared.raft.write(command).responder(responder).with_leader(term);
            write.await.map_err(|_| Error::Stopped)?;
        }
        Ok(())
    }
}

/// Proposals that were submitted to raft and have not completed.
#[derive(Default)]
struct InFlightProposals {
    count: AtomicUsize,
    fewer: Notify,
    round: Mutex<RoundTime>,
}

/// Counts a group as in flight until raft completes or drops its last proposal.
struct InFlightGuard {
    in_raft: Arc<InFlightProposals>,
    size: usize,
    submitted: Instant,
}

impl InFlightGuard {
    fn new(in_raft: Arc<InFlightProposals>, size: usize) -> Self {
        in_raft.count.fetch_add(size, Ordering::Relaxed);
        Self { in_raft, size, submitted: Instant::now() }
    }

    fn committed(self) {
        self.in_raft.round.lock().measured(self.submitted.elapsed());
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.in_raft.count.fetch_sub(self.size, Ordering::Relaxed);
        self.in_raft.fewer.notify_one();
    }
}

/// Whether a command certainly did not enter the log. A discarded entry may still come back through
/// another leader, so it does not count.
fn rejected(result: &ClientWriteResult<TypeConfig>) -> bool {
    matches!(
        result,
        Err(ClientWriteError::ForwardToLeader(_) | ClientWriteError::ChangeMembershipError(_))
    )
}
