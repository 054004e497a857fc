//! Graceful removal of a member, at its own request (leave) or another's (remove).

use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use bytes::{Bytes, BytesMut};
use storage::MembershipStatus;
use thiserror::Error;
use tokio::time::Instant;

use super::Controller;
use super::drive::new_operation;
use super::quorum::{RemovalRisk, check_removal, is_unclear};
use super::removals::due_before_leave;
use super::roles::{self, RoleChange};
use crate::model::codec::{DecodeError, Wire, wire_struct};
use crate::model::member_info::MemberInfo;
use crate::model::operation::{OpenOperation, OperationKind, RemovalReason};
use crate::model::placement::WantedRole;
use crate::model::timers::LEARNER_SILENCE_MAX;
use crate::peer::Method;

/// Timeout for leaving, including any leader changes.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(60);

// A failed joining member blocks a leave, so it must be removed before the leave times out.
const _: () = assert!(LEARNER_SILENCE_MAX.as_secs() + 10 < LEAVE_TIMEOUT.as_secs());

/// How long a removal waits for other operations.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(30);

/// Pause before the leader is asked again.
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// Why a member did not leave. It is still a member.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum LeaveError {
    /// No voter would remain.
    #[error("this is the last voting member; it cannot leave, stop it instead")]
    LastVoter,
    /// There is no leader, or the leader did not respond in time.
    #[error(
        "no quorum confirmed the leave request in time: {0}; start the members that are down and try again"
    )]
    NoQuorum(String),
    /// The leader refuses, or the disk failed.
    #[error("{0}")]
    Failed(String),
}

/// Why a member was not removed.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum RemoveError {
    /// There is no such member.
    #[error("no such member; check the member list")]
    NotFound,
    /// No voter would remain.
    #[error("this is the last voting member; it cannot be removed")]
    LastVoter,
    /// The removal could cause quorum loss, or another operation blocks it.
    #[error("{0}")]
    Unsafe(String),
    /// There is no leader, or the leader did not respond in time.
    #[error("no quorum confirmed the removal in time: {0}")]
    NoQuorum(String),
}

/// A removal request to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RemovalRequest {
    pub(crate) member: u64,
    pub(crate) reason: RemovalReason,
    /// The member is requesting its own removal.
    pub(crate) is_self_requested: bool,
}

/// The leader's decision on a removal request.
#[derive(Clone, Debug, PartialEq, Eq)]
enum RemovalVerdict {
    /// The member has been removed.
    Removed,
    NotFound,
    LastVoter,
    Unsafe(String),
    /// The removal cannot start yet; the requester should retry.
    Busy(String),
}

/// The leader's decision, and whether the member may be removed before the requester retries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RemovalReply {
    verdict: RemovalVerdict,
    is_under_way: bool,
}

wire_struct!(RemovalReply { verdict, is_under_way });

wire_struct!(RemovalRequest { member, reason, is_self_requested });

impl Wire for RemovalVerdict {
    fn put(&self, buffer: &mut BytesMut) {
        let (number, text) = match self {
            Self::Removed => (0u8, ""),
            Self::NotFound => (1, ""),
            Self::LastVoter => (2, ""),
            Self::Unsafe(text) => (3, text.as_str()),
            Self::Busy(text) => (4, text.as_str()),
        };
        number.put(buffer);
        text.to_owned().put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let (number, text) = (u8::parse(bytes)?, String::parse(bytes)?);
        Ok(match number {
            0 => Self::Removed,
            1 => Self::NotFound,
            2 => Self::LastVoter,
            3 => Self::Unsafe(text),
            4 => Self::Busy(text),
            _ => return Err(DecodeError::Undefined("the removal response")),
        })
    }
}

