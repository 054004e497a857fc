//! The peer port: accepts connections and serves what other members ask.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use api::Error;
use bytes::{Bytes, BytesMut};
use host::task::SpawnBoxed;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::{AppendEntriesRequest, VoteRequest, VoteResponse};
use tls::{HandshakeSlot, HandshakeSlots};
use tokio::io::{AsyncReadExt, BufReader};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use transport::scheduling::in_turn;
use transport::socket::Socket;

use super::appends::{APPENDS_QUEUED_MAX, Append, answer_appends};
use super::incoming_snapshot::IncomingSnapshot;
use super::one_shot;
use crate::consensus::Shared;
use crate::membership::Controller;
use crate::model::codec::{DecodeError, Wire};
use crate::model::participation::Action;
use crate::model::types::TypeConfig;
use crate::peer::PeerListener;
use crate::peer::connection::written;
use crate::peer::frame::{self, Frame, Kind, PREFACE};
use crate::peer::high_water::LogSummary;
use crate::peer::listener::{Caller, ConnectionChecks, first_frame};
use crate::peer::message as wire;
use crate::peer::message::{EchoResponse, HandshakeRejection, Hello};
use crate::peer::opening::OpenedConnection;
use crate::peer::proof::Proof;
use crate::peer::recall::ProposalCounter;
use crate::peer::socket::{ReadHalf, WriteHalf, split};
use crate::peer::traffic::Traffic;
use crate::peer::web;
use crate::peer::{PeerTrust, Stream};

/// Maximum connections that have not completed their handshake, including TLS.
const OPENINGS_MAX: usize = 1024;

/// Timeout for a new connection's handshake.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

/// Other requests of one connection worked on at once; beyond it the connection is not read.
const REQUESTS_AT_ONCE: usize = 256;

/// How many of those no read may take, so that reads that cannot be confirmed never block votes and echoes.
const REQUESTS_RESERVED: usize = 64;

/// Replies waiting for the socket.
const REPLIES_QUEUED_MAX: usize = 1024;

