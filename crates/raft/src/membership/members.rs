//! Membership changes. Only the leader makes them, one at a time; other members forward the request.
//!
//! Adding a voter never causes quorum loss. The new member votes immediately if that cannot affect the quorum.
//! Otherwise it joins as a learner and is promoted automatically (docs/design/decisions/0004). Clients see it as the voter
//! it is going to be.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::model::member_info::MemberInfo;
use api::Error;
use api::etcdserverpb::{
    MemberAddRequest, MemberPromoteRequest, MemberRemoveRequest, MemberUpdateRequest,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use health::{VoterSet, quorum_size};
use openraft::ChangeMembers;
use openraft::errors::{ClientWriteError, RaftError};
use prost::Message;
use tokio::time::Instant;

use super::Controller;
use super::admission::Liveness;
use super::disk_checks::DiskCheck;
use super::pinning::UnrecordedIncarnations;
use super::quorum::is_majority_alive;
use crate::model::codec::Wire;
use crate::model::ids::joining_member_id;
use crate::model::participation::Action;
use crate::model::placement::WantedRole;
use crate::model::types::{Peer, StoredMembership, TypeConfig};
use crate::peer::{LinkError, Method, REACHES, REPORT};

/// How often the leader checks whether a member that awaits promotion has caught up.
pub(crate) const PROMOTION_PAUSE: Duration = Duration::from_millis(100);

/// Polling interval while waiting for heartbeat responses.
pub(super) const CONTACT_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A joining member is promoted once it is at most this many entries behind the leader.
const CAUGHT_UP_ENTRIES: u64 = 1_000;

impl Controller {
    /// Handles a call from a peer. Membership changes are accepted only on the leader.
    pub(crate) async fn answer_call(
        &self,
        from: u64,
        method: u8,
        payload: Bytes,
    ) -> Result<Bytes, Error> {
        match (method, Method::from_byte(method)) {
            (REACHES, _) => Ok(self.ping(parse(payload)?).await.to_bytes()),
            (REPORT, _) => Ok(self.report().to_bytes()),
            (_, Some(method)) => self.answer_change(method, payload).await,
            (_, None) => self.shared.answer_query(from, method, payload).await,
        }
    }

    /// Sends a membership change to the leader, which may be this member.
    pub(crate) async fn request_change(
        &self,
        method: Method,
        payload: Bytes,
    ) -> Result<Bytes, Error> {
        let send = |leader| {
            let payload = payload.clone();
            async move {
                if leader == self.shared.local.member {
                    return self.answer_change(method, payload).await.map_err(LinkError::Failed);
                }
                self.shared
                    .call_peer(leader, method as u8, payload, self.shared.request_timeout)
                    .await
            }
        };
        self.shared.retry_on_leader(true, send).await
    }

    async fn answer_change(&self, method: Method, payload: Bytes) -> Result<Bytes, Error> {
        if !self.shared.leadership.borrow().is_self || !self.shared.local.may(Action::Lead) {
            // Nothing has started yet, so the forwarding member can retry on the next leader.
            return Err(Error::NotLeader);
        }
        // The caller stops waiting after the request timeout, and a change must not be made after that.
        let one_at_a_time = tokio::time::timeout(self.shared.request_timeout, self.changing.lock())
            .await
            .map_err(|_| Error::Timeout)?;
        let changed =
            tokio::time::timeout(self.shared.request_timeout, self.change(method, payload));
        let answer = changed.await.unwrap_or(Err(Error::Timeout));
        drop(one_at_a_time);
        // A joining member repeats its request, and acts on no other member's state.
        if answer.is_ok() && method != Method::JoinRequest {
            self.shared.propagate().await;
        }
        answer
    }

    /// Boxed for the same reason as [`crate::Node::start`].
    fn change(&self, method: Method, payload: Bytes) -> BoxFuture<'_, Result<Bytes, Error>> {
        Box::pin(async move {
            // Each check counts the voters after the change, which a joint configuration leaves open.
            if self.shared.membership().get_joint_config().len() > 1 {
                self.settle().await?;
            }
            match method {
                Method::Add => self.add(decode(payload)?).await,
                Method::Remove => self.remove(decode(payload)?).await,
                Method::Update => self.update(decode(payload)?).await,
                Method::Promote => self.promote(decode(payload)?).await,
                Method::JoinRequest => {
                    Ok(self.handle_forwarded_join(&parse(payload)?).await.to_bytes())
                }
                Method::Retire => self.handle_removal_request(parse(payload)?).await,
            }
        })
    }

    async fn add(&self, request: MemberAddRequest) -> Result<Bytes, Error> {
        let members = self.shared.members();
        if self.strict_reconfig_check {
            if !request.is_learner {
                check_started(&members, Change::Add)?;
            }
            self.check_majority_with_one_more(&members).await?;
        }
        self.check_urls_are_new(&request.peer_ur_ls, None, &members)?;
        let learners = members.iter().filter(|it| !it.is_to_vote && !it.is_replica).count();
        if request.is_learner && learners >= self.max_learners {
            return Err(Error::TooManyLearners);
        }
        let id = self.unused_id(&request.peer_ur_ls);
        let becomes_voter = !request.is_learner;
        let peer = Peer { peer_urls: request.peer_ur_ls, becomes_voter, incarnation: None };
        self.add_to_membership(id, peer).await?;
        Ok(id.to_bytes())
    }

    async fn remove(&self, request: MemberRemoveRequest) -> Result<Bytes, Error> {
        let members = self.shared.members();
        let member = find(&members, request.id)?;
        if member.is_to_vote && self.strict_reconfig_check {
            check_started(&members, Change::Remove(request.id))?;
            self.check_majority_without(request.id).await?;
        }
        self.remove_from_membership(request.id).await.map(|()| Bytes::new())
    }

    async fn update(&self, request: MemberUpdateRequest) -> Result<Bytes, Error> {
        let members = self.shared.members();
        find(&members, request.id)?;
        self.check_urls_are_new(&request.peer_ur_ls, Some(request.id), &members)?;
        let membership = self.shared.membership();
        let known = membership.get_node(&request.id).ok_or(Error::MemberNotFound)?;
        let peer = Peer { peer_urls: request.peer_ur_ls, ..known.clone() };
        self.change_membership(ChangeMembers::SetNodes(BTreeMap::from([(request.id, peer)]))).await
    }

    async fn promote(&self, request: MemberPromoteRequest) -> Result<Bytes, Error> {
        let members = self.shared.members();
        let member = find(&members, request.id)?;
        let (matching, last) = self.shared.progress_of(request.id);
        // etcd's criterion: 90% of the leader's log. etcd checks this first, even for a voter.
        let has_log = member.id.0 == self.shared.local.member
            || matching.saturating_mul(10) >= last.saturating_mul(9);
        if !has_log {
            return Err(Error::LearnerNotReady);
        }
        // Reject a learner that caught up and then failed, if promoting it would cause quorum loss.
        let voters = self.shared.membership();
        let voters = voters.voter_ids().chain([request.id]).map(|id| (id, self.liveness_of(id)));
        let is_gone = self.liveness_of(request.id) == Liveness::Silent;
        if is_gone && !is_majority_alive(&voters.collect::<Vec<_>>()) {
            return Err(Error::LearnerNotReady);
        }
        if self.strict_reconfig_check {
            check_started(&members, Change::Promote)?;
        }
        if member.votes {
            return Err(Error::MemberNotLearner);
        }
        if member.placement.as_ref().is_some_and(|it| it.role == WantedRole::Replica) {
            return Err(Error::InvalidArgument(format!(
                "member {} runs with --replica; restart it without that flag to let it vote",
                member.name
            )));
        }
        self.give_vote(request.id).await.map(|()| Bytes::new())
    }

    /// Performs the next pending membership task, if any: completes a joint configuration left by an earlier
    /// leader, records incarnations, advances the open operation, or promotes a manually added member. Returns
    /// whether to call again soon.
    pub(crate) async fn maintain_members(&self) -> bool {
        if self.due().is_nothing() {
            return false;
        }
        let Ok(_one_at_a_time) = self.changing.try_lock() else { return true };
        // Check again under the lock. Another change may have happened since, and recording the incarnation of a
        // removed member would add it back.
        let due = self.due();
        if self.shared.leads_for_certain() {
            let doing =
                tokio::time::timeout(self.shared.request_timeout, self.run_pending_tasks(due));
            if let Ok(Err(error)) = doing.await {
                tracing::info!(%error, "membership change is not complete yet");
            }
        }
        true
    }

    fn due(&self) -> PendingTasks {
        let membership = self.shared.membership();
        PendingTasks {
            half_done: membership.get_joint_config().len() > 1,
            operation: self.shared.open_operation().is_some(),
            joining_members: joining_members(&membership),
            unrecorded: self.unrecorded_incarnations(&membership),
        }
    }

    async fn run_pending_tasks(&self, due: PendingTasks) -> Result<(), Error> {
        if due.half_done {
            return self.settle().await;
        }
        // This comes first: the member may already vote, and its vote must count from one data directory only.
        if self.is_time_to_record(&due.unrecorded) {
            return self.record_incarnations(due.unrecorded).await;
        }
        if due.operation {
            return self.drive().await.map(|_| ());
        }
        match self.next_voter(&due.joining_members) {
            Some(id) => self.give_vote(id).await,
            None => Ok(()),
        }
    }

    /// Whether a joining member can be promoted. The quorum may then depend on it, so it must be both caught up and
    /// alive.
    pub(crate) fn has_caught_up(&self, id: u64) -> bool {
        let (matching, last) = self.shared.progress_of(id);
        matching > 0
            && matching + CAUGHT_UP_ENTRIES >= last
            && self.liveness_of(id) == Liveness::Alive
    }

    /// The responsive voters must form a quorum of the cluster including the new member, which does not respond
    /// yet. This is etcd's rule. A single member may always add another.
    async fn check_majority_with_one_more(&self, members: &[MemberInfo]) -> Result<(), Error> {
        let voters = members.iter().filter(|member| member.is_to_vote).map(|member| member.id.0);
        let voters: Vec<u64> = voters.collect();
        let majority = quorum_size(voters.len() + 1);
        let is_enough = |answers: &dyn Fn(u64) -> bool| {
            voters.iter().filter(|id| answers(**id)).count() >= majority
        };
        if voters.len() == 1 || self.hear_until(is_enough).await {
            Ok(())
        } else {
            Err(Error::Unhealthy)
        }
    }

    /// The remaining live voters must form a quorum of the remaining voters. Otherwise neither the removal nor
    /// anything after it could be committed. Unless `member` is known to be faulty, only voters with sound disks count.
    pub(crate) async fn check_majority_without(&self, member: u64) -> Result<(), Error> {
        let membership = self.shared.membership();
        let others: Vec<u64> = membership.voter_ids().filter(|id| *id != member).collect();
        let is_voter = membership.voter_ids().any(|id| id == member);
        let checks = if is_voter { self.check_voters_disks().await } else { BTreeMap::new() };
        // The quorum does not depend on an impaired voter any more than before if a faulty voter is removed.
        let is_faulty = checks.get(&member) == Some(&DiskCheck::Impaired)
            || self.liveness_of(member) == Liveness::Silent;
        let is_sound =
            |id: u64| !is_voter || is_faulty || checks.get(&id) == Some(&DiskCheck::Sound);
        let began: BTreeMap<_, _> =
            others.iter().map(|id| (*id, self.shared.progress_of(*id))).collect();
        // A member whose disk hangs still responds.
        let stores_entries = |id: u64| {
            let ((before, last), (matched, _)) = (began[&id], self.shared.progress_of(id));
            id == self.shared.local.member || matched >= last || matched > before
        };
        let is_enough = |answers: &dyn Fn(u64) -> bool| {
            let counts = |id: &&u64| {
                answers(**id)
                    && stores_entries(**id)
                    && is_sound(**id)
                    && self.takes_part(**id, &membership)
            };
            others.is_empty() || VoterSet::new(&others).is_quorum(counts)
        };
        if self.hear_until(is_enough).await { Ok(()) } else { Err(Error::Unhealthy) }
    }

    /// Whether enough members respond to a heartbeat from now on, within an election timeout. Earlier responses do
    /// not count: the member may have failed since.
    async fn hear_until(&self, is_enough: impl Fn(&dyn Fn(u64) -> bool) -> bool) -> bool {
        let began = Instant::now();
        loop {
            let elapsed = began.elapsed();
            let answers = |id| {
                id == self.shared.local.member
                    || self.shared.local.last_heard(id).is_some_and(|silence| silence < elapsed)
            };
            if is_enough(&answers) {
                return true;
            }
            // A deposed leader gets no heartbeat responses, and the request should be retried on the next leader.
            if elapsed >= self.shared.election_timeout || !self.shared.leadership.borrow().is_self {
                return false;
            }
            tokio::time::sleep(CONTACT_POLL_INTERVAL).await;
        }
    }

    fn check_urls_are_new(
        &self,
        urls: &[String],
        of: Option<u64>,
        members: &[MemberInfo],
    ) -> Result<(), Error> {
        let taken = members
            .iter()
            .filter(|member| Some(member.id.0) != of)
            .flat_map(|member| &member.peer_urls)
            .any(|url| urls.contains(url));
        if taken { Err(Error::PeerUrlExist) } else { Ok(()) }
    }

    pub(crate) fn unused_id(&self, urls: &[String]) -> u64 {
        let membership = self.shared.local.machine.membership.read();
        loop {
            // With 64 random bits, the first attempt almost always succeeds.
            let id = joining_member_id(urls, self.shared.local.cluster).0;
            let known = membership.has_tombstone(id) || membership.stored.get_node(&id).is_some();
            if id != 0 && !known {
                return id;
            }
        }
    }
}