impl Controller {
    /// Handles a removal request on the leader. The caller holds `changing`.
    pub(crate) async fn handle_removal_request(
        &self,
        asked: RemovalRequest,
    ) -> Result<Bytes, Error> {
        if asked.is_self_requested {
            self.remove_silent_undesired(asked.member).await?;
        }
        let verdict = self.retire(asked).await?;
        // A newly elected leader may yet find that its predecessor started the removal.
        let is_under_way = !self.shared.leads_for_certain()
            || self.shared.open_operation().is_some_and(|open| is_about(&open, asked.member))
            || self.shared.membership().get_node(&asked.member).is_none();
        Ok(RemovalReply { verdict, is_under_way }.to_bytes())
    }

    /// Removes the voters that are [`due_before_leave`], as far as that is possible now. The leaver repeats its
    /// request while they block it.
    async fn remove_silent_undesired(&self, leaver: u64) -> Result<(), Error> {
        let due = due_before_leave(&self.cluster_view(), leaver);
        if due.is_empty() || self.reports(leaver).await.values().any(|report| report.is_paused) {
            return Ok(());
        }
        for member in due {
            let reason = RemovalReason::ScaleIn;
            self.retire(RemovalRequest { member, reason, is_self_requested: false }).await?;
        }
        Ok(())
    }

    async fn retire(&self, asked: RemovalRequest) -> Result<RemovalVerdict, Error> {
        if self.shared.local.machine.is_removed(asked.member) {
            return Ok(RemovalVerdict::Removed);
        }
        if !self.shared.leads_for_certain() {
            return Ok(RemovalVerdict::Busy("the leader has only just been elected".to_owned()));
        }
        let membership = self.shared.membership();
        if membership.get_node(&asked.member).is_none() {
            // A removal that is in the log but not committed may be rolled back.
            let applied = self.shared.local.machine.membership.read();
            if applied.stored.get_node(&asked.member).is_some() {
                return Ok(RemovalVerdict::Busy("the removal is not committed yet".to_owned()));
            }
            return Ok(RemovalVerdict::NotFound);
        }
        let voters = self.liveness_of_voters(asked.member);
        match check_removal(&voters, asked.member) {
            Ok(()) => {}
            Err(RemovalRisk::LastVoter) => return self.replace_last_voter().await,
            Err(RemovalRisk::QuorumLoss { .. }) if is_unclear(&voters) => {
                let why = "a remaining member has not caught up, has a stalled or full disk, or its liveness is not known yet";
                return Ok(RemovalVerdict::Busy(why.to_owned()));
            }
            Err(RemovalRisk::QuorumLoss { alive, voters }) => {
                return Ok(RemovalVerdict::Unsafe(format!(
                    "only {alive} of the {voters} remaining voting members are alive; start the others or \
                     remove them first"
                )));
            }
        }
        if let Some(open) = self.shared.open_operation()
            && !is_about(&open, asked.member)
        {
            let (kind, name) = (open.kind.as_str(), &open.name);
            return Ok(RemovalVerdict::Busy(format!(
                "the {kind} operation for member {name:?} is in progress"
            )));
        }
        if self.check_majority_without(asked.member).await.is_err() {
            return Ok(RemovalVerdict::Busy("a remaining member does not respond".to_owned()));
        }
        self.carry_out(asked).await
    }

    /// The last voter can go once a replica has a vote. The requester then asks again.
    async fn replace_last_voter(&self) -> Result<RemovalVerdict, Error> {
        let now = self.cluster_view();
        let Some(replica) = roles::next_voter(&now).filter(|_| !now.is_paused) else {
            return Ok(RemovalVerdict::LastVoter);
        };
        self.change_role(RoleChange::Promote(replica)).await?;
        Ok(RemovalVerdict::Busy("a replica is taking the last voter's place".to_owned()))
    }

    /// Records and runs the removal. It replaces any open operation on the same member, such as its join.
    async fn carry_out(&self, asked: RemovalRequest) -> Result<RemovalVerdict, Error> {
        let expected = self.shared.open_operation().map(|open| open.id);
        let kind =
            if asked.is_self_requested { OperationKind::Leave } else { OperationKind::Remove };
        let operation = OpenOperation {
            reason: asked.reason,
            ..new_operation(kind, asked.member, &self.name_of(asked.member))
        };
        let name = &operation.name;
        tracing::info!(kind = kind.as_str(), %name, reason = %asked.reason, "removing a member");
        self.record(expected, Some(operation)).await?;
        if asked.member == self.shared.local.member {
            // This member stops being the leader once it is removed, so the next leader closes the operation.
            self.remove_from_membership(asked.member).await?;
        } else {
            self.drive().await?;
        }
        Ok(if self.shared.local.machine.is_removed(asked.member) {
            RemovalVerdict::Removed
        } else {
            RemovalVerdict::Busy("the set of live members has just changed".to_owned())
        })
    }

