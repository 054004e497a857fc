//! A running member: its assembly, the handle that the agent uses, and the handlers of peer requests.

mod appends;
mod call_back;
mod discovery;
mod incoming_snapshot;
mod lifecycle;
mod one_shot;
mod recovery;
mod server;
mod service;
#[cfg(test)]
pub(crate) mod suite;

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::{
    MemberAddRequest, MemberPromoteRequest, MemberRemoveRequest, MemberUpdateRequest,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use health::VoterSet;
use openraft::async_runtime::watch::WatchReceiver;
use prost::Message;
use storage::{Backend, Log};
use store::{AuthInfo, Command, CommandId, CommandKind, MemberId, Op, Outcome, SharedStore};
use tokio::sync::{Mutex, watch};
use tokio::task::JoinSet;

use crate::bootstrap::recovery::ClusterOrigin;
use crate::consensus::leadership::Leadership;
use crate::consensus::read_index::ReadIndex;
use crate::consensus::{Shared, propagation};
use crate::membership::{Controller, LeaveError, MoveRefused, RemovalRequest, RemoveError};
use crate::model::codec::Wire;
use crate::model::member_info::MemberInfo;
use crate::model::operation::{Operation, RemovalReason, Tombstone};
use crate::model::participation::{Action, Restriction};
use crate::model::waits::OperatorWaits;
use crate::peer::{ForkStatus, LinkError, Method, PeerStats};
use crate::state_machine::FrozenState;
use crate::state_machine::voting_status::VotingStatus;

/// A member's current view of the raft state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    /// The leader, when one is known.
    pub leader: Option<MemberId>,
    /// The newest term seen.
    pub term: u64,
    /// The last index known to be committed.
    pub committed_index: u64,
    /// The last index applied here.
    pub applied_index: u64,
    /// Whether this member votes.
    pub voting_status: VotingStatus,
    /// This member leads.
    pub is_leader: bool,
}

impl Status {
    /// This member has no vote, and has not been removed.
    pub fn is_learner(&self) -> bool {
        !matches!(self.voting_status, VotingStatus::Voter | VotingStatus::Removed)
    }
}

/// A running member; clones are handles to the same one.
#[derive(Clone)]
pub struct Node {
    shared: Arc<Shared>,
    controller: Arc<Controller>,
    read_index: ReadIndex,
    leadership: watch::Receiver<Leadership>,
    tasks: Arc<Mutex<JoinSet<()>>>,
    origin: Option<ClusterOrigin>,
}

impl Node {
    /// Proposes an unauthenticated client's request, given in its wire encoding, and waits until it is applied on
    /// this member.
    ///
    /// # Errors
    /// The error from applying the request; [`Error::TooManyRequests`]; one of etcd's timeout errors if the outcome
    /// is unknown.
    pub async fn propose(&self, kind: CommandKind, raw: &[u8]) -> Outcome {
        let command = Command::from_request(self.next_command_id(), None, kind, raw)
            .map_err(|error| Error::InvalidArgument(error.to_string()))?;
        self.propose_command(command).await
    }

    /// Proposes an internal operation of this member, without a permission check.
    ///
    /// # Errors
    /// As [`Self::propose`].
    pub async fn propose_op(&self, op: Op) -> Outcome {
        self.propose_command(Command::new(self.next_command_id(), op)).await
    }

    /// Proposes an operation that is valid only while this member leads in `term`, such as the expiry of a lease.
    /// A later leader may know better, so the operation is never forwarded to it.
    ///
    /// # Errors
    /// [`Error::NotLeader`] when that leadership has ended and nothing was proposed; otherwise as [`Self::propose`].
    pub async fn propose_as_leader(&self, op: Op, term: u64) -> Outcome {
        let _stays = self.shared.departure.stay(self.shared.request_timeout).await?;
        self.shared.propose_as_leader(Command::new(self.next_command_id(), op), term).await
    }

    /// The sequence number and term of each proposal that is proposed again if that term ends first, in no order.
    pub fn retryable_proposals(&self) -> Vec<(u64, u64)> {
        self.shared.local.machine.waiters.retryable()
    }

