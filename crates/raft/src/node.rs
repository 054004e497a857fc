//! A running member: what its parts share, and what the agent asks of it.

mod lifecycle;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use api::Error;
use api::etcdserverpb::{
    MemberAddRequest, MemberPromoteRequest, MemberRemoveRequest, MemberUpdateRequest,
};
use bytes::Bytes;
use futures::future::{BoxFuture, LocalBoxFuture};
use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex as SyncMutex;
use prost::Message;
use storage::{Backend, Log};
use store::{AuthInfo, Command, CommandId, CommandKind, MemberId, Op, Outcome, SharedStore};
use tokio::sync::{Mutex, watch};
use tokio::task::JoinSet;

use crate::candidacy::Candidacy;
use crate::codec::Wire;
use crate::controller::{
    Hold, LeaveError, MoveRefused, Operation, RemovalReason, RemoveError, Retirement, SlowSyncs,
    Tombstone, Unchanged,
};
use crate::departure::Departure;
use crate::failover::Failover;
use crate::group_commit::GroupCommit;
use crate::leadership::{Leadership, Leading};
use crate::log::Pulse;
use crate::machine::FrozenState;
use crate::members::MemberInfo;
use crate::peer::{ForkStatus, Gate, LinkError, Local, Method, PeerStats, Pool};
use crate::read_index::ReadIndex;
use crate::recovery::{RecoverError, Recovered, RecoveryPlan, Survivor};
use crate::snapshot_trigger::SnapshotTrigger;
use crate::stop_reason::StopReason;
use crate::suffrage::Suffrage;
use crate::types::Raft;
use crate::upkeep::Upkeep;
use crate::waits::OperatorWaits;

/// What every part of a running member shares.
pub(crate) struct Shared {
    pub(crate) raft: Raft,
    pub(crate) group_commit: GroupCommit,
    pub(crate) local: Arc<Local>,
    pub(crate) pool: Arc<Pool>,
    pub(crate) log: Log,
    /// What the log has under way; asking does not wait for its disk.
    pub(crate) pulse: Arc<Pulse>,
    /// How often leadership was given away because the log's disk did not answer.
    pub(crate) stalls: AtomicU64,
    pub(crate) leadership: watch::Sender<Leadership>,
    /// The last term in which this member began to give leadership away; 0 is none.
    pub(crate) given_away: AtomicU64,
    pub(crate) failover: Failover,
    pub(crate) candidacy: Candidacy,
    /// What [`Self::alone_since`] was when a read last caught up with all that was acknowledged; 0 is never.
    pub(crate) caught_up_alone: AtomicU64,
    pub(crate) snapshot_trigger: Arc<SnapshotTrigger>,
    /// Keeps appends and the installation of snapshots apart.
    pub(crate) gate: Gate,
    /// Membership changes happen one at a time.
    pub(crate) changing: Mutex<()>,
    pub(crate) departure: Departure,
    pub(crate) hold: Hold,
    /// Since when this member leads.
    pub(crate) leading: SyncMutex<Leading>,
    pub(crate) request_timeout: Duration,
    pub(crate) election_timeout: Duration,
    pub(crate) max_learners: usize,
    pub(crate) strict_reconfig_check: bool,
    pub(crate) upkeep: Upkeep,
    /// It comes to its membership by claims.
    pub(crate) operates_itself: bool,
    pub(crate) slow_syncs: Arc<SlowSyncs>,
    /// Term, newcomer, and how far that has come.
    pub(crate) newcomer_progress: SyncMutex<Unchanged<[u64; 4]>>,
    stopping: AtomicBool,
}

impl Shared {
    /// Raft has ended. That is fatal unless it was asked to: openraft never comes back from it.
    pub(crate) fn stopped(&self, reason: StopReason) {
        self.local.machine.waiters.give_up();
        let is_meant =
            self.stopping.load(Ordering::Acquire) || self.local.leaving.load(Ordering::Acquire);
        if !is_meant {
            self.local.hooks.fatal(reason);
        }
    }
}

/// What a member knows of the consensus right now.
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
    pub suffrage: Suffrage,
    /// This member leads.
    pub is_leader: bool,
}

impl Status {
    /// This member has no vote yet.
    pub fn is_learner(&self) -> bool {
        matches!(self.suffrage, Suffrage::Learner | Suffrage::Joiner)
    }
}

/// A running member; clones are handles to the same one.
#[derive(Clone)]
pub struct Node {
    shared: Arc<Shared>,
    read_index: ReadIndex,
    leadership: watch::Receiver<Leadership>,
    tasks: Arc<Mutex<JoinSet<()>>>,
}