    pub(super) fn name_of(&self, member: u64) -> String {
        let attributes = self.shared.local.machine.store.read(|store| store.members());
        attributes
            .iter()
            .find(|known| known.member.0 == member)
            .map(|known| known.name.clone())
            .unwrap_or_default()
    }

    /// Sends the removal request to the leader, and retries until the member is removed.
    ///
    /// # Errors
    /// On timeout, the last obstacle. A rejection that retrying cannot change is returned immediately.
    pub(crate) async fn remove_in_order(&self, asked: RemovalRequest) -> Result<(), RemoveError> {
        let deadline = Instant::now() + REMOVE_TIMEOUT;
        loop {
            let verdict = self.request_removal(asked, deadline).await.map(|reply| reply.verdict);
            let refusal = match verdict {
                Ok(RemovalVerdict::Removed) => return Ok(()),
                Ok(RemovalVerdict::NotFound) => return Err(RemoveError::NotFound),
                Ok(RemovalVerdict::LastVoter) => return Err(RemoveError::LastVoter),
                Ok(RemovalVerdict::Unsafe(text)) => return Err(RemoveError::Unsafe(text)),
                Ok(RemovalVerdict::Busy(text)) => RemoveError::Unsafe(text),
                Err(error) => RemoveError::NoQuorum(error.to_string()),
            };
            if Instant::now() + ASK_AGAIN >= deadline {
                return Err(refusal);
            }
            tokio::time::sleep(ASK_AGAIN).await;
        }
    }

    /// Awaits `request`, which removes `member`. If that is this member, the request succeeds as soon as the removal
    /// is known here: the leader's response may be lost, and this member exits before a retry could succeed.
    pub(crate) async fn await_removal<E>(
        &self,
        member: u64,
        request: impl Future<Output = Result<(), E>>,
    ) -> Result<(), E> {
        let local = &self.shared.local;
        let is_removed = || member == local.member && local.is_removed();
        let mut learnt = local.removal_learnt.subscribe();
        tokio::select! {
            outcome = request => if is_removed() { Ok(()) } else { outcome },
            Ok(_) = learnt.wait_for(|_| is_removed()) => Ok(()),
        }
    }

    async fn request_removal(
        &self,
        asked: RemovalRequest,
        limit: Instant,
    ) -> Result<RemovalReply, Error> {
        let asking = self.request_change(Method::Retire, asked.to_bytes());
        let mut answer =
            tokio::time::timeout_at(limit, asking).await.unwrap_or(Err(Error::Timeout))?;
        RemovalReply::parse(&mut answer).map_err(|error| Error::Internal(error.to_string()))
    }

    /// Removes this member from the cluster at its own request. Meanwhile, learning of the removal does not
    /// terminate the process.
    pub(crate) async fn leave(&self) -> Result<(), LeaveError> {
        self.shared.local.expects_removal.store(true, Ordering::Release);
        let left = self.ask_to_leave().await;
        match &left {
            Ok(()) => {
                crate::model::fail_point::fail_point("leaver:removed");
                let marking = host::task::blocking(|| {
                    self.shared.local.data_dir.retire(MembershipStatus::Left)
                });
                marking.map_err(|error| {
                    // The member is removed regardless, and nothing else will stop it.
                    let reason = format!("this member has left the cluster but cannot record that in its data directory: {error}");
                    self.shared.local.expects_removal.store(false, Ordering::Release);
                    self.shared.stopped(crate::model::stop_reason::StopReason::Failed(reason.clone()));
                    LeaveError::Failed(reason)
                })
            }
            Err(_) => {
                self.shared.local.expects_removal.store(false, Ordering::Release);
                self.shared.report_if_ended();
                left
            }
        }
    }

