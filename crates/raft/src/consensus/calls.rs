//! Requests that only the leader can serve, forwarded from any member.
//!
//! A leader may fail before it responds, and a deposed leader responds with `NotLeader`. A query is then retried on
//! the next leader. A membership change is retried only if the previous leader certainly did not start it.

use std::time::Duration;

use api::Error;
use bytes::{BufMut, Bytes, BytesMut};
use store::MemberId;
use tokio::time::{Instant, timeout_at};

use crate::consensus::Shared;
use crate::consensus::leadership::Leadership;
use crate::consensus::reach::large_response;
use crate::model::codec::Wire;
use crate::model::participation::Action;
use crate::peer::{
    CAN_LEAD, CHECK_DISKS, Kind, LARGE_PING, LinkError, PING, REACHES_QUORUM, SAVED_VOTE,
    STOP_FOR_RESTORE, TRUSTS_FOR,
};

/// Pause before retrying on the next leader. Same as etcd's pause for lease renewals.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Agent methods below this number need the current leader. A leader that may have been deposed confirms its
/// leadership before it serves them.
const ASKS_LEADER_BELOW: u8 = 16;

impl Shared {
    /// Sends a query to the leader; see [`crate::Node::call_leader`].
    pub(crate) async fn call_leader(&self, method: u8, payload: Bytes) -> Result<Bytes, Error> {
        let deadline = Instant::now() + self.request_timeout;
        let send = |leader| {
            let answer = timeout_at(deadline, self.question(leader, method, payload.clone()));
            async { answer.await.unwrap_or(Err(LinkError::Failed(Error::Timeout))) }
        };
        self.retry_on_leader(false, send).await
    }

    /// Calls `send` with the leader's ID, and again for as long as its error allows a retry.
    pub(crate) async fn retry_on_leader<F: Future<Output = Result<Bytes, LinkError>>>(
        &self,
        is_change: bool,
        send: impl Fn(u64) -> F,
    ) -> Result<Bytes, Error> {
        let deadline = Instant::now() + self.request_timeout;
        loop {
            let Ok(leader) = timeout_at(deadline, self.find_leader(is_change)).await else {
                return Err(if is_change { Error::NotProposed } else { Error::Timeout });
            };
            // The leader of a removed member may have been removed too.
            if !self.local.may(Action::CallMembers) {
                return Err(Error::Stopped);
            }
            match send(leader).await {
                // Without the deadline, a known but unreachable leader would be retried forever.
                Err(error) if is_for_the_next(is_change, &error) && Instant::now() < deadline => {}
                answer => return answer.map_err(LinkError::into_etcd),
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the leader as soon as one is known. For a query, a peer's report that it leads is enough, because the
    /// receiver confirms its leadership: a member whose raft log hangs cannot save a vote, and so never follows a new leader.
    async fn find_leader(&self, is_change: bool) -> u64 {
        let reported = async {
            loop {
                if let Some(leader) = self.service.peers.reported_leader() {
                    return leader;
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        };
        tokio::select! {
            biased;
            leader = self.wait_for_leader() => leader,
            leader = reported, if !is_change => leader,
        }
    }

    /// Handles a call from this member or a peer that does not concern the membership controller.
    pub(crate) async fn answer_query(
        &self,
        from: u64,
        method: u8,
        payload: Bytes,
    ) -> Result<Bytes, Error> {
        match method {
            PING => return Ok(self.answer_ping(&payload)),
            CAN_LEAD => return Ok(self.can_lead().to_bytes()),
            CHECK_DISKS => return Ok(self.check_before_removal().await.to_bytes()),
            LARGE_PING => return Ok(large_response()),
            // Boxed, so that the measurement does not enlarge the future of every call.
            REACHES_QUORUM => return Box::pin(self.answer_reach(payload)).await,
            SAVED_VOTE => return self.saved_vote(),
            STOP_FOR_RESTORE => return self.stop_for_restore(from, payload),
            TRUSTS_FOR => return Ok(self.trusts_for_ms().to_bytes()),
            _ => {}
        }
        if method < ASKS_LEADER_BELOW && !self.leads_undisputed() {
            self.confirm_leadership().await?;
        }
        self.local.hooks.call(MemberId(from), method, payload).await
    }

    /// Sends a query to `leader` and abandons it when the leader changes.
    async fn question(&self, leader: u64, method: u8, payload: Bytes) -> Result<Bytes, LinkError> {
        let mut leadership = self.leadership.subscribe();
        let was_known = leadership.borrow().leader.is_some();
        let has_changed = |now: &Leadership| match now.leader {
            Some(known) => known != MemberId(leader),
            None => was_known,
        };
        tokio::select! {
            answer = self.call(leader, method, payload, self.request_timeout) => answer,
            Ok(_) = leadership.wait_for(has_changed) => {
                Err(LinkError::Failed(Error::LeaderChanged))
            }
        }
    }

    /// Sends a request to a member, which may be this one. A remote member has `limit` to respond.
    pub(crate) async fn call(
        &self,
        member: u64,
        method: u8,
        payload: Bytes,
        limit: Duration,
    ) -> Result<Bytes, LinkError> {
        if member == self.local.member {
            return self.answer_query(member, method, payload).await.map_err(LinkError::Failed);
        }
        self.call_peer(member, method, payload, limit).await
    }

    /// Like [`Self::call`], for a remote member only.
    pub(crate) async fn call_peer(
        &self,
        member: u64,
        method: u8,
        payload: Bytes,
        limit: Duration,
    ) -> Result<Bytes, LinkError> {
        let mut request = BytesMut::with_capacity(payload.len() + 1);
        request.put_u8(method);
        request.put_slice(&payload);
        self.pool.requests(member).request(Kind::Call, request.freeze(), limit).await
    }
}

/// Whether the request can safely be retried on the next leader after `error`.
fn is_for_the_next(is_change: bool, error: &LinkError) -> bool {
    match error {
        LinkError::NotSent(_) | LinkError::Failed(Error::NotLeader) => true,
        LinkError::Unknown(_)
        | LinkError::Failed(Error::LeaderChanged | Error::NotPrimaryLessor | Error::Stopped) => {
            !is_change
        }
        LinkError::Failed(_) => false,
    }
}

#[cfg(test)]
mod tests;