impl Node {
    /// Proposes a request of a client that has not said who it is, as it came over the wire, and
    /// waits until it is applied here.
    ///
    /// # Errors
    /// What applying it answers; [`Error::TooManyRequests`]; the timeouts of etcd's table when the
    /// outcome is unknown.
    pub async fn propose(&self, kind: CommandKind, raw: &[u8]) -> Outcome {
        let command = Command::from_request(self.next_command_id(), None, kind, raw)
            .map_err(|error| Error::InvalidArgument(error.to_string()))?;
        self.propose_command(command).await
    }

    /// Proposes an operation of this member's own: nobody's permission is asked.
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

    /// Proposes an operation that a client wants; `user` is who it is, when it has said so.
    ///
    /// # Errors
    /// As [`Self::propose`], and what the permissions at its place in the log forbid.
    pub async fn propose_op_of_client(&self, user: Option<&AuthInfo>, op: Op) -> Outcome {
        self.propose_command(Command::of_client(self.next_command_id(), user, op)).await
    }

    /// Proposes a command built with [`Self::next_command_id`].
    ///
    /// # Errors
    /// As [`Self::propose`].
    pub async fn propose_command(&self, command: Command) -> Outcome {
        let _stays = self.shared.departure.stay(self.shared.request_timeout).await?;
        self.shared.propose(command).await
    }

    /// A name for a new command of this member.
    pub fn next_command_id(&self) -> CommandId {
        self.shared.local.machine.waiters.next_id()
    }

    /// Returns once everything that was acknowledged before the call can be read here.
    ///
    /// # Errors
    /// [`Error::Timeout`] when no leader confirms itself in time.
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

    /// The database behind it.
    pub fn backend(&self) -> &Backend {
        &self.shared.local.machine.backend
    }

    /// The raft log.
    pub fn log(&self) -> &Log {
        &self.shared.log
    }

    /// What this member knows of the consensus right now.
    pub fn status(&self) -> Status {
        // Before the metrics are held: who reads them twice at once may wait for itself.
        let suffrage = self.suffrage();
        let leadership = *self.leadership.borrow();
        let metrics = self.shared.raft.metrics();
        let metrics = metrics.borrow_watched();
        Status {
            leader: leadership.leader,
            term: leadership.term,
            committed_index: metrics.local_committed.map_or(0, |log_id| log_id.index),
            applied_index: self.shared.local.machine.applied_index().unwrap_or_default(),
            suffrage,
            is_leader: leadership.is_self,
        }
    }

    /// Whether this member leads and no other can at this moment. One that was cut off leads in its own
    /// eyes for a while after the others have elected somebody.
    pub fn leads_undisputed(&self) -> bool {
        self.shared.leads_undisputed()
    }

    /// Whether this member votes.
    pub fn suffrage(&self) -> Suffrage {
        if self.has_left() {
            return Suffrage::Removed;
        }
        let metrics = self.shared.raft.metrics();
        let newest = &metrics.borrow_watched().membership_config;
        let machine = &self.shared.local.machine;
        Suffrage::of(self.shared.local.member, newest, &machine.membership.read())
    }

    /// The newest term seen; cheap enough for every answer's header.
    pub fn term(&self) -> u64 {
        self.leadership.borrow().term
    }

    /// Tells when the leader or the term changes.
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

    /// What has gone over the connections with each peer, by id; also with one that is connected
    /// and not yet, or no longer, a member.
    pub fn peer_stats(&self) -> Vec<PeerStats> {
        self.shared.local.peer_stats()
    }

    /// Whether a member of that id was there once and has been removed.
    pub fn was_removed(&self, member: MemberId) -> bool {
        self.shared.local.machine.is_removed(member.0)
    }

    /// The members, by id.
    pub fn members(&self) -> Vec<MemberInfo> {
        self.shared.members()
    }

    /// Takes the operator's word that the original at this member's old address no longer runs, and lets the
    /// member take part in raft. Returns whether it was held. The confirmation is not stored.
    ///
    /// # Errors
    /// When the original answers this member or a peer, or has done so before: it may have voted and
    /// acknowledged entries that this directory lacks. Also when the seeds lead to copies.
    pub async fn confirm_move(&self) -> Result<bool, MoveRefused> {
        self.shared.confirm_move().await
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
        let local = &self.shared.local;
        match self.change_members(Method::Remove, &MemberRemoveRequest { id: id.0 }).await {
            // The leader ends the connections of a removed member, at times ahead of its answer; but it
            // has said farewell by then.
            Err(Error::TimeoutDueToConnectionLost | Error::Timeout)
                if id.0 == local.member && local.is_removed() =>
            {
                Ok(())
            }
            answer => answer.map(|_| ()),
        }
    }

