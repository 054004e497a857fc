//! Listens on the client addresses and serves every connection that comes in.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::{Request, Response};
use hyper::body::Incoming;
use tls::{Door, Entered, Opening, Openings};
use tokio::sync::{OwnedSemaphorePermit, watch};

use super::activity::{Activity, Call, CallBody};
pub use super::bind::{bind, bind_one_family};
use super::cadence::IS_BACK_TO_BACK;
use super::detect::{Protocol, Rewind, recognize};
use super::http2;
use super::open_files::{self, Slots};
use super::socket::{Listening, Socket};
use super::threads::ConnectionThreads;
use crate::rpc::caller::Connection;
use crate::rpc::response_body::Answer;
use crate::rpc::status;

/// Connections at once that have not said yet which protocol they speak, TLS included.
pub const OPENINGS_MAX: usize = 1024;

/// How long a client may take to say which protocol it speaks, after the handshake if there is one,
/// and in HTTP/1 to send the headers of a request, from their first byte on.
pub const HEADERS_TIMEOUT: Duration = Duration::from_secs(10);

/// How long answers in progress may take once the member stops; then they are cut off. The process
/// may live on without the member, so its end does not do that.
pub const DRAIN_MAX: Duration = Duration::from_secs(2);

/// Shortest time between two warnings of a listener that the connection limit is reached.
const FULL_WARNING_PAUSE: Duration = Duration::from_secs(60);

/// A pause after a failed accept, so that running out of descriptors does not become a busy loop.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// What a listener serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Port {
    /// gRPC and HTTP.
    Clients,
    /// gRPC alone, when HTTP has addresses of its own.
    Grpc,
    /// `--listen-client-http-urls`: what clients are served but gRPC.
    Http,
    /// `--listen-metrics-urls`: HTTP only.
    Metrics,
}

impl Port {
    /// Its name in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Clients | Self::Grpc => "clients",
            Self::Http => "http",
            Self::Metrics => "metrics",
        }
    }

    /// Whether a connection of that protocol can be of use here.
    fn serves(self, protocol: Protocol) -> bool {
        match protocol {
            Protocol::Http1 => self != Self::Grpc,
            Protocol::Http2 => true,
            Protocol::Tls => false,
        }
    }
}

/// An open socket and what it lets in.
#[derive(Debug)]
pub struct Listener {
    /// The socket.
    pub socket: Listening,
    /// Plain connections, TLS, or both.
    pub door: Door,
    /// The common name of a certificate says who a client is (`--client-cert-auth`).
    pub names_users: bool,
}

/// Answers the requests of all connections.
pub trait Service: Clone + Send + Sync + 'static {
    /// Answers one. What goes wrong is an answer too.
    fn answer(
        self,
        port: Port,
        connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> impl Future<Output = Response<Answer>> + Send;
}

/// Serves connections until told to stop, then lets what is in progress finish.
#[derive(Clone)]
pub struct Acceptor<S> {
    service: S,
    settings: http2::Settings,
    slots: Slots,
    openings: Arc<Openings>,
    threads: Arc<ConnectionThreads>,
    stop: watch::Receiver<bool>,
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
        let openings = Openings::new(slots.clients.handshakes_max(OPENINGS_MAX));
        Self { service, settings, slots, openings, threads, stop }
    }

    /// Accepts until told to stop.
    pub async fn run(mut self, listener: Listener, port: Port) {
        let Listener { socket, door, names_users } = listener;
        let handshake = Handshake { door, names_users, port };
        let mut warned_at = None;
        loop {
            let accept =
                async { (slot(&self.slots, port, &mut warned_at).await, socket.accept().await) };
            let (permit, accepted) = tokio::select! {
                accepted = accept => accepted,
                _ = self.stop.wait_for(|stop| *stop) => return,
            };
            match accepted {
                Ok(stream) => {
                    let opening = self.openings.enter().await;
                    self.spawn(stream, handshake.clone(), opening, permit);
                }
                Err(error) => {
                    tracing::warn!(%error, "could not accept a connection");
                    tokio::time::sleep(ACCEPT_RETRY).await;
                }
            }
        }
    }

    fn spawn(
        &self,
        stream: Socket,
        handshake: Handshake,
        opening: Opening,
        permit: OwnedSemaphorePermit,
    ) {
        let this = self.clone();
        self.threads.spawn(stream, move |stream| async move {
            let port = handshake.port;
            // A task is as large as the largest thing it ever does, and most connections are idle: what they
            // do only once, or not at all, has boxes of its own.
            let opening = opening.wait_for(Box::pin(handshake.open(stream)));
            // What is wrong with a client's connection is counted, and nothing to report.
            if let Some(Some(mut opened)) = opening.await {
                opened.stream.hold(permit);
                this.serve(opened, port).await;
            }
        });
    }

    async fn serve(self, opened: DetectedConnection, port: Port) {
        let DetectedConnection { protocol, stream, connection } = opened;
        let handler = Handler { service: self.service, port, connection: Arc::new(connection) };
        match protocol {
            Protocol::Http1 => {
                // A connection keeps room for a request as long as it lasts, and one that waits for an event
                // may last for hours: so the room is its own only while the request is looked at.
                let handler = |request, activity| Box::pin(handler.clone().call(request, activity));
                Box::pin(super::http1::serve(stream, handler, self.stop)).await;
            }
            Protocol::Http2 => {
                let handler = |request, activity| handler.clone().call(request, activity);
                Box::pin(http2::serve(stream, &self.settings, handler, self.stop)).await;
            }
            Protocol::Tls => {}
        }
    }
}

