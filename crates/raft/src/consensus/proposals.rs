//! Proposing a client's command from any member.
//!
//! A command is sent to the leader at most once. If it may have entered a log, it is not retried until it is
//! certain that it can never be committed. The response comes from applying the command locally, so a client that
//! wrote through this member reads its own write here, even with a serializable read.

use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use store::{Command, Outcome};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use crate::consensus::Shared;
use crate::consensus::group_commit::Proposal;
use crate::model::participation::Action;
use crate::peer::{Frame, Kind, LeaderConnection};
use crate::state_machine::waiters::WaiterSignal;

/// Pause before a rejected command is proposed again, to let a leader change complete.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

/// How a command gets to the leader.
enum ProposalRoute {
    /// This member leads.
    Here,
    /// This member leads, and the command is its own decision.
    AsLeader,
    To(LeaderConnection),
}

impl Shared {
    /// Proposes a command and waits until it is applied on this member. Returns [`Error::NotProposed`] only if the
    /// command certainly did not enter a leader's log before the deadline.
    pub(crate) async fn propose(&self, mut command: Command) -> Outcome {
        let deadline = Instant::now() + self.request_timeout;
        self.admit(&command, deadline).await?;
        let term = self.leadership.borrow().term;
        loop {
            // `None` if the command certainly did not reach the leader.
            let signal = match self.route_to_leader(deadline).await {
                Some((way, term)) => self.send_and_wait(&command, &way, term, deadline).await?,
                None => None,
            };
            match signal {
                Some(WaiterSignal::Applied(outcome)) => return outcome,
                Some(WaiterSignal::TimedOut) => return Err(self.timeout_since(term)),
                Some(WaiterSignal::NotProposed) => command = self.renamed(&command),
                None => {}
            }
            Box::pin(tokio::time::sleep(RETRY_PAUSE)).await;
            if Instant::now() >= deadline {
                return Err(Error::NotProposed);
            }
        }
    }

    /// Proposes a decision that this member made as the leader of `term`. It is never forwarded or repeated, so
    /// it enters the log in that term or not at all.
    pub(crate) async fn propose_as_leader(&self, command: Command, term: u64) -> Outcome {
        self.check_backlog()?;
        let deadline = Instant::now() + self.request_timeout;
        match self.send_and_wait(&command, &ProposalRoute::AsLeader, term, deadline).await? {
            Some(WaiterSignal::Applied(outcome)) => outcome,
            Some(WaiterSignal::TimedOut) => Err(self.timeout_since(term)),
            Some(WaiterSignal::NotProposed) | None => Err(Error::NotLeader),
        }
    }

    /// Copies the command with a new ID for a retry. Otherwise a late rejection of the previous attempt could be
    /// mistaken for the retry's outcome, causing a third attempt and a duplicate apply.
    fn renamed(&self, command: &Command) -> Command {
        let id = self.local.machine.waiters.next_id();
        Command::with_origin(id, command.origin().clone(), command.op().clone())
    }

    /// Returns the route to the leader and the leader's term; `None` if no leader is reachable before the deadline.
    async fn route_to_leader(&self, deadline: Instant) -> Option<(ProposalRoute, u64)> {
        let known = *self.leadership.borrow();
        if known.leader.is_some_and(|leader| leader.0 == self.local.member) {
            return Some((ProposalRoute::Here, known.term));
        }
        let found = async {
            let (leader, term) = self.wait_for_leader_and_term().await;
            Some((self.route_to(leader).await?, term))
        };
        // Steps that rarely wait are boxed, so that a write's future stays small while it waits for its commit.
        Box::pin(timeout_at(deadline, found)).await.ok().flatten()
    }

    /// Sends a command to the leader of `term` and waits for its outcome; `None` if it was certainly not sent.
    async fn send_and_wait(
        &self,
        command: &Command,
        way: &ProposalRoute,
        term: u64,
        deadline: Instant,
    ) -> Result<Option<WaiterSignal>, Error> {
        // An only voter would commit without asking a peer.
        if !self.local.may(Action::Propose) {
            return Err(Error::HasLeft);
        }
        let waiters = &self.local.machine.waiters;
        let mut waiting =
            waiters.register(command.id(), command.memory_bytes(), deadline, Some(term))?;
        // Sending blocks, and so starts the timer, only if a queue is full.
        let sent = Box::pin(timeout_at(deadline, self.send(command, way, term))).await;
        match (way, sent) {
            (_, Ok(Ok(true))) => {}
            (_, Ok(Err(error))) => return Err(error),
            // A timeout on the full queue to a peer means that the command was not queued.
            (_, Ok(Ok(false))) | (ProposalRoute::To(_), Err(_)) => return Ok(None),
            (_, Err(_)) => return Ok(Some(WaiterSignal::TimedOut)),
        }
        host::step("proposal sent");
        (&mut waiting.receiver).await.map(Some).map_err(|_| Error::Stopped)
    }

    /// Returns the route to the leader, or `None` if the leader is unreachable.
    async fn route_to(&self, leader: u64) -> Option<ProposalRoute> {
        if leader == self.local.member {
            return Some(ProposalRoute::Here);
        }
        self.pool.proposals(leader).for_proposal().await.map(ProposalRoute::To).ok()
    }

    /// Sends a command to the leader; false when it certainly did not get there.
    async fn send(&self, command: &Command, way: &ProposalRoute, term: u64) -> Result<bool, Error> {
        if let ProposalRoute::To(leader) = way {
            return Ok(leader.propose(command, term).await);
        }
        let machine = self.local.machine.clone();
        let sequence = command.id().sequence;
        let refuse = Box::new(move || machine.waiters.not_proposed(sequence));
        let is_leaders_decision = matches!(way, ProposalRoute::AsLeader);
        let proposal = Proposal { command: command.clone(), term, is_leaders_decision, refuse };
        self.group_commit.propose(proposal).await.map(|()| true)
    }

    /// Proposes a command that a peer forwarded. Only a rejection gets a response, because the peer applies the
    /// command itself. The command is accepted only while this member is the leader of `term`.
    pub(crate) async fn propose_for_peer(
        self: &Arc<Self>,
        number: u64,
        encoded: Bytes,
        term: u64,
        replies: mpsc::Sender<Frame>,
    ) {
        let refuse = move || {
            // If the connection's queue is full, the rejection is dropped and the client times out.
            let _ = replies.try_send(Frame::new(Kind::ProposeFailed, number, Bytes::new()));
        };
        // A frame has its own allocation and carries one proposal, so the command pins no other data.
        let Ok(command) = Command::decode(encoded) else {
            return refuse();
        };
        let proposal =
            Proposal { command, term, is_leaders_decision: false, refuse: Box::new(refuse) };
        if let Err(error) = self.group_commit.propose(proposal).await {
            tracing::debug!(%error, "raft no longer accepts proposals");
        }
    }

    /// Picks the timeout error as etcd does, depending on whether the leader has changed since `term`.
    fn timeout_since(&self, term: u64) -> Error {
        let now = self.leadership.borrow();
        if now.term != term || now.leader.is_none() {
            Error::TimeoutDueToLeaderFail
        } else {
            Error::Timeout
        }
    }
}

#[cfg(test)]
mod tests;