    /// Changes where a member's peers reach it.
    ///
    /// # Errors
    /// [`Error::MemberNotFound`], [`Error::PeerUrlExist`].
    pub async fn member_update(&self, id: MemberId, peer_urls: Vec<String>) -> Result<(), Error> {
        let request = MemberUpdateRequest { id: id.0, peer_ur_ls: peer_urls };
        self.change_members(Method::Update, &request).await.map(|_| ())
    }

    /// Gives a learner its vote.
    ///
    /// # Errors
    /// [`Error::MemberNotFound`], [`Error::MemberNotLearner`], [`Error::LearnerNotReady`].
    pub async fn member_promote(&self, id: MemberId) -> Result<(), Error> {
        self.change_members(Method::Promote, &MemberPromoteRequest { id: id.0 }).await.map(|_| ())
    }

    async fn change_members(&self, method: Method, request: &impl Message) -> Result<Bytes, Error> {
        self.call_leader(method as u8, request.encode_to_vec().into()).await
    }

    /// Asks the leader's agent (this one, when it leads) something only it knows. One that is gone
    /// before it has answered is followed by the next, for as long as a request may take.
    ///
    /// # Errors
    /// What the leader answers; [`Error::Timeout`] when none does in time.
    pub async fn call_leader(&self, method: u8, payload: Bytes) -> Result<Bytes, Error> {
        self.shared.call_leader(method, payload).await
    }

    /// Hands leadership to `target` and returns when it leads.
    ///
    /// # Errors
    /// [`Error::NotLeader`] when this member does not lead; [`Error::BadLeaderTransferee`] when
    /// `target` is no voter; [`Error::TransferTookTooLong`].
    pub async fn move_leader(&self, target: MemberId) -> Result<(), Error> {
        if !self.leadership.borrow().is_self {
            return Err(Error::NotLeader);
        }
        if target.0 == self.shared.local.member {
            return Ok(());
        }
        if !self.shared.membership().voter_ids().any(|id| id == target.0) {
            return Err(Error::BadLeaderTransferee);
        }
        let limit = 2 * self.shared.election_timeout;
        self.shared.transfer(target, limit).await
    }

    /// Gives leadership to the voter with the longest log that is alive, not corrupt and none of
    /// `avoid`, and returns when it leads.
    ///
    /// # Errors
    /// As [`Self::move_leader`]; [`Error::BadLeaderTransferee`] when there is nobody to give it to.
    pub async fn resign(&self, avoid: &[MemberId]) -> Result<(), Error> {
        let successor = self.shared.best_successor(avoid).ok_or(Error::BadLeaderTransferee)?;
        self.move_leader(successor).await
    }

    /// Whether this member comes to its membership by itself.
    pub fn operates_itself(&self) -> bool {
        self.shared.operates_itself
    }

    /// The conditions of this member that need an operator.
    pub fn waits(&self) -> &OperatorWaits {
        &self.shared.upkeep.waits
    }

    /// Whether this member stands for elections; it votes either way.
    pub fn stand_for_election(&self, stands: bool) {
        self.shared.stand_for_election(stands);
    }

    /// How often this member gave leadership away because the disk of its log did not answer.
    pub fn disk_stalls(&self) -> u64 {
        self.shared.stalls.load(Ordering::Relaxed)
    }

    /// Asks the agent of a member, which may be this one. What nobody answers in `limit` is given
    /// up; the other side may still be at it.
    ///
    /// # Errors
    /// What the member answers; [`Error::Timeout`]; [`Error::TimeoutDueToConnectionLost`] when it
    /// cannot be reached or its answer did not arrive.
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

    /// The cluster's id.
    pub fn cluster_id(&self) -> u64 {
        self.shared.local.cluster
    }

    /// The ids that the cluster had before it was recovered, the newest last.
    pub fn parents(&self) -> Vec<u64> {
        self.shared.local.machine.membership.read().lineage.parents.clone()
    }

    /// Takes one step of physical compaction up to revision `upto`, at most `rows_max` rows; false when nothing is left.
    pub fn compact_step(&self, upto: i64, rows_max: usize) -> bool {
        self.shared.local.machine.compact_step(upto, rows_max)
    }

    /// Freezes what this member has applied, with everything it has acknowledged. Blocks on the disk.
    ///
    /// # Errors
    /// When the database cannot be synced or read.
    pub fn freeze(&self) -> io::Result<FrozenState> {
        self.shared.local.machine.freeze()
    }

