//! Linearizable reads. Reads that arrive together share a ReadIndex request, and wait for no earlier request.
//!
//! Every attempt is a separate request. A response that was in flight during a pause or a leader change can satisfy
//! only the reads that arrived before its request was sent (etcd issue 20418).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use openraft::ReadPolicy;
use openraft::async_runtime::watch::WatchReceiver;
use store::MemberId;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::consensus::Shared;
use crate::model::codec::Wire;
use crate::model::participation::Action;
use crate::peer::Kind;

/// Maximum number of queued reads, and of reads whose request is in flight.
const READS_QUEUED_MAX: usize = 65_536;

/// Maximum ReadIndex requests in flight: half of what the leader serves at once on a connection.
const REQUESTS_IN_FLIGHT_MAX: usize = 128;

/// Timeout of the first ReadIndex request; etcd also retries after 500 ms. It doubles with each timeout, because
/// otherwise no request would ever complete on a machine that is starved of CPU.
const ATTEMPT_TIMEOUT_FIRST: Duration = Duration::from_millis(500);

/// Pause after a failed ReadIndex request.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

type Waiting = oneshot::Sender<Result<(), Error>>;

/// The sending side of the queue of linearizable reads.
#[derive(Clone)]
pub(crate) struct ReadIndex {
    queue: mpsc::Sender<Waiting>,
}

impl ReadIndex {
    /// Returns the queue and the task that serves it. The task exits when the last sender is dropped.
    pub(crate) fn new() -> (Self, ReadIndexTask) {
        let (queue, waiting) = mpsc::channel(READS_QUEUED_MAX);
        (Self { queue }, ReadIndexTask { waiting })
    }

    /// Returns when everything written before the call has been applied here.
    pub(crate) async fn wait(&self) -> Result<(), Error> {
        let (sender, receiver) = oneshot::channel();
        self.queue.try_send(sender).map_err(|_| Error::TooManyRequests)?;
        receiver.await.unwrap_or(Err(Error::Stopped))
    }
}

/// The serving side of [`ReadIndex`].
pub(crate) struct ReadIndexTask {
    waiting: mpsc::Receiver<Waiting>,
}

impl ReadIndexTask {
    pub(crate) async fn run(mut self, shared: Arc<Shared>) {
        let (mut batch, mut in_flight) = (Vec::new(), FuturesUnordered::new());
        let mut capacity = READS_QUEUED_MAX;
        loop {
            let may_ask = capacity > 0 && in_flight.len() < REQUESTS_IN_FLIGHT_MAX;
            tokio::select! {
                biased;
                Some(served) = in_flight.next() => capacity += served,
                1.. = self.waiting.recv_many(&mut batch, capacity), if may_ask => {
                    capacity -= batch.len();
                    in_flight.push(serve(&shared, std::mem::take(&mut batch)));
                }
                else => return,
            }
        }
    }
}

/// Completes the reads of `batch` with one read index, and returns their number.
async fn serve(shared: &Shared, batch: Vec<Waiting>) -> usize {
    let (count, result) = (batch.len(), shared.linearize().await);
    host::step("read index applied").await;
    for waiting in batch {
        // The client may have given up.
        let _ = waiting.send(result.clone());
    }
    count
}

impl Shared {
    /// Whether a read can skip ReadIndex. That holds if only this member can acknowledge writes, which it does
    /// after applying them, and it has caught up with all writes from before it became the only member.
    pub(crate) fn has_everything_acknowledged(&self) -> bool {
        let caught_up = self.caught_up_alone.load(Ordering::Acquire);
        caught_up > 0 && self.alone_since() == Some(caught_up) && self.local.may(Action::ReadIndex)
    }

    /// The index after the entry that made this member the only member. `None` unless it is alone and the leader.
    fn alone_since(&self) -> Option<u64> {
        let metrics = self.raft.metrics();
        let now = metrics.borrow_watched();
        let own = self.local.member;
        let leads = now.current_leader == Some(own) && now.running_state.is_ok();
        let cluster = &now.membership_config;
        let is_alone = cluster.nodes().map(|(id, _)| *id).eq([own]);
        (leads && is_alone).then(|| cluster.log_id().map_or(0, |made| made.index) + 1)
    }

    async fn linearize(&self) -> Result<(), Error> {
        let alone_since = self.alone_since();
        self.catch_up().await?;
        if alone_since.is_some() && self.alone_since() == alone_since {
            self.caught_up_alone.store(alone_since.unwrap_or_default(), Ordering::Release);
        }
        Ok(())
    }

    /// Obtains a read index from the leader, with retries, then waits until that index is applied here.
    async fn catch_up(&self) -> Result<(), Error> {
        let deadline = Instant::now() + self.request_timeout;
        let index = ask_until(deadline, || self.ask_read_index()).await?;
        host::step("read index obtained").await;
        let machine = &self.local.machine;
        if machine.applied_index() >= Some(index) {
            return Ok(());
        }
        tokio::time::timeout_at(deadline, machine.wait_applied(index))
            .await
            .map_err(|_| Error::TimeoutWaitAppliedIndex)
    }

    /// Makes one ReadIndex request, locally or to the leader. Abandons it if the leader changes.
    async fn ask_read_index(&self) -> Result<u64, Error> {
        let leader = self.wait_for_leader().await;
        let mut leadership = self.leadership.subscribe();
        tokio::select! {
            answer = self.ask_leader(leader) => answer,
            Ok(_) = leadership.wait_for(|now| now.leader != Some(MemberId(leader))) => {
                Err(Error::LeaderChanged)
            }
        }
    }

