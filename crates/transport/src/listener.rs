//! Listens on the client addresses and serves every connection that comes in.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response, Version};
use hyper::body::Incoming;
use parking_lot::Mutex;
use tls::{AcceptPolicy, AcceptedConnection, HandshakeSlot, HandshakeSlots};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use super::activity::{Activity, Call, CallBody};
use super::admission::{Admission, CallTracker, ConnectionSlot};
use super::backlog::readers;
pub use super::bind::{bind, bind_one_family};
use super::cadence::IS_BACK_TO_BACK;
use super::detect::{Protocol, Rewind, recognize};
use super::http2::{self, Closing};
use super::open_files::{self, Slots};
use super::rejections::Rejections;
use super::shedding::{self, Refusals, Shedding, Steering, Turn};
use super::socket::{Listening, Socket};
use super::threads::ConnectionThreads;
use crate::rpc::caller::Connection;
use crate::rpc::response_body::Answer;
use crate::rpc::status;

/// Maximum concurrent connections that are still in the TLS handshake or in protocol detection.
pub const PENDING_HANDSHAKES_MAX: usize = 1024;

/// Time limit for protocol detection after any TLS handshake, and for an HTTP/1 request's headers, counted from their
/// first byte.
pub const HEADERS_TIMEOUT: Duration = Duration::from_secs(10);

/// How long responses in progress may take after the member stops, before their connections are closed. The process can
/// outlive the member, so process exit cannot be relied on to close them.
pub const DRAIN_MAX: Duration = Duration::from_secs(2);

/// A pause after a failed accept, so that running out of descriptors does not become a busy loop.
pub(super) const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// What a listener serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    /// gRPC and HTTP.
    Clients,
    /// gRPC alone, when HTTP has addresses of its own.
    Grpc,
    /// `--listen-client-http-urls`: all client endpoints except gRPC.
    Http,
    /// `--listen-metrics-urls`: HTTP only.
    Metrics,
}

impl Port {
    /// The port's name in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Clients | Self::Grpc => "clients",
            Self::Http => "http",
            Self::Metrics => "metrics",
        }
    }

    /// Whether this port accepts connections of the given protocol.
    fn serves(self, protocol: Protocol) -> bool {
        match protocol {
            Protocol::Http1 => self != Self::Grpc,
            Protocol::Http2 => true,
            Protocol::Tls => false,
        }
    }
}

/// A listening socket and its policy for accepting connections.
#[derive(Debug)]
pub struct Listener {
    /// The socket.
    pub socket: Listening,
    /// Plain connections, TLS, or both.
    pub door: AcceptPolicy,
    /// The client certificate's common name identifies the user (`--client-cert-auth`).
    pub names_users: bool,
}

/// Answers the requests of all connections.
pub trait Service: Clone + Send + Sync + 'static {
    /// Handles one request. Errors are returned as responses.
    fn answer(
        self,
        port: Port,
        connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> impl Future<Output = Response<Answer>> + Send;

    /// Follows whether the service sends its clients to other servers.
    fn shedding(&self) -> watch::Receiver<Shedding> {
        shedding::never()
    }

    /// When this server becomes ready on new connections while it sheds its clients.
    fn turn(&self) -> Turn {
        Turn::default()
    }
}

/// Serves connections until told to stop, then lets what is in progress finish.
#[derive(Clone)]
pub struct Acceptor<S> {
    service: S,
    settings: http2::Settings,
    slots: Slots,
    openings: Arc<HandshakeSlots>,
    rejections: Rejections,
    refusals: Arc<Mutex<Refusals>>,
    threads: Arc<ConnectionThreads>,
    stop: watch::Receiver<bool>,
    /// See [`Self::for_user`].
    user: Option<Arc<str>>,
}

impl<S: Service> Acceptor<S> {
    /// Serves until `stop` turns true.
    pub fn new(
        service: S,
        settings: http2::Settings,
        stop: watch::Receiver<bool>,
        threads: Arc<ConnectionThreads>,
    ) -> Self {
        let slots = open_files::slots();
        let openings = HandshakeSlots::new(slots.clients.handshakes_max(PENDING_HANDSHAKES_MAX));
        Self {
            service,
            settings,
            slots,
            openings,
            rejections: Rejections::default(),
            refusals: Arc::default(),
            threads,
            stop,
            user: None,
        }
    }