    /// Leaves the cluster in order: hands leadership over, finishes its clients' commands, has the leader
    /// remove this member and marks the directory as left. What remains is to shut down. The fatal hook
    /// is not called. Takes up to a minute, with every change of leader and every other leaver in
    /// between; commands that come meanwhile wait only while the leader is being asked.
    ///
    /// # Errors
    /// Then nothing has changed, and the node runs on.
    pub async fn leave(&self) -> Result<(), LeaveError> {
        self.shared.leave().await
    }

    /// Whether this member has left. It has finished every command that it took, and takes no other.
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
        let asked = Retirement { member: id.0, reason, is_own_wish: false };
        self.shared.remove_in_order(asked).await
    }

    /// What the leader is doing with the members, as far as this member has applied. `None` when
    /// nothing is open.
    pub fn operation(&self) -> Option<Operation> {
        self.shared.operation()
    }

    /// The members that are no more, by id.
    pub fn tombstones(&self) -> Vec<Tombstone> {
        self.shared.tombstones()
    }

    /// How long ago a member was heard of. Of the leader, and for the leader of everybody, that is
    /// their raft's last sign; for others the last answer of a process whose raft may stand still.
    /// `None` when this member cannot tell: about itself, and about one it has not asked yet.
    pub fn last_contact(&self, id: MemberId) -> Option<Duration> {
        self.shared.last_contact(id)
    }

    /// Members that have a vote now; one that was added as a voter gets its vote when it has caught
    /// up.
    pub fn voters(&self) -> usize {
        self.shared.local.machine.membership.read().stored.voter_ids().count()
    }

    /// Members whose data directory the applied membership names. Less than all of them only until
    /// the leader has met them all.
    pub fn incarnations_recorded(&self) -> usize {
        let membership = self.shared.local.machine.membership.read();
        membership.stored.nodes().filter(|(_, peer)| peer.incarnation.is_some()).count()
    }

    /// Returns when a cluster that this member has recovered by itself has enough voters to serve clients;
    /// at once for any other.
    pub async fn leave_quarantine(&self) {
        self.shared.leave_quarantine().await;
    }

    /// Asks the other members for the state of their logs, to decide on a recovery. Takes a few seconds at most.
    pub fn recovery_plan(&self) -> BoxFuture<'_, RecoveryPlan> {
        Box::pin(self.shared.recovery_plan())
    }

    /// Shuts this member down and recovers its data directory as [`Survivor::recover`] does. The directory stays
    /// locked throughout. Blocks on the disk.
    ///
    /// # Errors
    /// As [`Survivor::open`] and [`Survivor::recover`].
    pub fn recover(
        &self,
        revisions_skipped: i64,
        now_s: u64,
    ) -> LocalBoxFuture<'_, Result<Recovered, RecoverError>> {
        Box::pin(async move {
            self.shutdown().await;
            let local = &self.shared.local;
            let survivor = Survivor::of(local.data_dir.clone())?;
            survivor.recover(local.machine.store_options.clone(), revisions_skipped, now_s).await
        })
    }

    /// What earlier members in this data directory left, oldest first.
    pub fn archives(&self) -> Vec<PathBuf> {
        self.shared.local.data_dir.archives().unwrap_or_else(|error| {
            tracing::warn!(%error, "the archives cannot be listed");
            Vec::new()
        })
    }
}

impl Shared {
    /// See [`Node::last_contact`].
    fn last_contact(&self, id: MemberId) -> Option<Duration> {
        let leadership = *self.leadership.borrow();
        let heard = self.local.last_heard(id.0);
        if id.0 == self.local.member {
            None
        } else if leadership.is_self {
            heard.or_else(|| self.leads_since().map(|since| since.elapsed()))
        } else if leadership.leader == Some(id) {
            Some(self.local.silence())
        } else {
            let is_news = |heard: &Duration| *heard < 2 * self.election_timeout;
            heard.filter(is_news).or_else(|| self.local.unanswered(id.0))
        }
    }
}

#[cfg(test)]
impl Node {
    /// What the parts share.
    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Ends everything that runs beside raft, with nothing handed over and nothing flushed.
    pub(crate) async fn stop_tasks(&self) {
        self.tasks.lock().await.shutdown().await;
    }

    /// Ends like a process that is killed, as the others see it.
    pub(crate) async fn kill(&self) {
        self.shared.stop_being_fatal();
        // It may have ended by itself.
        let _ = self.shared.raft.shutdown().await;
        self.stop_tasks().await;
    }
}

#[cfg(test)]
impl Shared {
    /// From here on the end of raft is not reported.
    pub(crate) fn stop_being_fatal(&self) {
        self.stopping.store(true, Ordering::Release);
    }
}