/// The leader's pending membership tasks.
struct PendingTasks {
    half_done: bool,
    operation: bool,
    joining_members: Vec<u64>,
    unrecorded: UnrecordedIncarnations,
}

impl PendingTasks {
    /// Members that have never connected do not count: their first connection wakes the leader.
    fn is_nothing(&self) -> bool {
        !self.half_done
            && !self.operation
            && self.joining_members.is_empty()
            && self.unrecorded.known.is_empty()
    }
}

/// Learners that await automatic promotion.
fn joining_members(membership: &StoredMembership) -> Vec<u64> {
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    membership
        .nodes()
        .filter(|(id, peer)| peer.becomes_voter && !voters.contains(id))
        .map(|(id, _)| *id)
        .collect()
}

/// A proposed change to the voters, as clients see them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    /// Adds a voter that has not started.
    Add,
    /// Promotes a learner.
    Promote,
    /// Removes the member with this ID.
    Remove(u64),
}

/// etcd's `--strict-reconfig-check`: the members that have started must be a majority of the voters
/// after the change, whether they are alive or not. Going from one to two is allowed all the same.
fn check_started(members: &[MemberInfo], change: Change) -> Result<(), Error> {
    let stays = |member: &&MemberInfo| change != Change::Remove(member.id.0);
    let voters = members.iter().filter(|member| member.is_to_vote).filter(stays);
    let (mut total, mut started) = (0, 0);
    for voter in voters {
        total += 1;
        started += usize::from(voter.is_started());
    }
    match change {
        Change::Add if (total, started) == (1, 1) => return Ok(()),
        Change::Add => total += 1,
        Change::Promote => (total, started) = (total + 1, started + 1),
        Change::Remove(_) => {}
    }
    if started >= quorum_size(total) { Ok(()) } else { Err(Error::MemberNotEnoughStarted) }
}