/// Pause after a failed accept, so that running out of file descriptors does not spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves a listener until the node stops.
pub(crate) async fn serve(controller: Arc<Controller>, listener: PeerListener) {
    let PeerListener { socket, door, origin_check } = listener;
    let connection_checks = ConnectionChecks::new(door, origin_check);
    let pool = transport::open_files::slots().peers;
    let openings = HandshakeSlots::new(pool.handshakes_max(OPENINGS_MAX));
    // Dropped with this task: no connection outlives the node.
    let mut connections = JoinSet::new();
    loop {
        while connections.try_join_next().is_some() {}
        let Ok(permit) = pool.permits.clone().acquire_owned().await else { return };
        match socket.accept().await {
            Ok(stream) => {
                let from = stream.peer_address().ok().flatten();
                let (controller, connection_checks) =
                    (controller.clone(), connection_checks.clone());
                let place = openings.enter().await;
                connections.spawn_boxed(async move {
                    if let Err(error) = exchange(controller, connection_checks, stream, place).await
                    {
                        tracing::debug!(?from, %error, "peer connection ended");
                    }
                    drop(permit);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "accepting a peer connection failed");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Serves one accepted connection, from the handshake until it closes.
async fn exchange(
    controller: Arc<Controller>,
    connection_checks: ConnectionChecks,
    stream: Socket,
    place: HandshakeSlot,
) -> io::Result<()> {
    let opening = async {
        let (mut stream, trust) = match connection_checks.enter(stream).await? {
            Caller::Accepted(stream, trust) => (stream, trust),
            Caller::Rejected(caller) => {
                return Err(caller.refuse(Some(&*controller.shared.local)).await);
            }
        };
        let opened = open(&controller, &mut stream, trust).await?;
        io::Result::Ok((stream, opened))
    };
    let opened = tokio::time::timeout(HELLO_TIMEOUT, place.wait_for(opening)).await;
    // Timed out, or evicted by newer connections for being slow.
    let opened = opened.ok().flatten().ok_or_else(|| io::Error::from(io::ErrorKind::TimedOut))?;
    let (mut stream, opened) = opened?;
    let (from, number) = match opened {
        ConnectionPurpose::Session(hello, number) => (hello.from, number),
        ConnectionPurpose::OneShotRequest(frame, proof) => {
            let response = one_shot::answer(&controller, frame, proof).await?;
            return tokio::time::timeout(HELLO_TIMEOUT, frame::write(&mut stream, &response))
                .await?;
        }
        ConnectionPurpose::Page(first) => {
            return answer_page(&controller.shared, &mut stream, &first).await;
        }
        ConnectionPurpose::CalledBack(hello, number) => {
            let opened = OpenedConnection { stream, number, is_called_back: true };
            controller.shared.local.path(hello.from).is_called_back(number, opened);
            return Ok(());
        }
    };
    serve_session(controller, from, number, stream).await
}

/// Serves a member's requests on a connection, whichever side opened it, until it closes. `number` is the member's
/// number for the connection.
pub(super) async fn serve_session(
    controller: Arc<Controller>,
    from: u64,
    number: u64,
    stream: Stream,
) -> io::Result<()> {
    let (read, write) = split(stream);
    let (replies, queued) = mpsc::channel(REPLIES_QUEUED_MAX);
    let mut tasks = JoinSet::new();
    let traffic = controller.shared.local.traffic(from);
    let _open = traffic.open();
    tasks.spawn_boxed(in_turn(write_replies(write, queued, traffic.clone())));
    // Whichever half ends first ends the connection; dropping the set ends the other.
    tokio::select! {
        read = Session::new(controller, from, number, replies).read_all(read, &traffic) => read,
        _ = tasks.join_next() => Ok(()),
    }
}

/// What a connection is opened for.
enum ConnectionPurpose {
    /// A session with an identified member, and that member's number for the connection.
    Session(Hello, u64),
    /// A single request from a process that may have no identity.
    OneShotRequest(Frame, Proof),
    /// A call-back that this member requested, with its number. This member sends the requests on it.
    CalledBack(Hello, u64),
    /// An HTTP request, with the bytes already read.
    Page([u8; PREFACE.len()]),
}

/// The hand-shake.
async fn open(
    controller: &Controller,
    stream: &mut Stream,
    trust: PeerTrust,
) -> io::Result<ConnectionPurpose> {
    let shared = &controller.shared;
    let mut preface = [0; PREFACE.len()];
    stream.read_exact(&mut preface).await?;
    if web::is_request(&preface) {
        return Ok(ConnectionPurpose::Page(preface));
    }
    if &preface != PREFACE {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "not the peer protocol"));
    }
    let frame = first_frame(stream).await?;
    match frame.kind {
        Kind::Hello => {
            let hello = accept_handshake(shared, stream, frame.payload, trust).await?;
            Ok(ConnectionPurpose::Session(hello, frame.number))
        }
        Kind::CalledBack => {
            let hello = accept_handshake(shared, stream, frame.payload, trust).await?;
            Ok(ConnectionPurpose::CalledBack(hello, frame.number))
        }
        Kind::Discover | Kind::JoinRequest | Kind::Announce | Kind::Rival => {
            let proof = one_shot::obtain_proof(controller, stream, &frame, trust).await?;
            Ok(ConnectionPurpose::OneShotRequest(frame, proof))
        }
        _ => Err(io::Error::new(io::ErrorKind::InvalidData, "the first frame is not a handshake")),
    }
}

/// Responds to an HTTP request.
async fn answer_page(shared: &Shared, stream: &mut Stream, first: &[u8]) -> io::Result<()> {
    let version = shared.local.machine.store.read(|store| store.cluster_version().map(Into::into));
    let facts = web::HttpInfo { cluster: shared.local.cluster, version, members: shared.members() };
    let answer = web::answer(stream, first, &facts);
    tokio::time::timeout(HELLO_TIMEOUT, answer)
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

async fn accept_handshake(
    shared: &Shared,
    stream: &mut Stream,
    mut payload: Bytes,
    trust: PeerTrust,
) -> io::Result<Hello> {
    let hello = Hello::parse(&mut payload).map_err(io::Error::other)?;
    shared.local.check(Action::Connect)?;
    match shared.local.check_handshake(&hello, payload, trust) {
        Ok(()) => {
            let answer = shared.local.hello(hello.from);
            frame::write(stream, &Frame::new(Kind::Welcome, 0, answer)).await?;
            Ok(hello)
        }
        Err(refusal) => {
            refuse(stream, &refusal).await?;
            Err(io::Error::new(io::ErrorKind::ConnectionRefused, refusal.text))
        }
    }
}

async fn refuse(stream: &mut Stream, refusal: &HandshakeRejection) -> io::Result<()> {
    frame::write(stream, &Frame::new(Kind::Refused, 0, refusal.to_bytes())).await
}

async fn write_replies(
    mut socket: WriteHalf,
    mut replies: mpsc::Receiver<Frame>,
    traffic: Arc<Traffic>,
) {
    const WRITE_BYTES_MAX: usize = 256 << 10;
    let mut buffer = BytesMut::new();
    while let Some(reply) = replies.recv().await {
        reply.put(&mut buffer);
        while buffer.len() < WRITE_BYTES_MAX {
            let Ok(reply) = replies.try_recv() else { break };
            reply.put(&mut buffer);
        }
        if written(&mut socket, &buffer).await.is_err() {
            return traffic.send_failed();
        }
        traffic.sent(buffer.len());
        buffer.clear();
    }
}

/// The reading side of an accepted connection.
struct Session {
    controller: Arc<Controller>,
    shared: Arc<Shared>,
    from: u64,
    replies: mpsc::Sender<Frame>,
    appends: Option<mpsc::Sender<(Append, AppendEntriesRequest<TypeConfig>)>>,
    snapshot: Option<IncomingSnapshot>,
    /// Counts the proposals accepted from this connection.
    tally: Arc<ProposalCounter>,
    working: Arc<Semaphore>,
    tasks: JoinSet<()>,
}

impl Session {
    fn new(
        controller: Arc<Controller>,
        from: u64,
        number: u64,
        replies: mpsc::Sender<Frame>,
    ) -> Self {
        let shared = controller.shared.clone();
        let tally = shared.local.path(from).tallies.begin(number);
        Self {
            controller,
            shared,
            from,
            replies,
            appends: None,
            snapshot: None,
            tally,
            working: Arc::new(Semaphore::new(REQUESTS_AT_ONCE)),
            tasks: JoinSet::new(),
        }
    }

    async fn read_all(mut self, socket: ReadHalf, traffic: &Traffic) -> io::Result<()> {
        let outcome = self.read_frames(socket, traffic).await;
        if let Some(unfinished) = self.snapshot.take() {
            // Freeing its store and its file can take seconds.
            host::task::blocking(|| drop(unfinished));
        }
        outcome
    }

    async fn read_frames(&mut self, socket: ReadHalf, traffic: &Traffic) -> io::Result<()> {
        let mut socket = BufReader::with_capacity(64 << 10, socket);
        let failed = |_: &io::Error| traffic.receive_failed();
        while let Some(frame) = self.next_frame(&mut socket).await.inspect_err(failed)? {
            traffic.received(frame.len());
            if frame.kind != Kind::Echo {
                traffic.heard();
            }
            while self.tasks.try_join_next().is_some() {}
            if self.shared.local.machine.is_removed(self.from) {
                if self.working.available_permits() < REQUESTS_AT_ONCE {
                    // Flush pending responses before closing the connection: one may confirm this peer's own
                    // removal.
                    continue;
                }
                // The peer learns the reason in its next handshake.
                return Err(io::Error::new(
                    io::ErrorKind::ConnectionAborted,
                    "the peer was removed from the cluster",
                ));
            }
            if self.shared.local.forks.is_forked_from(self.from) {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
            self.handle(frame).await?;
        }
        Ok(())
    }

    async fn handle(&mut self, frame: Frame) -> io::Result<()> {
        self.shared.local.check(frame.kind.action())?;
        match frame.kind {
            Kind::Append => self.append(frame).await,
            Kind::SnapshotBegin | Kind::SnapshotChunk | Kind::SnapshotEnd => {
                let number = frame.number;
                let answer = self.snapshot(frame).await?;
                let reply = self.replies.send(Frame::new(Kind::Reply, number, answer));
                reply.await.map_err(|_| io::ErrorKind::BrokenPipe.into())
            }
            Kind::Propose => {
                if !self.tally.take() {
                    let reason = "the peer's proposals have moved to another connection";
                    return Err(io::Error::new(io::ErrorKind::ConnectionAborted, reason));
                }
                let (mut command, replies) = (frame.payload, self.replies.clone());
                let term = u64::parse(&mut command).map_err(io::Error::other)?;
                self.shared.propose_for_peer(frame.number, command, term, replies).await;
                Ok(())
            }
            Kind::Echo => {
                // The first echo on a replaced connection is empty, and the handshake's summary still holds.
                if !frame.payload.is_empty() {
                    let summary =
                        LogSummary::parse(&mut frame.payload.clone()).map_err(io::Error::other)?;
                    let heard = self.shared.local.hear_log_summary(self.from, summary);
                    heard.map_err(|it| io::Error::other(it.text))?;
                }
                self.shared.local.path(self.from).is_heard_over(&self.replies);
                let response = EchoResponse {
                    applied: self.shared.local.machine.applied_index().unwrap_or_default(),
                    condition: self.shared.condition(),
                    log_speed: self.shared.service.log_speed(),
                    headroom_bytes: self.shared.headroom_bytes(),
                    placement: self.shared.placements.own.clone(),
                    backoff: self.shared.backoff.left(),
                    do_writes_wait: self.shared.service.do_writes_wait(),
                };
                let reply = Frame::new(Kind::Reply, frame.number, response.to_bytes());
                self.replies.send(reply).await.map_err(|_| io::ErrorKind::BrokenPipe.into())
            }
            Kind::Recall => {
                let lost = u64::parse(&mut frame.payload.clone()).map_err(io::Error::other)?;
                let taken = self.shared.local.path(self.from).tallies.close(lost).to_bytes();
                let reply = self.replies.send(Frame::new(Kind::Reply, frame.number, taken));
                reply.await.map_err(|_| io::ErrorKind::BrokenPipe.into())
            }
            Kind::ReadIndex if self.working.available_permits() <= REQUESTS_RESERVED => {
                let busy =
                    Frame::new(Kind::Failure, frame.number, Error::TooManyRequests.to_bytes());
                self.replies.send(busy).await.map_err(|_| io::ErrorKind::BrokenPipe.into())
            }
            Kind::Vote
            | Kind::PreVote
            | Kind::Transfer
            | Kind::ReadIndex
            | Kind::Call
            | Kind::Removed => self.work(frame).await,
            _ => Err(io::Error::new(io::ErrorKind::InvalidData, "not a request")),
        }
    }

    /// Hands an append to raft in the order of arrival; the replies follow in the same order.
    async fn append(&mut self, frame: Frame) -> io::Result<()> {
        let Frame { number, payload, .. } = frame;
        let request = wire::take_append(&mut payload.clone()).map_err(io::Error::other)?;
        if self.shared.local.overwrites_applied(self.from, &request) {
            return Err(io::Error::other("the append contradicts an applied entry"));
        }
        self.shared.local.hears();
        self.shared.local.forks.note_commit(request.leader_commit);
        let append = Append { number, payload, has_entries: !request.entries.is_empty() };
        let taken = self.appends().send((append, request)).await;
        taken.map_err(|_| {
            io::Error::new(io::ErrorKind::BrokenPipe, "raft no longer accepts appends")
        })
    }

    fn appends(&mut self) -> &mpsc::Sender<(Append, AppendEntriesRequest<TypeConfig>)> {
        self.appends.get_or_insert_with(|| {
            let (sender, receiver) = mpsc::channel(APPENDS_QUEUED_MAX);
            self.tasks.spawn_boxed(answer_appends(
                self.shared.clone(),
                receiver,
                self.replies.clone(),
            ));
            sender
        })
    }

    /// Answers a small request without holding up the ones behind it.
    async fn work(&mut self, frame: Frame) -> io::Result<()> {
        let permit = self.working.clone().acquire_owned().await.map_err(io::Error::other)?;
        let (controller, replies, from) =
            (self.controller.clone(), self.replies.clone(), self.from);
        self.tasks.spawn_boxed(async move {
            let number = frame.number;
            if let Ok(reply) = answer(&controller, from, frame).await {
                // The connection may have ended meanwhile.
                let _ = replies.send(Frame { number, ..reply }).await;
            }
            drop(permit);
        });
        Ok(())
    }

    async fn snapshot(&mut self, frame: Frame) -> io::Result<Bytes> {
        self.shared.local.hears();
        match frame.kind {
            Kind::SnapshotBegin => {
                let begun = IncomingSnapshot::begin(self.shared.clone(), self.from, frame.payload);
                self.snapshot = Some(begun?);
            }
            Kind::SnapshotChunk => {
                self.snapshot.as_mut().ok_or_else(no_snapshot)?.write(&frame.payload)?;
            }
            _ => {
                let incoming = self.snapshot.take().ok_or_else(no_snapshot)?;
                return incoming.install().await.map(|vote| vote.to_bytes());
            }
        }
        Ok(Bytes::new())
    }

    /// Reads the next frame, unless the snapshot transfer on this connection is abandoned first.
    async fn next_frame(&mut self, socket: &mut BufReader<ReadHalf>) -> io::Result<Option<Frame>> {
        let Some(incoming) = &mut self.snapshot else { return frame::read(socket).await };
        tokio::select! {
            biased;
            error = incoming.abandoned() => Err(error),
            frame = frame::read(socket) => frame,
        }
    }
}

fn no_snapshot() -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        "received a snapshot chunk before the start of a snapshot",
    )
}

/// Handles any request except appends, snapshots and proposals. An undecodable request gets no response, because
/// the sender is faulty.
async fn answer(controller: &Controller, from: u64, frame: Frame) -> Result<Frame, DecodeError> {
    let mut payload = frame.payload;
    let answer = match frame.kind {
        Kind::Vote | Kind::PreVote => {
            let own = controller.shared.raft.metrics().borrow_watched().vote;
            let request = wire::take_vote_request(&mut payload, own)?;
            let response = answer_vote(&controller.shared, frame.kind, request).await;
            response.map(|response| wire::put_vote_response(&response))
        }
        Kind::Transfer => {
            let request = wire::take_transfer(&mut payload)?;
            match controller.shared.raft.handle_transfer_leader(request).await {
                Ok(Ok(())) => Ok(Bytes::new()),
                Ok(Err(refused)) => {
                    tracing::info!(%refused, "rejected a leadership transfer to this member");
                    Ok(Bytes::new())
                }
                Err(error) => Err(stopped(error)),
            }
        }
        Kind::ReadIndex => {
            controller.shared.read_index_for(from, payload).await.map(|index| index.to_bytes())
        }
        Kind::Removed => {
            controller.shared.local.handle_removal_notice();
            Ok(Bytes::new())
        }
        _ => {
            let method = u8::parse(&mut payload)?;
            controller.answer_call(from, method, payload).await
        }
    };
    Ok(match answer {
        Ok(payload) => Frame::new(Kind::Reply, frame.number, payload),
        Err(error) => Frame::new(Kind::Failure, frame.number, error.to_bytes()),
    })
}

async fn answer_vote(
    shared: &Shared,
    kind: Kind,
    request: VoteRequest<TypeConfig>,
) -> Result<VoteResponse<TypeConfig>, Error> {
    if shared.is_bound_again() && request.leadership_transfer_from.is_none() {
        return Err(Error::Unavailable(
            "this voter is still in contact with its leader".to_owned(),
        ));
    }
    if shared.lacks_committed_entries(&request) {
        return Err(Error::Unavailable("the candidate lacks committed entries".to_owned()));
    }
    if kind == Kind::Vote {
        return shared.raft.vote(request).await.map_err(stopped);
    }
    let mut response = shared.raft.pre_vote(request).await.map_err(stopped)?;
    // Checked last, because raft may have handled a vote request just before this one.
    response.vote_granted &= !shared.is_election_pending();
    Ok(response)
}

fn stopped(error: impl std::fmt::Display) -> Error {
    tracing::debug!(%error, "raft does not respond");
    Error::Stopped
}
