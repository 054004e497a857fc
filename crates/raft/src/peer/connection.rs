//! One open connection to a peer: requests go out in order, replies come back by number.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use api::Error;
use bytes::{Buf, Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::Instant;
use transport::scheduling::in_turn;

use super::frame::{self, Frame, Kind};
use super::opening::OpenedConnection;
use super::path::{InUse, Path};
use super::recall::SentProposals;
use super::socket::{ReadHalf, WriteHalf, split};
use super::traffic::Traffic;
use crate::model::codec::Wire;

/// Frames that may wait to be written. Replication keeps at most 256 requests and 8 MiB in
/// flight; forwarded proposals are small and bounded by the clients' own limit.
const QUEUE_FRAMES_MAX: usize = 1024;

/// Frames joined into one write while the socket is busy.
const WRITE_BYTES_MAX: usize = 256 << 10;

/// A longer payload is written from its own allocation, without a copy into the write buffer.
const COPIED_PAYLOAD_BYTES_MAX: usize = 64 << 10;

/// Timeout for the peer to report how many proposals it accepted from a lost connection.
const RECALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The echo on a quiet connection gets this much more time for each byte that may be ahead of it, as an append does.
const ECHO_TIMEOUT_PER_BYTE: Duration = Duration::from_micros(30);
/// The limit of that extra time. With it, a dead connection is still replaced before its proposals time out.
const ECHO_EXTRA_TIME_MAX: Duration = Duration::from_secs(4);

/// An unsolicited message from a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notice {
    /// The proposal of that sequence number did not enter the log.
    NotProposed(u64),
    /// The peer wants a connection that it cannot open itself; with the number of its call.
    CallBack(u64),
}

/// The callback that receives notices.
pub(crate) type Notices = Arc<dyn Fn(Notice) + Send + Sync>;

/// Why a request has no reply.
#[derive(Debug)]
pub(crate) enum LinkError {
    /// The request was definitely not sent.
    NotSent(io::Error),
    /// The request may have been executed: the connection closed, or no reply arrived in time.
    Unknown(&'static str),
    /// The peer answered with an error.
    Failed(Error),
}

impl LinkError {
    /// The error that a client receives when forwarding its request to the leader fails.
    pub(crate) fn into_etcd(self) -> Error {
        match self {
            Self::Failed(error) => error,
            Self::NotSent(_) | Self::Unknown(_) => Error::TimeoutDueToConnectionLost,
        }
    }
}

impl std::fmt::Display for LinkError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NotSent(error) => write!(f, "not sent: {error}"),
            Self::Unknown(what) => write!(f, "outcome unknown: {what}"),
            Self::Failed(error) => write!(f, "the peer returned an error: {error}"),
        }
    }
}

impl std::error::Error for LinkError {}

type Reply = Result<Bytes, LinkError>;
type PendingReplies = Mutex<HashMap<u64, Waiting>>;

/// A request that awaits its reply.
struct Waiting {
    kind: Kind,
    reply: oneshot::Sender<Reply>,
    since: Instant,
}

/// A connection after its hand-shake.
pub(crate) struct Connection {
    queue: mpsc::Sender<Frame>,
    state: Arc<State>,
    tasks: [AbortHandle; 2],
    /// See [`OpenedConnection::number`].
    number: u64,
    /// See [`OpenedConnection::is_called_back`].
    pub(crate) is_called_back: bool,
    /// Several links use this connection, because an expired certificate prevents new ones.
    pub(super) is_shared: AtomicBool,
}

/// What a connection and the tasks that serve it share.
pub(crate) struct State {
    pending: PendingReplies,
    closed: AtomicBool,
    /// When the last frame came in, or the connection was opened.
    heard: Mutex<Instant>,
    /// The bytes written since the last frame came in.
    unanswered_bytes: AtomicU64,
    /// The last echo of [`State::is_dead`]: when it was sent, and when its response is overdue.
    quiet_echo: Mutex<Option<(Instant, Instant)>>,
    echo_queue: mpsc::WeakSender<Frame>,
    next: AtomicU64,
    traffic: Arc<Traffic>,
    notices: Notices,
    proposals: SentProposals,
    /// Signals that the peer accepts no more proposals on this connection.
    recalled: Notify,
}