fn find(members: &[MemberInfo], id: u64) -> Result<&MemberInfo, Error> {
    members.iter().find(|member| member.id.0 == id).ok_or(Error::MemberNotFound)
}

fn decode<M: Message + Default>(payload: Bytes) -> Result<M, Error> {
    M::decode(payload).map_err(|error| Error::InvalidArgument(error.to_string()))
}

fn parse<W: Wire>(mut payload: Bytes) -> Result<W, Error> {
    W::parse(&mut payload).map_err(|error| Error::InvalidArgument(error.to_string()))
}

type ChangeFailed = RaftError<TypeConfig, ClientWriteError<TypeConfig>>;

pub(crate) fn change_error(error: ChangeFailed) -> Error {
    match error {
        RaftError::Fatal(_) => Error::Stopped,
        RaftError::APIError(ClientWriteError::ForwardToLeader(_)) => Error::LeaderChanged,
        RaftError::APIError(error) => {
            Error::Unavailable(format!("etcdserver: membership change refused: {error}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use store::{MemberAttributes, MemberId};

    use super::*;
    use crate::model::member_info::listed;
    use crate::model::types::Membership;

    fn member(id: u64, started: bool, is_learner: bool) -> MemberInfo {
        let name = if started { id.to_string() } else { String::new() };
        let is_to_vote = !is_learner;
        MemberInfo { id: MemberId(id), name, is_learner, is_to_vote, ..MemberInfo::default() }
    }

    #[test]
    fn a_change_needs_a_quorum_of_started_voters_afterwards() {
        let too_few = Err(Error::MemberNotEnoughStarted);
        let one = [member(1, true, false)];
        assert_eq!(check_started(&one, Change::Add), Ok(()));
        assert_eq!(check_started(&one, Change::Promote), Ok(()));
        assert_eq!(check_started(&one, Change::Remove(1)), too_few);
        let two = [member(1, true, false), member(2, false, false)];
        assert_eq!(check_started(&two, Change::Add), too_few);
        assert_eq!(check_started(&two, Change::Promote), Ok(()));
        assert_eq!(check_started(&two, Change::Remove(2)), Ok(()));
        assert_eq!(check_started(&two, Change::Remove(1)), too_few);
        let learner = [member(1, true, false), member(2, false, true)];
        assert_eq!(check_started(&learner, Change::Add), Ok(()));
    }

    /// A member that is catching up serves no clients yet, and clients pick their endpoints from this list.
    #[test]
    fn a_member_that_was_added_as_a_voter_is_a_learner_while_it_runs_without_a_vote() {
        let peer = |becomes_voter| Peer { becomes_voter, ..Peer::default() };
        let nodes =
            BTreeMap::from([(1, peer(true)), (2, peer(true)), (3, peer(true)), (4, peer(false))]);
        let membership = Membership::new(vec![BTreeSet::from([1])], nodes).expect("1 is a node");
        let named = |id| MemberAttributes {
            member: MemberId(id),
            name: id.to_string(),
            client_urls: Vec::new(),
        };
        let members = listed(&StoredMembership::new(None, membership), &[named(1), named(2)]);
        let seen =
            members.iter().map(|member| (member.is_learner, member.votes, member.is_to_vote));
        let expected =
            [(false, true, true), (true, false, true), (false, false, true), (true, false, false)];
        assert!(seen.eq(expected), "{members:?}");
    }
}