    /// Whether this member, as the leader, has proposed to revoke one of these leases and has not applied that yet.
    pub fn is_revoking(&self, leases: impl Iterator<Item = store::LeaseId>) -> bool {
        self.shared.group_commit.revocations.contains_any(leases)
    }

    /// Proposes an operation for a client. `user` is the client's identity, if authenticated.
    ///
    /// # Errors
    /// As [`Self::propose`], and permission errors, which are evaluated when the entry is applied.
    pub async fn propose_op_of_client(&self, user: Option<&AuthInfo>, op: Op) -> Outcome {
        self.propose_command(Command::of_client(self.next_command_id(), user, op)).await
    }

    /// Proposes a command built with [`Self::next_command_id`]. After a change of users, roles or alarms it also waits
    /// as [`Self::propagate`] does.
    ///
    /// # Errors
    /// As [`Self::propose`].
    pub async fn propose_command(&self, command: Command) -> Outcome {
        let stays = self.shared.departure.stay(self.shared.request_timeout).await?;
        let changes_admission = propagation::changes_admission(command.op());
        let outcome = self.shared.propose(command).await;
        drop(stays);
        if changes_admission && outcome.is_ok() {
            self.propagate().await;
        }
        outcome
    }

    /// Waits until the other members that run have applied all that this member has, for at most a second.
    pub fn propagate(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.shared.propagate())
    }

    /// Returns a unique ID for a new command of this member.
    pub fn next_command_id(&self) -> CommandId {
        self.shared.local.machine.waiters.next_id()
    }

    /// Returns once everything that was acknowledged before the call can be read here.
    ///
    /// # Errors
    /// [`Error::Timeout`] if no leader confirms its leadership in time.
    pub async fn read_index(&self) -> Result<(), Error> {
        if self.shared.has_everything_acknowledged() {
            return Ok(());
        }
        self.read_index.wait().await
    }

    /// The replicated state.
    pub fn store(&self) -> &Arc<SharedStore> {
        &self.shared.local.machine.store
    }

    /// The database that persists the store.
    pub fn backend(&self) -> &Backend {
        &self.shared.local.machine.backend
    }

    /// The raft log.
    pub fn log(&self) -> &Log {
        &self.shared.log
    }

    /// This member's current view of the raft state.
    pub fn status(&self) -> Status {
        // Call this before borrowing the metrics: a nested borrow can deadlock.
        let voting_status = self.voting_status();
        let leadership = *self.leadership.borrow();
        let applied_index = self.shared.local.machine.applied_index().unwrap_or_default();
        let metrics = self.shared.raft.metrics();
        let metrics = metrics.borrow_watched();
        Status {
            leader: leadership.leader,
            term: leadership.term,
            // openraft's metrics are empty just after a start.
            committed_index: metrics
                .local_committed
                .map_or(0, |log_id| log_id.index)
                .max(applied_index),
            applied_index,
            voting_status,
            is_leader: leadership.is_self,
        }
    }

    /// Whether this member is the leader and no other leader can exist now. A partitioned leader still considers
    /// itself the leader for a while after the others have elected a new one.
    pub fn leads_undisputed(&self) -> bool {
        self.shared.leads_undisputed()
    }

    /// Whether this member votes.
    pub fn voting_status(&self) -> VotingStatus {
        if self.has_left() {
            return VotingStatus::Removed;
        }
        let metrics = self.shared.raft.metrics();
        let newest = &metrics.borrow_watched().membership_config;
        let machine = &self.shared.local.machine;
        VotingStatus::of(self.shared.local.member, newest, &machine.membership.read())
            .wanting(self.shared.placements.own.role)
    }

    /// The newest term seen. Cheap enough to call for every response header.
    pub fn term(&self) -> u64 {
        self.leadership.borrow().term
    }

    /// Whether this member has led or heard from a leader since it started. Unlike [`Self::leadership`], the leader in a
    /// saved vote does not count.
    pub fn has_seen_leader(&self) -> bool {
        self.shared.local.has_seen_leader()
    }

    /// Subscribes to changes of the leader or the term.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.clone()
    }

    /// Follows the forks that this member has detected.
    pub fn forks(&self) -> watch::Receiver<ForkStatus> {
        self.shared.local.forks.status.subscribe()
    }

    /// Client proposals of this member that are waiting for their outcome.
    pub fn proposals_pending(&self) -> usize {
        self.shared.local.machine.waiters.in_flight()
    }

    /// Traffic statistics per peer, ordered by ID. Includes connected peers that are not yet, or no longer,
    /// members.
    pub fn peer_stats(&self) -> Vec<PeerStats> {
        self.shared.local.peer_stats()
    }

    /// Whether a member with this ID was removed from the cluster. For this member, a peer's notice counts too.
    pub fn was_removed(&self, member: MemberId) -> bool {
        let local = &self.shared.local;
        if member.0 == local.member {
            local.is_removed()
        } else {
            local.machine.is_removed(member.0)
        }
    }

    /// The members, by id.
    pub fn members(&self) -> Vec<MemberInfo> {
        self.shared.members()
    }

    /// The voters in the newest membership of the raft log. Cheap enough for every write.
    pub fn voter_set(&self) -> VoterSet<MemberId> {
        let metrics = self.shared.raft.metrics();
        let metrics = metrics.borrow_watched();
        let configurations = metrics.membership_config.get_joint_config();
        VoterSet::joint(configurations.iter().map(|ids| ids.iter().copied().map(MemberId)))
    }

    /// Takes the operator's word that the original at this member's old address no longer runs, and lets the
    /// member take part in raft. Returns whether it was held. The confirmation is not stored.
    ///
    /// # Errors
    /// When the original answers this member or a peer, or has done so before: it may have voted and
    /// acknowledged entries that this directory lacks. Also when the seeds lead to copies.
    pub async fn confirm_move(&self) -> Result<bool, MoveRefused> {
        self.controller.confirm_move().await
    }

    /// Peer URLs that members have announced, this one too, and that the membership does not have yet.
    pub fn announced_peer_urls(&self) -> Vec<String> {
        self.shared.local.hinted()
    }

    /// Adds a member and returns it as it was listed.
    ///
    /// # Errors
    /// [`Error::PeerUrlExist`], [`Error::TooManyLearners`], [`Error::MemberNotEnoughStarted`].
    pub async fn member_add(
        &self,
        peer_urls: Vec<String>,
        is_learner: bool,
    ) -> Result<MemberInfo, Error> {
        let request = MemberAddRequest { peer_ur_ls: peer_urls.clone(), is_learner };
        let mut answer = self.change_members(Method::Add, &request).await?;
        let id = u64::parse(&mut answer).map_err(|error| Error::Internal(error.to_string()))?;
        Ok(MemberInfo { id: MemberId(id), peer_urls, is_learner, ..MemberInfo::default() })
    }

    /// Removes a member; its id is never used again.
    ///
    /// # Errors
    /// [`Error::MemberNotFound`], [`Error::MemberNotEnoughStarted`].
    pub async fn member_remove(&self, id: MemberId) -> Result<(), Error> {
        let request = MemberRemoveRequest { id: id.0 };
        let removing = async { self.change_members(Method::Remove, &request).await.map(|_| ()) };
        self.controller.await_removal(id.0, removing).await
    }

    /// Changes where a member's peers reach it.
    ///
    /// # Errors
    /// [`Error::MemberNotFound`], [`Error::PeerUrlExist`].
    pub async fn member_update(&self, id: MemberId, peer_urls: Vec<String>) -> Result<(), Error> {
        let request = MemberUpdateRequest { id: id.0, peer_ur_ls: peer_urls };
        self.change_members(Method::Update, &request).await.map(|_| ())
    }

    /// Promotes a learner to a voter.
    ///
    /// # Errors
    /// [`Error::MemberNotFound`], [`Error::MemberNotLearner`], [`Error::LearnerNotReady`].
    pub async fn member_promote(&self, id: MemberId) -> Result<(), Error> {
        self.change_members(Method::Promote, &MemberPromoteRequest { id: id.0 }).await.map(|_| ())
    }

    async fn change_members(&self, method: Method, request: &impl Message) -> Result<Bytes, Error> {
        self.controller.request_change(method, request.encode_to_vec().into()).await
    }

    /// Sends a request to the leader's agent, which may be the local one. If the leader fails before it responds,
    /// retries on the next leader until the request timeout.
    ///
    /// # Errors
    /// The leader's error; [`Error::Timeout`] if no leader responds in time.
    pub async fn call_leader(&self, method: u8, payload: Bytes) -> Result<Bytes, Error> {
        self.shared.call_leader(method, payload).await
    }

    /// Transfers leadership to `target` and waits until it is the leader. Priorities then move no leadership for ten
    /// minutes.
    ///
    /// # Errors
    /// [`Error::NotLeader`] when this member does not lead; [`Error::BadLeaderTransferee`] when
    /// `target` is no voter; [`Error::TransferTookTooLong`].
    pub async fn move_leader(&self, target: MemberId) -> Result<(), Error> {
        if !self.leadership.borrow().is_self {
            return Err(Error::NotLeader);
        }
        if !self.shared.membership().voter_ids().any(|id| id == target.0) {
            return Err(Error::BadLeaderTransferee);
        }
        self.shared.backoff.choose(target.0);
        if target.0 == self.shared.local.member {
            return Ok(());
        }
        let limit = 2 * self.shared.election_timeout;
        self.shared.transfer(target, limit).await
    }

    /// Whether this member is a replica or a tiebreaker. A change of users or roles does not wait for those, so it may
    /// arrive here long after its response.
    pub fn may_trail(&self) -> bool {
        self.voting_status() == VotingStatus::Replica || self.shared.placements.own.is_tiebreaker()
    }

    /// Whether this member's restrictions allow `action` now.
    pub fn may(&self, action: Action) -> bool {
        self.shared.local.may(action)
    }

    /// The current restrictions, for reports. A decision asks [`Self::may`].
    pub fn restrictions(&self) -> Vec<Restriction> {
        self.shared.local.machine.participation.restrictions()
    }

    /// Records or lifts a restriction that the agent detects: [`Restriction::DiskFull`] or
    /// [`Restriction::NotCaughtUp`]. Returns whether that was a change.
    pub fn restrict(&self, restriction: Restriction, applies: bool) -> bool {
        self.shared.local.restrict(restriction, applies)
    }

    /// Whether this member is self-healing, that is, joins its cluster automatically.
    pub fn is_self_healing(&self) -> bool {
        self.controller.is_self_healing
    }

    /// The conditions of this member that need an operator.
    pub fn waits(&self) -> &OperatorWaits {
        &self.shared.waits
    }

    /// Number of times that a stalled log disk triggered a leadership transfer.
    pub fn disk_stalls(&self) -> u64 {
        self.shared.stalls.load(Ordering::Relaxed)
    }

    /// Sends a request to the agent of a member, which may be this one. Gives up after `limit`; the member may
    /// still be processing the request then.
    ///
    /// # Errors
    /// The member's error; [`Error::Timeout`]; [`Error::TimeoutDueToConnectionLost`] if the member is unreachable
    /// or its response was lost.
    pub async fn call_member(
        &self,
        id: MemberId,
        method: u8,
        payload: Bytes,
        limit: Duration,
    ) -> Result<Bytes, Error> {
        let answer = self.shared.call(id.0, method, payload, limit);
        let answer = tokio::time::timeout(limit, answer).await;
        answer.map_or(Err(Error::Timeout), |answer| answer.map_err(LinkError::into_etcd))
    }

    /// This member's id.
    pub fn member_id(&self) -> MemberId {
        MemberId(self.shared.local.member)
    }

    /// The member's data directory.
    pub fn data_dir(&self) -> &storage::DataDir {
        &self.shared.local.data_dir
    }

    /// The cluster's id.
    pub fn cluster_id(&self) -> u64 {
        self.shared.local.cluster
    }

    /// Takes one step of physical compaction up to revision `upto`, at most `rows_max` rows; false when nothing is left.
    pub fn compact_step(&self, upto: i64, rows_max: usize) -> bool {
        self.shared.local.machine.compact_step(upto, rows_max)
    }

    /// The size of the database, or of its data if compression has made the database smaller.
    pub fn data_bytes(&self) -> u64 {
        self.shared.pool.database_bytes()
    }

    /// Freezes what this member has applied, with everything it has acknowledged. Blocks on the disk.
    ///
    /// # Errors
    /// When the database cannot be synced or read.
    pub fn freeze(&self) -> io::Result<FrozenState> {
        self.shared.local.machine.freeze(self.cluster_id())
    }

    /// As [`Self::freeze`], with the lengths of the frozen rows.
    ///
    /// # Errors
    /// Also `Interrupted`, while a snapshot is installed.
    pub fn freeze_with_lengths(&self) -> io::Result<(FrozenState, Vec<store::RowLength>)> {
        self.shared.local.machine.freeze_with_lengths(self.cluster_id())
    }

    /// Leaves the cluster gracefully: transfers leadership, completes in-flight commands, asks the leader to remove
    /// this member and marks the data directory as left. The caller must then shut down; the fatal hook is not
    /// called. Takes up to a minute, including leader changes and waiting for other members that are leaving. New
    /// commands block only while the leader handles the removal request.
    ///
    /// # Errors
    /// After an error nothing has changed, and the node keeps running.
    pub async fn leave(&self) -> Result<(), LeaveError> {
        self.controller.leave().await
    }

    /// Whether this member has left. If so, it has completed every accepted command and accepts no more.
    pub fn has_left(&self) -> bool {
        self.shared.departure.is_over()
    }

    /// Removes a member for `reason`, unless that would leave too few alive. Waits up to half a
    /// minute for other operations.
    ///
    /// # Errors
    /// See [`RemoveError`]; after [`RemoveError::NoQuorum`] the outcome is not known.
    pub async fn remove_member(
        &self,
        id: MemberId,
        reason: RemovalReason,
    ) -> Result<(), RemoveError> {
        let asked = RemovalRequest { member: id.0, reason, is_self_requested: false };
        self.controller.await_removal(id.0, self.controller.remove_in_order(asked)).await
    }

    /// The open membership operation, if any, according to this member's applied state.
    pub fn operation(&self) -> Option<Operation> {
        self.controller.operation()
    }

    /// The removed members, ordered by ID.
    pub fn tombstones(&self) -> Vec<Tombstone> {
        self.shared.tombstones()
    }

    /// Time since the last contact with a member. Between the leader and a follower this is the last raft message.
    /// Between followers it is the last response of the process, whose raft may be stalled. `None` for this member
    /// itself and for a member that has not been contacted yet.
    pub fn last_contact(&self, id: MemberId) -> Option<Duration> {
        self.shared.last_contact(id)
    }

    /// The current number of voters. A member that was added as a voter counts once it has caught up.
    pub fn voters(&self) -> usize {
        self.shared.local.machine.membership.read().stored.voter_ids().count()
    }

    /// Number of members whose incarnation is in the applied membership. Lower than the member count only until
    /// every member has connected to the leader.
    pub fn incarnations_recorded(&self) -> usize {
        let membership = self.shared.local.machine.membership.read();
        membership.stored.nodes().filter(|(_, peer)| peer.incarnation.is_some()).count()
    }
}

#[cfg(test)]
impl Node {
    /// Sets whether this member starts elections. It votes either way.
    pub(crate) fn stand_for_election(&self, stands: bool) {
        self.shared.stand_for_election(stands);
    }

    /// The node's shared state.
    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// The node's membership controller.
    pub(crate) fn controller(&self) -> &Arc<Controller> {
        &self.controller
    }

    /// Stops all background tasks, without a leadership transfer or a flush.
    pub(crate) async fn stop_tasks(&self) {
        self.tasks.lock().await.shutdown().await;
    }

    /// Stops so that peers see the same as for a killed process.
    pub(crate) async fn kill(&self) {
        self.shared.stop_being_fatal();
        // Raft may have stopped already.
        let _ = self.shared.raft.shutdown().await;
        self.stop_tasks().await;
    }
}