impl Connection {
    /// Starts the two tasks that serve the socket; they end with it, or when the connection is
    /// dropped.
    pub(crate) fn start(
        opened: OpenedConnection,
        path: &Path,
        notices: Notices,
        traffic: Arc<Traffic>,
    ) -> Self {
        let (queue, frames) = mpsc::channel(QUEUE_FRAMES_MAX);
        let state = Arc::new(State {
            pending: Mutex::default(),
            closed: AtomicBool::new(false),
            heard: Mutex::new(Instant::now()),
            unanswered_bytes: AtomicU64::new(0),
            quiet_echo: Mutex::default(),
            echo_queue: queue.downgrade(),
            next: AtomicU64::new(1),
            traffic,
            notices,
            proposals: SentProposals::default(),
            recalled: Notify::new(),
        });
        let (read, write) = split(opened.stream);
        let writing = host::task::spawn(in_turn(write_while_taken(write, frames, state.clone())));
        let (reading, open) = (read_all(read, state.clone()), state.traffic.open());
        let reading = host::task::spawn(async move {
            reading.await;
            drop(open);
        });
        let tasks = [reading.abort_handle(), writing.abort_handle()];
        let is_called_back = opened.is_called_back;
        path.is_used(InUse { state: Arc::downgrade(&state), tasks: tasks.clone(), is_called_back });
        let is_shared = AtomicBool::new(false);
        Self { queue, state, tasks, number: opened.number, is_called_back, is_shared }
    }

    /// Closes the socket and discards the frames that are still queued.
    pub(super) fn abort(&self) {
        self.state.close();
        self.tasks.iter().for_each(AbortHandle::abort);
    }

    /// Whether the connection can no longer send requests.
    pub(crate) fn is_closed(&self) -> bool {
        self.state.closed.load(Ordering::Acquire) || self.queue.is_closed()
    }

    pub(super) fn has_state(&self, state: &Arc<State>) -> bool {
        Arc::ptr_eq(&self.state, state)
    }

    /// Whether this connection has carried proposals, of which the peer can report how many it accepted.
    pub(crate) fn can_be_recalled(&self) -> bool {
        !self.state.proposals.is_empty()
    }

    /// Asks the peer how many proposals it accepted from the `lost` connection, and has the rest proposed again.
    pub(crate) async fn recall(&self, lost: &Self) {
        // Without a response the clients keep waiting, because their proposals may have arrived.
        let Ok(asked) = self.send(Kind::Recall, lost.number.to_bytes()).await else { return };
        let Ok(mut answer) = reply(asked, RECALL_TIMEOUT).await else { return };
        if let Ok(Some(taken)) = Option::parse(&mut answer) {
            lost.state.give_back(taken);
        }
    }

    /// Queues a request; the receiver resolves with its reply.
    pub(crate) async fn send(
        &self,
        kind: Kind,
        payload: Bytes,
    ) -> Result<oneshot::Receiver<Reply>, LinkError> {
        let number = self.state.next.fetch_add(1, Ordering::Relaxed);
        let (reply, receiver) = oneshot::channel();
        let waiting = Waiting { kind, reply, since: Instant::now() };
        self.state.pending.lock().insert(number, waiting);
        if let Err(error) = self.notify(kind, number, payload).await {
            self.state.pending.lock().remove(&number);
            return Err(error);
        }
        if self.state.closed.load(Ordering::Acquire) {
            // The reader may have failed the pending requests just before ours was added.
            self.state.pending.lock().remove(&number);
        }
        Ok(receiver)
    }

    /// Queues an echo whose response is ignored. Does nothing if the queue is full or closed.
    pub(super) fn probe(&self) {
        let number = self.state.next.fetch_add(1, Ordering::Relaxed);
        let _ = self.queue.try_send(Frame::new(Kind::Echo, number, Bytes::new()));
    }

    /// Queues a message that has no reply.
    pub(crate) async fn notify(
        &self,
        kind: Kind,
        number: u64,
        payload: Bytes,
    ) -> Result<(), LinkError> {
        self.queue
            .send(Frame::new(kind, number, payload))
            .await
            .map_err(|_| LinkError::NotSent(io::ErrorKind::NotConnected.into()))
    }
}

impl State {
    /// Whether requests can still get a reply.
    pub(crate) fn is_open(&self) -> bool {
        !self.closed.load(Ordering::Acquire)
    }

    /// Whether anything has come in since `then`.
    pub(crate) fn has_heard_since(&self, then: Instant) -> bool {
        *self.heard.lock() >= then
    }