/// Waits until another connection may be opened. Meanwhile clients wait in the kernel's queue.
async fn slot(slots: &Slots, port: Port, warned_at: &mut Option<Instant>) -> OwnedSemaphorePermit {
    let Slots { clients, probes, .. } = slots;
    let is_full = clients.permits.available_permits() == 0 && port != Port::Metrics;
    if is_full && warned_at.is_none_or(|at| at.elapsed() >= FULL_WARNING_PAUSE) {
        *warned_at = Some(Instant::now());
        tracing::warn!(
            connections_max = clients.size,
            "client connection limit reached, new connections wait; \
             to allow more (up to 50000), raise the hard limit of open files (LimitNOFILE)"
        );
    }
    let permit = tokio::select! {
        biased;
        permit = probes.permits.clone().acquire_owned(), if port == Port::Metrics => permit,
        permit = clients.permits.clone().acquire_owned() => permit,
    };
    permit.expect("the pools are never closed")
}

/// What a connection meets before its first request.
#[derive(Clone)]
struct Handshake {
    door: Door,
    names_users: bool,
    port: Port,
}

/// A connection that has said what it speaks.
struct DetectedConnection {
    protocol: Protocol,
    stream: Rewind<tls::Stream<Socket>>,
    connection: Connection,
}

impl Handshake {
    /// Lets a connection in and waits for its first bytes.
    async fn open(self, stream: Socket) -> Option<DetectedConnection> {
        stream.set_nodelay().ok()?;
        // The handshake has a limit of its own, but nobody limits the wait for its first byte.
        let entering = tokio::time::timeout(2 * HEADERS_TIMEOUT, self.door.enter(stream));
        let Entered { stream, peer } = entering.await.ok()?.ok()?;
        let is_secure = stream.is_tls();
        let recognizing = tokio::time::timeout(HEADERS_TIMEOUT, recognize(stream));
        let (protocol, stream) = recognizing.await.ok()?.ok()?;
        if !self.port.serves(protocol) {
            self.door.count_refused();
            return None;
        }
        let peer = peer.filter(|_| self.names_users);
        let name = peer.map(|peer| peer.common_name.unwrap_or_default());
        let connection = Connection { common_name: name.map(Arc::from), is_secure };
        Some(DetectedConnection { protocol, stream, connection })
    }
}

/// What every request of a connection is given to.
#[derive(Clone)]
struct Handler<S> {
    service: S,
    port: Port,
    connection: Arc<Connection>,
}

impl<S: Service> Handler<S> {
    /// A request, noted for what depends on whether one is being served.
    ///
    /// # Errors
    /// When the client is to repeat it on another connection.
    async fn call(
        self,
        request: Request<Incoming>,
        activity: Arc<Activity>,
    ) -> Result<Response<CallBody>, h2::Error> {
        let call = Call::open(activity);
        let answer = pin!(self.service.answer(self.port, self.connection, request));
        let answer = IS_BACK_TO_BACK.scope(call.cadence().called(Instant::now), answer).await;
        call.cadence().answered(Instant::now);
        if status::is_unprocessed(&answer) {
            return Err(Box::pin(refuse(call)).await);
        }
        Ok(answer.map(|answer| call.answer(answer)))
    }
}

/// Clients repeat by themselves, and once, what they are told in this way was not looked at. By then they
/// must have heard that this connection ends, or they repeat it here.
async fn refuse(call: Call) -> h2::Error {
    call.connection_closes(DRAIN_MAX).await;
    h2::Reason::REFUSED_STREAM.into()
}
