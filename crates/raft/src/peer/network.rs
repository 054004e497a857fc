//! openraft's network traits over links.

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, Stream, StreamExt};
use host::memory::Buffer;
use openraft::OptionalSend;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use store::MemberId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use transport::scheduling::in_turn;

use super::connection::LinkError;
use super::frame::Kind;
use super::link::Link;
use super::message as wire;
use super::pool::LinkPool;
use crate::model::codec::DecodeError;
use crate::model::participation::Action;
use crate::model::types::{Peer, TypeConfig, Vote};
use crate::state_machine::Snapshot;
use crate::state_machine::SnapshotData;

/// How long a follower may take to fsync one append. A slow disk must not make the leader resend the same entries
/// repeatedly. Heartbeats separately detect a loss of leadership.
const APPEND_TIMEOUT: Duration = Duration::from_secs(5);

/// An append gets this much more time for each byte, which allows for 33 kB/s, as a snapshot does. Otherwise a large
/// append on a slow link would time out and be sent again forever.
const APPEND_TIMEOUT_PER_BYTE: Duration = Duration::from_micros(30);

/// A voter may take this multiple of openraft's limit to sync its vote and answer: four election timeouts.
const VOTE_TIMEOUT_FACTOR: u32 = 10;

/// Appends on their way to one follower: enough for 2,000 rounds a second and their commit notices over 60 ms.
const APPENDS_IN_FLIGHT_MAX: usize = 256;

/// The size of a snapshot chunk, and the timeout for storing one.
const SNAPSHOT_CHUNK_BYTES: usize = 1 << 20;
const SNAPSHOT_CHUNK_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a follower may take to switch to a snapshot of any size: it reads all of it once.
const SNAPSHOT_INSTALL_TIMEOUT: Duration = Duration::from_secs(600);

type RpcResult<T> = Result<T, RPCError<TypeConfig>>;

/// Makes the clients openraft asks for.
pub(crate) struct NetworkFactory(pub(crate) Arc<LinkPool>);

impl RaftNetworkFactory<TypeConfig> for NetworkFactory {
    type Network = Network;

    async fn new_client(&mut self, target: u64, peer: &Peer) -> Network {
        self.0.learn(target, peer);
        Network {
            target,
            pool: self.0.clone(),
            bulk: Arc::new(self.0.own(target)),
            is_for_heartbeats: false,
        }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Peer) -> Network {
        self.0.learn(target, node);
        let bulk = Arc::new(self.0.own(target));
        Network { target, pool: self.0.clone(), bulk, is_for_heartbeats: true }
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &Peer) -> Network {
        self.new_client(target, node).await
    }
}

/// One of openraft's clients: a connection of its own for appends and snapshots, the shared one for
/// the rest.
pub(crate) struct Network {
    target: u64,
    pool: Arc<LinkPool>,
    bulk: Arc<Link>,
    is_for_heartbeats: bool,
}

impl Network {
    async fn small(&self, kind: Kind, payload: Bytes, option: &RPCOption) -> RpcResult<Bytes> {
        let limit = option.hard_ttl();
        self.pool.requests(self.target).request(kind, payload, limit).await.map_err(rpc_error)
    }
}

fn rpc_error(error: LinkError) -> RPCError<TypeConfig> {
    match error {
        LinkError::NotSent(error) => Unreachable::new(&error).into(),
        error => NetworkError::new(&error).into(),
    }
}

fn malformed(error: DecodeError) -> RPCError<TypeConfig> {
    NetworkError::new(&error).into()
}