    /// Makes every connection that of `user`, as a client certificate would. Only for a socket whose file mode
    /// admits nobody else.
    #[must_use]
    pub fn for_user(self, user: &str) -> Self {
        Self { user: Some(user.into()), ..self }
    }

    /// Accepts until told to stop.
    pub async fn run(mut self, listener: Listener, port: Port) {
        let Listener { mut socket, door, names_users } = listener;
        if let Listening::Early(early) = &mut socket
            && let Some(held) = early.take_opened()
        {
            host::task::spawn(self.clone().adopt_all(held, port));
        }
        let handshake = Handshake { door, names_users, port };
        let mut admission = Admission::new(self.slots.clone(), port, socket.address());
        loop {
            let accept = async {
                let stream = socket.accept().await?;
                let slot = admission.admit_socket(&stream).await;
                std::io::Result::Ok(slot.map(|slot| (stream, slot)))
            };
            let accepted = tokio::select! {
                accepted = accept => accepted,
                _ = self.stop.wait_for(|stop| *stop) => return,
            };
            match accepted {
                Ok(Some((stream, slot))) => {
                    let opening = self.openings.enter().await;
                    self.spawn(stream, handshake.clone(), opening, slot);
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_RETRY).await;
                }
            }
        }
    }

    /// Serves the connections that were opened before this acceptor ran.
    async fn adopt_all(self, mut held: mpsc::Receiver<DetectedConnection>, port: Port) {
        let mut stop = self.stop.clone();
        let adopt_all = async {
            while let Some(opened) = held.recv().await {
                self.adopt(opened, port).await;
            }
        };
        tokio::select! {
            () = adopt_all => {}
            _ = stop.wait_for(|stop| *stop) => {}
        }
    }

    /// Serves a connection that was opened elsewhere. It stays on the calling thread, because a TLS stream cannot be
    /// moved to another runtime.
    pub(super) async fn adopt(&self, mut opened: DetectedConnection, port: Port) {
        let mut admission = Admission::new(self.slots.clone(), port, None);
        let Some(slot) = admission.admit(opened.address).await else { return };
        let (evicted, calls) = (slot.evicted(), slot.call_tracker());
        opened.stream.hold(slot);
        let serving = self.clone().serve(opened, port, calls);
        host::task::spawn(async move {
            tokio::select! {
                biased;
                () = serving => {}
                () = evicted => {}
            }
        });
    }

    fn spawn(
        &self,
        stream: Socket,
        handshake: Handshake,
        opening: HandshakeSlot,
        slot: ConnectionSlot,
    ) {
        let this = self.clone();
        self.threads.spawn(stream, move |stream| async move {
            let port = handshake.port;
            // A future is as large as its largest state, and most connections are idle, so steps that run at most once
            // are boxed.
            let opening = opening.wait_for(Box::pin(handshake.open(stream)));
            let (evicted, calls) = (slot.evicted(), slot.call_tracker());
            tokio::select! {
                biased;
                () = async {
                    // Failed client connections are counted in metrics, not logged.
                    if let Some(Some(mut opened)) = opening.await {
                        opened.stream.hold(slot);
                        this.serve(opened, port, calls).await;
                    }
                } => {}
                () = evicted => {}
            }
        });
    }

    async fn serve(self, opened: DetectedConnection, port: Port, calls: CallTracker) {
        let DetectedConnection { protocol, mut stream, common_name, is_secure, address } = opened;
        let shedding =
            if port == Port::Metrics { shedding::never() } else { self.service.shedding() };
        let client = address.map(|address| address.ip());
        let steering = Arc::new(Steering::new(shedding, self.refusals, client));
        if protocol == Protocol::Http2 && steering.is_shedding() {
            let turn = self.service.turn();
            Box::pin(steering.withhold_settings(turn, stream.read_until_request())).await;
        }
        let common_name = self.user.or(common_name);
        let connection = Connection { common_name, is_secure, address, steering: steering.clone() };
        let rejections = self.rejections.of_client(connection.address);
        let handler = Handler { service: self.service, port, connection: Arc::new(connection) };
        match protocol {
            Protocol::Http1 => {
                // hyper reserves space for the handler's future for the life of the connection, which can be hours for
                // a long poll. Boxing allocates that memory only while a request is being handled.
                let handler = |request, activity| {
                    calls.track(&activity);
                    Box::pin(handler.clone().call(request, activity))
                };
                Box::pin(super::http1::serve(stream, rejections, handler, self.stop, steering))
                    .await;
            }
            Protocol::Http2 => {
                let closing = Closing { stop: self.stop, steering };
                let handler = |request, activity| {
                    calls.track(&activity);
                    handler.clone().call(request, activity)
                };
                Box::pin(http2::serve(
                    stream,
                    &self.settings,
                    is_secure,
                    rejections,
                    handler,
                    closing,
                ))
                .await;
            }
            Protocol::Tls => {}
        }
    }
}