    /// Checks a connection on which no response is expected, such as one that is idle or carries only proposals: no
    /// timeout would reveal its death. After `patience` without a frame, sends an echo. Returns true if the response
    /// was overdue at `peer_alive_at`, when the peer still responded on another connection.
    pub(super) fn is_dead(&self, peer_alive_at: Instant, patience: Duration) -> bool {
        let heard = *self.heard.lock();
        let mut quiet_echo = self.quiet_echo.lock();
        if let Some((sent, overdue)) = *quiet_echo
            && heard < sent
        {
            return peer_alive_at >= overdue;
        }
        let now = Instant::now();
        if now - heard >= patience && self.pending.lock().is_empty() && self.send_echo() {
            let bytes = self.unanswered_bytes.load(Ordering::Relaxed);
            let extra = ECHO_TIMEOUT_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX);
            *quiet_echo = Some((now, now + patience + extra.min(ECHO_EXTRA_TIME_MAX)));
        }
        false
    }

    /// Queues an echo whose response is only recorded. Returns false if the queue is full or closed.
    fn send_echo(&self) -> bool {
        let Some(queue) = self.echo_queue.upgrade() else {
            return false;
        };
        let Ok(slot) = queue.try_reserve() else { return false };
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let waiting =
            Waiting { kind: Kind::Echo, reply: oneshot::channel().0, since: Instant::now() };
        self.pending.lock().insert(number, waiting);
        slot.send(Frame::new(Kind::Echo, number, Bytes::new()));
        true
    }

    /// Rejects new requests and fails all pending ones.
    pub(crate) fn close(&self) {
        self.closed.store(true, Ordering::Release);
        self.pending.lock().clear();
    }

    /// Handles the peer's final count of accepted proposals: the rest are reported as not proposed.
    fn give_back(&self, taken: u64) {
        for sequence in self.proposals.recall(taken) {
            (self.notices)(Notice::NotProposed(sequence));
        }
        self.recalled.notify_one();
    }

    /// Adds a frame to the write buffer. A proposal that the peer would no longer accept is reported as not
    /// proposed. Returns a payload that is too long to copy, which must be written directly after the buffer.
    fn put(&self, frame: Frame, buffer: &mut BytesMut) -> Option<Bytes> {
        if frame.kind.is_proposal() && !self.proposals.note(frame.number) {
            (self.notices)(Notice::NotProposed(frame.number));
            return None;
        }
        if frame.payload.len() > COPIED_PAYLOAD_BYTES_MAX {
            buffer.extend_from_slice(&frame.header());
            return Some(frame.payload);
        }
        frame.put(buffer);
        None
    }
}

/// Waits for a reply no longer than `limit`.
pub(crate) async fn reply(receiver: oneshot::Receiver<Reply>, limit: Duration) -> Reply {
    match tokio::time::timeout(limit, receiver).await {
        Ok(Ok(reply)) => reply,
        Ok(Err(_)) => Err(LinkError::Unknown("the connection was lost")),
        Err(_) => Err(LinkError::Unknown("timed out waiting for the response")),
    }
}

/// Writes frames until the queue or the socket closes, or the peer accepts no more proposals. Unwritten proposals
/// are then reported as not proposed, so that they are retried.
async fn write_while_taken(
    socket: WriteHalf,
    mut frames: mpsc::Receiver<Frame>,
    state: Arc<State>,
) {
    tokio::select! {
        () = write_all(socket, &mut frames, &state) => {}
        () = state.recalled.notified() => {}
    }
    frames.close();
    while let Some(frame) = frames.recv().await {
        if frame.kind.is_proposal() {
            (state.notices)(Notice::NotProposed(frame.number));
        }
    }
}

/// Writes frames until the queue or the socket closes; what is waiting goes out together.
async fn write_all(mut socket: WriteHalf, frames: &mut mpsc::Receiver<Frame>, state: &State) {
    let traffic = &state.traffic;
    let mut buffer = BytesMut::new();
    while let Some(frame) = frames.recv().await {
        let mut long_payload = state.put(frame, &mut buffer);
        while long_payload.is_none() && buffer.len() < WRITE_BYTES_MAX {
            let Ok(frame) = frames.try_recv() else { break };
            long_payload = state.put(frame, &mut buffer);
        }
        let bytes = buffer.len() + long_payload.as_ref().map_or(0, Bytes::len);
        state.unanswered_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        let outcome = match long_payload {
            Some(payload) => write_gathered(&mut socket, &buffer, payload).await,
            None => written(&mut socket, &buffer).await,
        };
        if outcome.is_err() {
            return traffic.send_failed();
        }
        traffic.sent(bytes);
        buffer.clear();
    }
}

/// As [`written`], for `head` followed by `payload`.
async fn write_gathered(socket: &mut WriteHalf, head: &[u8], payload: Bytes) -> io::Result<()> {
    socket.write_all_buf(&mut Buf::chain(head, payload)).await?;
    socket.flush().await
}