impl RaftNetworkV2<TypeConfig> for Network {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<AppendResult<TypeConfig>> {
        let input = stream::once(std::future::ready(request));
        let mut results = self.stream_append(input, option).await?;
        match results.next().await {
            Some(result) => result,
            None => Err(NetworkError::new(&LinkError::Unknown("no reply")).into()),
        }
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _option: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<TypeConfig>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let link = self.bulk.clone();
        let (pool, target) = (self.pool.clone(), self.target);
        let resolve = move |own, other| pool.resolve_rejection(target, own, other);
        let is_muted = self.is_for_heartbeats && self.pool.check(Action::Heartbeat).is_err();
        Box::pin(async move {
            if is_muted {
                return Err(rpc_error(LinkError::NotSent(io::ErrorKind::NotConnected.into())));
            }
            let (sender, replies) = mpsc::channel(APPENDS_IN_FLIGHT_MAX);
            let sending =
                AbortOnDrop(host::task::spawn(in_turn(send_appends(link.clone(), input, sender))));
            Ok(append_results(link, replies, sending, resolve).boxed())
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        let payload = wire::put_vote_request(&request);
        let option = RPCOption::new(option.hard_ttl() * VOTE_TIMEOUT_FACTOR);
        let mut reply = self.small(Kind::Vote, payload, &option).await?;
        let response = wire::take_vote_response(&mut reply).map_err(malformed)?;
        // A rejection must reach openraft, which then leaves the next election to a longer log.
        if response.vote_granted && self.pool.declines_election(request.last_log_id) {
            let error = io::Error::other("this member lacks committed entries");
            return Err(Unreachable::new(&error).into());
        }
        Ok(response)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<TypeConfig>> {
        let payload = wire::put_vote_request(&request);
        let mut reply = self.small(Kind::PreVote, payload, &option).await?;
        wire::take_vote_response(&mut reply).map_err(malformed)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        self.pool.check(Action::SendSnapshot).map_err(|error| Unreachable::new(&error))?;
        tokio::select! {
            closed = cancel => Err(closed.into()),
            sent = self.send_snapshot(vote, snapshot) => sent,
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> RpcResult<TransferLeaderResponse<TypeConfig>> {
        // The target logs a rejection. The sender waits for a new leader either way.
        self.small(Kind::Transfer, wire::put_transfer(&request), &option).await.map(|_| Ok(()))
    }
}

/// An append that awaits its reply, or could not be sent.
struct PendingAppend {
    reply: Result<oneshot::Receiver<Result<Bytes, LinkError>>, LinkError>,
    /// The append's share of [`Buffer::AppendsInFlight`].
    share: OwnedSemaphorePermit,
    vote: Vote,
}

/// Ends the sending half when openraft drops the receiving one.
struct AbortOnDrop(tokio::task::JoinHandle<()>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Sends appends as they come, without waiting for replies.
async fn send_appends<S>(link: Arc<Link>, mut input: S, replies: mpsc::Sender<PendingAppend>)
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin,
{
    let bytes_max = Buffer::AppendsInFlight.bytes();
    let budget = Arc::new(Semaphore::new(bytes_max));
    while let Some(request) = input.next().await {
        let (payload, vote) = (wire::put_append(&request), request.vote);
        drop(request);
        let bytes = payload.len().min(bytes_max) as u32;
        let Ok(share) = budget.clone().acquire_many_owned(bytes).await else { return };
        let reply = link.send(Kind::Append, payload).await;
        let failed = reply.is_err();
        if replies.send(PendingAppend { reply, share, vote }).await.is_err() || failed {
            return;
        }
    }
}

/// The replies in the order of the requests, up to and including the first that is not a success.
fn append_results(
    link: Arc<Link>,
    replies: mpsc::Receiver<PendingAppend>,
    sending: AbortOnDrop,
    resolve: impl Fn(Vote, Vote) -> Vote + Send + Sync,
) -> impl Stream<Item = RpcResult<AppendResult<TypeConfig>>> + Send {
    stream::unfold(Some((link, replies, sending, resolve)), |state| async move {
        let (link, mut replies, sending, resolve) = state?;
        let result = append_result(&link, replies.recv().await?, &resolve).await;
        let goes_on = matches!(result, Ok(Ok(_)));
        Some((result, goes_on.then_some((link, replies, sending, resolve))))
    })
}

async fn append_result(
    link: &Link,
    pending: PendingAppend,
    resolve: &(impl Fn(Vote, Vote) -> Vote + Sync),
) -> RpcResult<AppendResult<TypeConfig>> {
    let PendingAppend { reply, share, vote } = pending;
    let limit = APPEND_TIMEOUT + APPEND_TIMEOUT_PER_BYTE * share.num_permits() as u32;
    let receiver = reply.map_err(rpc_error)?;
    let mut payload = link.bulk_reply(receiver, limit).await.map_err(rpc_error)?;
    Ok(match wire::take_append_result(&mut payload).map_err(malformed)? {
        Err(AppendError::HigherVote(other)) => Err(AppendError::HigherVote(resolve(vote, other))),
        result => result,
    })
}

impl Network {
    /// Streams a frozen view chunk by chunk, with a few chunks in flight.
    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let SnapshotData::Deferred(machine) = snapshot.snapshot else {
            let error = io::Error::other("this snapshot has no bytes to send");
            return Err(Unreachable::new(&error).into());
        };
        let link = &*self.bulk;
        let index = snapshot.meta.last_log_id.map_or(0, |id| id.index);
        let bytes_expected = self.pool.database_bytes();
        let sent = &link.traffic().snapshots_sent;
        let mut transfer = sent.begin(MemberId(self.target), index, Some(bytes_expected));
        // Opening the view syncs the database, and an unreachable member is tried again and again.
        link.connect().await.map_err(rpc_error)?;
        let (meta, mut reader) =
            machine.open_for_transfer().await.map_err(|error| NetworkError::new(&error))?;
        host::step("snapshot opened").await;
        let begin = wire::put_snapshot_begin(&vote, &meta, bytes_expected);
        let mut pending = VecDeque::from([snapshot_chunk(link, Kind::SnapshotBegin, begin).await?]);
        let chunk_bytes = host::limit("snapshot chunk bytes", SNAPSHOT_CHUNK_BYTES, 4096..=65_536);
        loop {
            let chunk = host::task::blocking(|| reader.next_chunk(chunk_bytes))
                .map_err(|error| NetworkError::new(&io::Error::other(error)))?;
            let Some(chunk) = chunk else { break };
            transfer.advance(chunk.len());
            pending.push_back(snapshot_chunk(link, Kind::SnapshotChunk, chunk).await?);
            host::step("snapshot chunk sent");
            if pending.len() >= SNAPSHOT_CHUNKS_IN_FLIGHT {
                snapshot_stored(link, &mut pending).await?;
            }
        }
        // The view keeps its history files on disk.
        drop(reader);
        while !pending.is_empty() {
            snapshot_stored(link, &mut pending).await?;
        }
        transfer.installing();
        let mut answer = link
            .long_request(Kind::SnapshotEnd, Bytes::new(), SNAPSHOT_INSTALL_TIMEOUT)
            .await
            .map_err(rpc_error)?;
        let response = wire::take_snapshot_response(&mut answer).map_err(malformed)?;
        transfer.done();
        Ok(response)
    }
}

/// Maximum unacknowledged snapshot chunks.
const SNAPSHOT_CHUNKS_IN_FLIGHT: usize = 4;

type PendingChunk = oneshot::Receiver<Result<Bytes, LinkError>>;

async fn snapshot_chunk(link: &Link, kind: Kind, piece: Bytes) -> RpcResult<PendingChunk> {
    link.send(kind, piece).await.map_err(rpc_error)
}

async fn snapshot_stored(link: &Link, pending: &mut VecDeque<PendingChunk>) -> RpcResult<()> {
    match pending.pop_front() {
        Some(piece) => {
            link.bulk_reply(piece, SNAPSHOT_CHUNK_TIMEOUT).await.map(|_| ()).map_err(rpc_error)
        }
        None => Ok(()),
    }
}
