//! Leadership transfer.

use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::TransferLeaderRequest;
use store::MemberId;

use crate::consensus::Shared;
use crate::peer::Kind;
use crate::peer::message::put_transfer;

/// How long a leader that is shutting down waits for a membership change in progress, and then for its successor.
pub(crate) const LEADER_TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);

impl Shared {
    /// Transfers leadership if this member is the leader and a suitable successor exists.
    pub(crate) async fn hand_over(&self) {
        if !self.leadership.borrow().is_self {
            return;
        }
        let Some(successor) = self.best_successor(&[]) else { return };
        if let Err(error) = self.transfer(successor, LEADER_TRANSFER_TIMEOUT).await {
            tracing::warn!(%successor, %error, "leadership transfer failed");
        }
    }

    /// Transfers leadership to `target`. openraft then accepts no proposals and sends no heartbeats for the rest of
    /// the term, so if the transfer fails an election follows, in which this member may campaign too.
    pub(crate) async fn transfer(&self, target: MemberId, limit: Duration) -> Result<(), Error> {
        self.begin_transfer(target).await?;
        self.await_leader(target, limit).await
    }

    /// As [`Self::transfer`], for a leader whose newest entries do not get through. `target` campaigns without
    /// them: a follower that has them is behind the same bad link, and would win the election that follows.
    pub(super) async fn transfer_without_entries(
        &self,
        target: MemberId,
        limit: Duration,
    ) -> Result<(), Error> {
        let vote = self.raft.metrics().borrow_watched().vote;
        // A deposed leader must not end the lease of the next one.
        if !vote.committed || vote.leader_id.voted_for != self.local.member {
            return Err(Error::NotLeader);
        }
        self.begin_transfer(target).await?;
        let request = put_transfer(&TransferLeaderRequest::new(vote, target.0, None));
        let link = self.pool.requests(target.0);
        // If the request is lost, the followers elect a leader themselves.
        let _ = tokio::time::timeout(limit, link.request(Kind::Transfer, request, limit)).await;
        self.await_leader(target, limit).await
    }

    async fn begin_transfer(&self, target: MemberId) -> Result<(), Error> {
        // Record this before another member can be elected, so that nothing relies on this member's leadership any
        // more.
        let term = self.raft.metrics().borrow_watched().current_term;
        self.stall_until_transfer.fetch_max(term, Ordering::AcqRel);
        self.raft.trigger().transfer_leader(target.0).await.map_err(|_| Error::Stopped)
    }

    async fn await_leader(&self, target: MemberId, limit: Duration) -> Result<(), Error> {
        let mut leadership = self.leadership.subscribe();
        let moved = leadership.wait_for(|now| now.leader == Some(target));
        match tokio::time::timeout(limit, moved).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(Error::Stopped),
            Err(_) => Err(Error::TransferTookTooLong),
        }
    }
}
