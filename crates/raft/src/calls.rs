//! What only the leader can answer, asked through any member.
//!
//! A leader may be gone before it has answered, and one that was replaced answers that it leads no more.
//! A question is then asked of the next leader. A change is handed on only when the one before has
//! certainly not begun with it.

use std::time::Duration;

use api::Error;
use bytes::{BufMut, Bytes, BytesMut};
use store::MemberId;
use tokio::time::{Instant, timeout_at};

use crate::node::Shared;
use crate::peer::{Kind, LinkError, Method};

/// Pause before the next leader is asked: etcd's, for renewals.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

impl Shared {
    /// Asks the leader something; see [`crate::Node::call_leader`].
    pub(crate) async fn call_leader(&self, method: u8, payload: Bytes) -> Result<Bytes, Error> {
        let deadline = Instant::now() + self.request_timeout;
        let is_change = Method::from_byte(method).is_some();
        loop {
            let Ok(leader) = timeout_at(deadline, self.wait_for_leader()).await else {
                return Err(if is_change { Error::NotProposed } else { Error::Timeout });
            };
            let answer = if is_change {
                self.call(leader, method, payload.clone(), self.request_timeout).await
            } else {
                let answer = timeout_at(deadline, self.question(leader, method, payload.clone()));
                answer.await.unwrap_or(Err(LinkError::Failed(Error::Timeout)))
            };
            match answer {
                // A leader that is known and cannot be reached would be asked for ever.
                Err(error) if is_for_the_next(is_change, &error) && Instant::now() < deadline => {}
                answer => return answer.map_err(LinkError::into_etcd),
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Asks a leader for as long as it leads.
    async fn question(&self, leader: u64, method: u8, payload: Bytes) -> Result<Bytes, LinkError> {
        let mut leadership = self.leadership.subscribe();
        tokio::select! {
            answer = self.call(leader, method, payload, self.request_timeout) => answer,
            Ok(_) = leadership.wait_for(|now| now.leader != Some(MemberId(leader))) => {
                Err(LinkError::Failed(Error::LeaderChanged))
            }
        }
    }

    /// Asks a member something; its answer may take `limit`.
    pub(crate) async fn call(
        &self,
        member: u64,
        method: u8,
        payload: Bytes,
        limit: Duration,
    ) -> Result<Bytes, LinkError> {
        if member == self.local.member {
            return self.answer_call(member, method, payload).await.map_err(LinkError::Failed);
        }
        self.call_peer(member, method, payload, limit).await
    }

    /// The same of a member that is not this one.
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

/// Whether the next leader is to be asked, after `error`.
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