    async fn ask_leader(&self, leader: u64) -> Result<u64, Error> {
        if leader == self.local.member {
            return self.read_index_for(leader, Bytes::new()).await;
        }
        let mut answer = self
            .pool
            .requests(leader)
            .request(Kind::ReadIndex, self.saved_vote()?, self.request_timeout)
            .await
            .map_err(|error| Error::Unavailable(error.to_string()))?;
        u64::parse(&mut answer).map_err(|error| Error::Internal(error.to_string()))
    }

    /// Confirms with a quorum that this member is still the leader, within the request timeout.
    pub(crate) async fn confirm_leadership(&self) -> Result<(), Error> {
        let deadline = Instant::now() + self.request_timeout;
        let mut leadership = self.leadership.subscribe();
        tokio::select! {
            confirmed = ask_until(deadline, || self.leader_read_index()) => confirmed.map(drop),
            _ = leadership.wait_for(|now| !now.is_self) => Err(Error::NotLeader),
        }
    }

    /// The index a read has to wait for, after a round of heartbeats has shown that this member still leads.
    pub(crate) async fn leader_read_index(&self) -> Result<u64, Error> {
        // An only voter confirms its leadership without asking a peer.
        if !self.local.may(Action::ReadIndex) {
            return Err(Error::NotLeader);
        }
        match self.raft.get_read_log_id(ReadPolicy::ReadIndex).await {
            Ok((read, _)) => Ok(read.index()),
            Err(openraft::errors::RaftError::Fatal(_)) => Err(Error::Stopped),
            Err(_) => Err(Error::NotLeader),
        }
    }
}

/// Retries `ask` until it succeeds or `deadline` passes, doubling the attempt's timeout whenever it expires.
async fn ask_until<F>(deadline: Instant, mut ask: impl FnMut() -> F) -> Result<u64, Error>
where
    F: Future<Output = Result<u64, Error>>,
{
    let mut limit = ATTEMPT_TIMEOUT_FIRST;
    loop {
        let attempt_ends = deadline.min(Instant::now() + limit);
        match tokio::time::timeout_at(attempt_ends, ask()).await {
            Ok(Ok(index)) => return Ok(index),
            Ok(Err(Error::Stopped)) => return Err(Error::Stopped),
            Ok(Err(_)) => tokio::time::sleep(RETRY_PAUSE).await,
            Err(_) => limit *= 2,
        }
        if Instant::now() >= deadline {
            return Err(Error::Timeout);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;
    use crate::harness::{cluster, introduce, leader};

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn only_a_single_member_cluster_reads_without_read_index() {
        for count in [1, 3] {
            let (_, members) = cluster(count, 100_000, 100_000).await;
            introduce(&members).await;
            let node = &members[leader(&members).await].node;
            assert_eq!(node.read_index().await, Ok(()));
            let shared = node.shared();
            assert_eq!(shared.has_everything_acknowledged(), count == 1, "{count} members");
            // An earlier period as the only member says nothing about writes that other members acknowledged since.
            shared.caught_up_alone.fetch_sub(u64::from(count == 1), Ordering::AcqRel);
            assert!(!shared.has_everything_acknowledged());
            assert_eq!(node.read_index().await, Ok(()));
            assert_eq!(shared.has_everything_acknowledged(), count == 1, "{count} members");
        }
    }

    /// The lower bound of the request timeout.
    const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

    /// Regression test: under CPU starvation a confirmation took longer than 500 ms, so each of 14 attempts timed
    /// out just before its response.
    #[tokio::test(start_paused = true)]
    async fn a_leader_that_is_slow_to_confirm_is_waited_for() {
        let began = Instant::now();
        let slow = || async {
            tokio::time::sleep(Duration::from_millis(900)).await;
            Ok(7)
        };
        assert_eq!(ask_until(began + REQUEST_TIMEOUT, slow).await, Ok(7));
        assert_eq!(began.elapsed(), Duration::from_millis(500 + 900));
    }

    #[tokio::test(start_paused = true)]
    async fn lost_read_index_request_is_retried_soon() {
        let began = Instant::now();
        let mut asked = 0;
        let lost_once = || {
            asked += 1;
            let is_lost = asked == 1;
            async move { if is_lost { pending().await } else { Ok(7) } }
        };
        assert_eq!(ask_until(began + REQUEST_TIMEOUT, lost_once).await, Ok(7));
        assert_eq!(began.elapsed(), ATTEMPT_TIMEOUT_FIRST);
    }

    #[tokio::test(start_paused = true)]
    async fn no_read_waits_beyond_the_deadline() {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        assert_eq!(ask_until(deadline, pending).await, Err(Error::Timeout));
        assert_eq!(Instant::now(), deadline);
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let refused = || ready(Err(Error::NotLeader));
        assert_eq!(ask_until(deadline, refused).await, Err(Error::Timeout));
        assert!(Instant::now() <= deadline + RETRY_PAUSE);
    }

    #[tokio::test(start_paused = true)]
    async fn stopping_member_sends_no_more_read_index_requests() {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        let stopped = || ready(Err(Error::Stopped));
        assert_eq!(ask_until(deadline, stopped).await, Err(Error::Stopped));
    }
}