    async fn ask_to_leave(&self) -> Result<(), LeaveError> {
        let deadline = Instant::now() + LEAVE_TIMEOUT;
        let reason = RemovalReason::ScaleIn;
        let asked =
            RemovalRequest { member: self.shared.local.member, reason, is_self_requested: true };
        let mut may_hand_over = true;
        // Held from the first request on, for as long as this member may be removed at any moment.
        let mut departure = None;
        loop {
            if self.is_last_voter() {
                return Err(LeaveError::LastVoter);
            }
            // Transfer only once. Otherwise two leaving members would pass leadership back and forth, and neither
            // would lead long enough to remove the other. A member that becomes the leader again removes itself.
            if may_hand_over && self.shared.leadership.borrow().is_self {
                may_hand_over = false;
                self.shared.hand_over().await;
            }
            let prepared = match departure.take() {
                Some(prepared) => prepared,
                None => self.shared.departure.prepare(deadline).await.ok_or_else(commands_hang)?,
            };
            let Some(reply) = self.ask_unless_removed(asked, deadline).await else {
                prepared.complete();
                return Ok(());
            };
            // A leader that did not respond may have removed this member.
            let is_under_way = reply.as_ref().map_or(true, |reply| reply.is_under_way);
            let refusal = match reply.map(|reply| reply.verdict) {
                Ok(RemovalVerdict::Removed | RemovalVerdict::NotFound) => {
                    prepared.complete();
                    return Ok(());
                }
                Ok(RemovalVerdict::LastVoter) => return Err(LeaveError::LastVoter),
                Ok(RemovalVerdict::Unsafe(text) | RemovalVerdict::Busy(text)) => {
                    LeaveError::Failed(text)
                }
                Err(error) => LeaveError::NoQuorum(error.to_string()),
            };
            departure = is_under_way.then_some(prepared);
            if Instant::now() + ASK_AGAIN >= deadline {
                return Err(refusal);
            }
            tokio::time::sleep(ASK_AGAIN).await;
        }
    }

    /// Returns the leader's response, or `None` if this member learns of its removal another way. The leader stops
    /// talking to a member that it has removed, so the response may be lost.
    async fn ask_unless_removed(
        &self,
        asked: RemovalRequest,
        limit: Instant,
    ) -> Option<Result<RemovalReply, Error>> {
        let mut learnt = self.shared.local.removal_learnt.subscribe();
        tokio::select! {
            biased;
            Ok(_) = learnt.wait_for(|removed| *removed) => None,
            reply = self.request_removal(asked, limit) => Some(reply),
        }
    }

    fn is_last_voter(&self) -> bool {
        let members = self.shared.members();
        let may_follow = |member: &MemberInfo| {
            member.placement.as_ref().is_some_and(|it| it.role == WantedRole::Either)
        };
        let candidates = members.iter().filter(|member| member.votes || may_follow(member));
        candidates.map(|member| member.id.0).eq([self.shared.local.member])
    }
}

fn commands_hang() -> LeaveError {
    LeaveError::NoQuorum("client writes on this member are still pending".to_owned())
}

fn is_about(open: &OpenOperation, member: u64) -> bool {
    open.member == member
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removal_requests_and_replies_round_trip() {
        let asked =
            RemovalRequest { member: 3, reason: RemovalReason::ScaleIn, is_self_requested: true };
        assert_eq!(RemovalRequest::parse(&mut asked.to_bytes()), Ok(asked));
        for verdict in [
            RemovalVerdict::Removed,
            RemovalVerdict::NotFound,
            RemovalVerdict::LastVoter,
            RemovalVerdict::Unsafe("a".to_owned()),
            RemovalVerdict::Busy("b".to_owned()),
        ] {
            let reply = RemovalReply { verdict, is_under_way: true };
            assert_eq!(RemovalReply::parse(&mut reply.to_bytes()), Ok(reply));
        }
    }
}