/// Writes and flushes `bytes`. TLS may buffer the end until the flush.
pub(crate) async fn written(socket: &mut WriteHalf, bytes: &[u8]) -> io::Result<()> {
    socket.write_all(bytes).await?;
    socket.flush().await
}

/// Reads replies until the socket closes, then fails whatever is still waiting.
async fn read_all(socket: ReadHalf, state: Arc<State>) {
    let notices = &state.notices;
    let mut socket = BufReader::new(socket);
    while let Some(frame) = next_frame(&mut socket, &state.traffic).await {
        *state.heard.lock() = Instant::now();
        state.unanswered_bytes.store(0, Ordering::Relaxed);
        let mut payload = frame.payload;
        let reply = match frame.kind {
            Kind::Reply => Ok(payload),
            Kind::Failure => match Error::parse(&mut payload) {
                Ok(error) => Err(LinkError::Failed(error)),
                Err(_) => break,
            },
            Kind::ProposeFailed => {
                state.traffic.heard();
                notices(Notice::NotProposed(frame.number));
                continue;
            }
            Kind::CallBack => {
                notices(Notice::CallBack(frame.number));
                continue;
            }
            _ => break,
        };
        let waiting = state.pending.lock().remove(&frame.number);
        if waiting.as_ref().is_none_or(|waiting| waiting.kind != Kind::Echo) {
            state.traffic.heard();
        }
        if let Some(waiting) = waiting {
            if waiting.kind == Kind::Echo {
                state.traffic.round_trip(waiting.since.elapsed());
            }
            // The caller may have stopped waiting; a late reply was a round trip all the same.
            let _ = waiting.reply.send(reply);
        }
    }
    state.close();
}

/// Reads and counts the next frame. `None` if the connection has closed, cleanly or not.
async fn next_frame(socket: &mut BufReader<ReadHalf>, traffic: &Traffic) -> Option<Frame> {
    match frame::read(socket).await {
        Ok(frame) => {
            traffic.received(frame.as_ref().map_or(0, Frame::len));
            frame
        }
        Err(_) => {
            traffic.receive_failed();
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use store::MemberId;
    use tls::Stream;
    use tokio::net::{TcpListener, TcpStream};
    use transport::socket::Socket;

    use super::*;

    async fn connected() -> (Connection, TcpStream, Arc<Traffic>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("bound");
        let stream = TcpStream::connect(address).await.expect("connected");
        let (peer, _) = listener.accept().await.expect("connected");
        let traffic = Arc::new(Traffic::default());
        let opened = OpenedConnection {
            stream: Stream::Plain(Socket::Tcp(stream)),
            number: 1,
            is_called_back: false,
        };
        let path = Path::default();
        let connection = Connection::start(opened, &path, Arc::new(|_| ()), traffic.clone());
        (connection, peer, traffic)
    }

    #[tokio::test]
    async fn long_and_short_frames_arrive_in_order() {
        let (connection, mut peer, _) = connected().await;
        let long = COPIED_PAYLOAD_BYTES_MAX + 1;
        let payloads =
            [3, long, 20 * long, 0, long - 1, 5].map(|length| Bytes::from(vec![7_u8; length]));
        for payload in &payloads {
            connection.notify(Kind::Append, 1, payload.clone()).await.expect("queued");
        }
        for payload in payloads {
            let frame = frame::read(&mut peer).await.expect("valid").expect("a frame");
            assert_eq!(frame.payload, payload);
        }
    }

    #[tokio::test]
    async fn unawaited_reply_counts_as_a_round_trip() {
        let (connection, mut peer, traffic) = connected().await;
        drop(connection.send(Kind::Echo, Bytes::from_static(b"late")).await.expect("queued"));
        let waiting = connection.send(Kind::Append, Bytes::new()).await.expect("queued");
        for _ in 0..2 {
            let request = frame::read(&mut peer).await.expect("a frame").expect("a frame");
            let answer = Frame::new(Kind::Reply, request.number, Bytes::from_static(b"yes"));
            frame::write(&mut peer, &answer).await.expect("sent");
        }
        reply(waiting, Duration::from_secs(20)).await.expect("an answer");
        let stats = traffic.stats(MemberId(1));
        assert_eq!(stats.round_trips.count(), 1, "only the echo is timed");
        assert_eq!((stats.sent_bytes, stats.received_bytes), (2 * 17 + 4, 2 * (17 + 3)));
        assert_eq!((stats.send_failures, stats.receive_failures), (0, 0));
    }
}