/// The steps that a connection goes through before its first request.
#[derive(Clone)]
pub(super) struct Handshake {
    pub(super) door: AcceptPolicy,
    pub(super) names_users: bool,
    pub(super) port: Port,
}

/// A connection whose protocol has been detected.
pub(super) struct DetectedConnection {
    pub(super) protocol: Protocol,
    pub(super) stream: Rewind<tls::Stream<Socket>>,
    /// As in [`Connection`].
    common_name: Option<Arc<str>>,
    is_secure: bool,
    address: Option<SocketAddr>,
}

impl Handshake {
    /// Performs the TLS handshake, if any, and detects the protocol.
    pub(super) async fn open(self, stream: Socket) -> Option<DetectedConnection> {
        stream.set_nodelay().ok()?;
        let address = stream.peer_address().ok().flatten();
        // The TLS handshake has its own timeout, but that does not cover the wait for the first byte.
        let entering = tokio::time::timeout(2 * HEADERS_TIMEOUT, self.door.enter(stream));
        let AcceptedConnection { stream, peer } = entering.await.ok()?.ok()?;
        let is_secure = stream.is_tls();
        let recognizing = tokio::time::timeout(HEADERS_TIMEOUT, recognize(stream));
        let (protocol, stream) = recognizing.await.ok()?.ok()?;
        if !self.port.serves(protocol) {
            self.door.count_refused();
            return None;
        }
        let peer = if self.names_users { peer } else { None };
        let name = peer.map(|peer| peer.common_name.unwrap_or_default());
        let common_name = name.map(Arc::from);
        Some(DetectedConnection { protocol, stream, common_name, is_secure, address })
    }
}

/// Passes each request of a connection to the service.
#[derive(Clone)]
struct Handler<S> {
    service: S,
    port: Port,
    connection: Arc<Connection>,
}

impl<S: Service> Handler<S> {
    /// Handles a request and records it as an open call for the timeouts and the ping policy.
    ///
    /// # Errors
    /// When the client should retry the request on another connection.
    async fn call(
        self,
        request: Request<Incoming>,
        activity: Arc<Activity>,
    ) -> Result<Response<CallBody>, h2::Error> {
        let reader = activity.reader.clone();
        let call = Call::open(activity);
        let version = request.version();
        let answer = pin!(self.service.answer(self.port, self.connection, request));
        let answer = readers::CURRENT.scope(reader, answer);
        let answer = IS_BACK_TO_BACK.scope(call.cadence().called(Instant::now), answer).await;
        call.cadence().answered(Instant::now);
        if status::is_unprocessed(&answer) {
            return Err(Box::pin(refuse(call, version)).await);
        }
        Ok(answer.map(|answer| call.answer(answer)))
    }
}

/// Resets the stream with REFUSED_STREAM, which gRPC clients retry once automatically. Waits for the GOAWAY first, or
/// the client would retry on this same connection. With HTTP/1, the error closes the connection without a response.
async fn refuse(call: Call, version: Version) -> h2::Error {
    if version == Version::HTTP_2 {
        call.connection_closes(DRAIN_MAX).await;
    }
    h2::Reason::REFUSED_STREAM.into()
}
