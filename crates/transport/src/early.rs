//! Serves a few kinds of HTTP/1 requests on a socket whose server is not ready yet.
//!
//! All other connections get no response until the server accepts them, as if they had waited in the listen backlog. A
//! gRPC client that saw a response, or even a TLS handshake, would consider the server ready and send it requests. So
//! the handshake is done early only with a client that offers HTTP/1.1, whose request cannot be seen without it.
//!
//! A server that will not be ready soon gives a [`Refusal`], and its connections are closed instead.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt;
use tls::{HandshakeSlot, HandshakeSlots, TLS_FIRST_BYTE};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, mpsc, watch};

use crate::detect::Protocol;
use crate::listener::{
    ACCEPT_RETRY, Acceptor, DetectedConnection, Handshake, Listener, Port, Service,
};
use crate::open_files;
use crate::socket::{Listening, Socket};

/// Connections that wait for the server, over all listeners. Beyond that the oldest is closed, so that the early
/// request is still served.
const WAITING_MAX: usize = 512;

/// How often a waiting connection is checked for a client that has given up.
const CLOSE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The bytes that are inspected. A ClientHello with post-quantum key shares has about 2,000.
const PEEK_BYTES_MAX: usize = 8192;

/// How often, and at what interval, an incomplete ClientHello or request line is inspected again.
const PEEKS_MAX: usize = 100;
const PEEK_INTERVAL: Duration = Duration::from_millis(20);

/// How long a refused client has to read the reason and close the connection, and how much it may send meanwhile.
const LINGER_MAX: Duration = Duration::from_secs(1);
const LINGER_BYTES_MAX: u64 = 1 << 20;

/// The HTTP/1 requests whose refusal is a response. Any other gets none: clients such as Patroni try the next server
/// after a closed connection, but not after an error.
const HEALTH_REQUESTS: [&[u8]; 2] = [b"GET /health", b"GET /readyz"];

/// The frame type and the error code of RFC 9113, sections 6.8 and 7.
const GOAWAY: u8 = 7;
const REFUSED_STREAM: u32 = 7;

/// Returns why the server will not be ready soon, in one short line that anyone may read.
pub type Refusal = Arc<dyn Fn() -> Option<String> + Send + Sync>;

/// Serves the requests that begin with certain bytes, on listeners that are not run yet.
pub struct EarlyServer<S> {
    acceptor: Acceptor<S>,
    request_starts: &'static [&'static [u8]],
    waiting: Arc<HandshakeSlots>,
    refusal: Refusal,
}

/// A listening socket whose early service ends with the first accept.
#[derive(Debug)]
pub struct EarlyListener {
    /// The only strong reference, so that dropping the listener frees the port at once.
    socket: Arc<TcpListener>,
    is_ready: watch::Sender<bool>,
    unread: Mutex<mpsc::Receiver<TcpStream>>,
    opened: Option<mpsc::Receiver<DetectedConnection>>,
}

impl<S: Service> EarlyServer<S> {
    /// Passes connections that begin with one of `request_starts` to `acceptor`, whose service must close each
    /// connection after its response.
    pub fn new(acceptor: Acceptor<S>, request_starts: &'static [&'static [u8]]) -> Self {
        let waiting_max = (open_files::slots().clients.size / 4).clamp(1, WAITING_MAX);
        Self {
            acceptor,
            request_starts,
            waiting: HandshakeSlots::new(waiting_max),
            refusal: Arc::new(|| None),
        }
    }

    /// Closes the connections that would wait, as long as `refusal` gives a reason.
    #[must_use]
    pub fn refusing(self, refusal: Refusal) -> Self {
        Self { refusal, ..self }
    }

    /// A server for other requests, which shares this one's limit of waiting connections.
    #[must_use]
    pub fn for_requests(&self, request_starts: &'static [&'static [u8]]) -> Self {
        Self {
            acceptor: self.acceptor.clone(),
            request_starts,
            waiting: self.waiting.clone(),
            refusal: self.refusal.clone(),
        }
    }

    /// Serves on `listener` until the returned listener is run. A Unix socket is returned unchanged.
    pub fn serve(&self, mut listener: Listener, port: Port) -> Listener {
        let Listening::Tcp(socket) = listener.socket else { return listener };
        let socket = Arc::new(socket);
        let (is_ready, ready) = watch::channel(false);
        let (unread_sender, unread) = mpsc::channel(WAITING_MAX);
        let (opened_sender, opened) = mpsc::channel(WAITING_MAX);
        let (door, names_users) = (listener.door.without_http2(), listener.names_users);
        let service = EarlyService {
            acceptor: self.acceptor.clone(),
            handshake: Handshake { door, names_users, port },
            full_handshake: Handshake { door: listener.door.clone(), names_users, port },
            refusal: self.refusal.clone(),
            request_starts: self.request_starts,
            ready,
            opened: opened_sender,
        };
        host::task::spawn(service.run(
            Arc::downgrade(&socket),
            self.waiting.clone(),
            unread_sender,
        ));
        let (unread, opened) = (unread.into(), Some(opened));
        listener.socket = Listening::Early(EarlyListener { socket, is_ready, unread, opened });
        listener
    }
}

impl EarlyListener {
    /// Returns the connections that have waited unread, and then new ones.
    pub(super) async fn accept(&self) -> io::Result<TcpStream> {
        self.is_ready.send_replace(true);
        let waiting = self.unread.lock().await.recv().await;
        match waiting {
            Some(stream) => Ok(stream),
            None => Ok(self.socket.accept().await?.0),
        }
    }

    /// The connections that wait after their TLS handshake. They arrive after the first accept.
    pub(super) fn take_opened(&mut self) -> Option<mpsc::Receiver<DetectedConnection>> {
        self.opened.take()
    }

    pub(super) fn address(&self) -> Option<SocketAddr> {
        self.socket.local_addr().ok()
    }
}

/// The early service of one listener.
#[derive(Clone)]
struct EarlyService<S> {
    acceptor: Acceptor<S>,
    handshake: Handshake,
    /// Also offers HTTP/2, to a client that is refused.
    full_handshake: Handshake,
    refusal: Refusal,
    request_starts: &'static [&'static [u8]],
    ready: watch::Receiver<bool>,
    opened: mpsc::Sender<DetectedConnection>,
}

/// How the wait of a connection ends.
enum WaitEnd {
    ServerReady,
    ClientClosed,
    Refused(String),
}

impl<S: Service> EarlyService<S> {
    async fn run(
        self,
        socket: Weak<TcpListener>,
        waiting: Arc<HandshakeSlots>,
        unread: mpsc::Sender<TcpStream>,
    ) {
        loop {
            let accept = poll_fn(|context| match socket.upgrade() {
                Some(socket) => socket.poll_accept(context),
                None => Poll::Pending,
            });
            let accepted = tokio::select! {
                biased;
                () = self.ended() => return,
                accepted = accept => accepted,
            };
            match accepted {
                Ok((stream, _)) => {
                    let slot = waiting.enter().await;
                    host::task::spawn(self.clone().until_evicted(slot, stream, unread.clone()));
                }
                Err(_) => tokio::time::sleep(ACCEPT_RETRY).await,
            }
        }
    }

    /// Resolves when the server is ready, or has dropped the listener.
    async fn ended(&self) {
        let _ = self.ready.clone().wait_for(|is_ready| *is_ready).await;
    }

    async fn until_evicted(
        self,
        slot: HandshakeSlot,
        stream: TcpStream,
        unread: mpsc::Sender<TcpStream>,
    ) {
        slot.wait_for(self.serve_or_hold(stream, unread)).await;
    }

    /// Without a listener the sends fail, which closes the connection.
    async fn serve_or_hold(&self, stream: TcpStream, unread: mpsc::Sender<TcpStream>) {
        let is_candidate = tokio::select! {
            biased;
            () = self.ended() => false,
            is_candidate = self.may_be_requested(&stream) => is_candidate,
        };
        if !is_candidate {
            match self.hold(&stream).await {
                WaitEnd::ServerReady => drop(unread.send(stream).await),
                WaitEnd::ClientClosed => {}
                WaitEnd::Refused(reason) => {
                    drop(unread);
                    let opening = Box::pin(self.full_handshake.clone().open(Socket::Tcp(stream)));
                    if let Some(opened) = opening.await {
                        refuse(opened, &reason).await;
                    }
                }
            }
            return;
        }
        // The server accepts no new connection while a sender is left.
        drop(unread);
        let opening = Box::pin(self.handshake.clone().open(Socket::Tcp(stream)));
        let Some(opened) = opening.await else { return };
        if self.is_early_request(opened.stream.seen()) {
            self.acceptor.adopt(opened, self.handshake.port).await;
        } else if let Socket::Tcp(stream) = opened.stream.inner().inner() {
            match self.hold(stream).await {
                WaitEnd::ServerReady => drop(self.opened.send(opened).await),
                WaitEnd::ClientClosed => {}
                WaitEnd::Refused(reason) => refuse(opened, &reason).await,
            }
        }
    }

    /// Whether the connection begins with the early request, or with a ClientHello after which that request may follow.
    async fn may_be_requested(&self, stream: &TcpStream) -> bool {
        if self.request_starts.is_empty() {
            return false;
        }
        let mut buffer = vec![0; PEEK_BYTES_MAX];
        for _ in 0..PEEKS_MAX {
            let Ok(count @ 1..) = stream.peek(&mut buffer).await else { return false };
            let start = &buffer[..count];
            let verdict = if start[0] == TLS_FIRST_BYTE && self.handshake.door.speaks_tls() {
                tls::offers_http1(start)
            } else if self.is_early_request(start) {
                Some(true)
            } else if self.request_starts.iter().any(|request| request.starts_with(start)) {
                None
            } else {
                Some(false)
            };
            match verdict {
                Some(verdict) => return verdict,
                // Unread bytes keep the socket readable, so there is no event to wait for.
                None => tokio::time::sleep(PEEK_INTERVAL).await,
            }
        }
        false
    }

    fn is_early_request(&self, seen: &[u8]) -> bool {
        self.request_starts.iter().any(|request| seen.starts_with(request))
    }

    /// Waits for the server. The client may close the connection first, or the server may refuse it.
    async fn hold(&self, stream: &TcpStream) -> WaitEnd {
        let is_closed = || {
            let ready = stream.ready(Interest::READABLE).now_or_never();
            ready.is_some_and(|ready| !ready.is_ok_and(|ready| !ready.is_read_closed()))
        };
        let given_up = async {
            while !is_closed() {
                if let Some(reason) = (self.refusal)() {
                    return WaitEnd::Refused(reason);
                }
                tokio::time::sleep(CLOSE_CHECK_INTERVAL).await;
            }
            WaitEnd::ClientClosed
        };
        tokio::select! {
            biased;
            () = self.ended() => WaitEnd::ServerReady,
            end = given_up => end,
        }
    }
}

/// Tells the client the reason, where its protocol allows that, and closes the connection.
async fn refuse(opened: DetectedConnection, reason: &str) {
    let DetectedConnection { protocol, mut stream, .. } = opened;
    let message = if protocol == Protocol::Http2 {
        go_away_frame(reason)
    } else if HEALTH_REQUESTS.iter().any(|request| stream.seen().starts_with(request)) {
        let head = "HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\ncontent-type: text/plain; charset=utf-8";
        format!("{head}\r\ncontent-length: {}\r\n\r\n{reason}\n", reason.len() + 1).into_bytes()
    } else {
        return;
    };
    // Closing a socket with unread bytes resets the connection, and the client could lose the message.
    let lingering = async {
        stream.write_all(&message).await?;
        stream.shutdown().await?;
        tokio::io::copy(&mut stream.take(LINGER_BYTES_MAX), &mut tokio::io::sink()).await
    };
    let _ = tokio::time::timeout(LINGER_MAX, lingering).await;
}

/// A GOAWAY that has processed no stream, with `reason` as its debug data. No SETTINGS frame precedes it, so a gRPC
/// client never counts the connection as ready, and keeps its calls for the other servers.
fn go_away_frame(reason: &str) -> Vec<u8> {
    let no_stream = [0; 4];
    let payload = [&no_stream[..], &REFUSED_STREAM.to_be_bytes(), reason.as_bytes()].concat();
    let length = (payload.len() as u32).to_be_bytes();
    [&length[1..], &[GOAWAY, 0], &no_stream, &payload].concat()
}

#[cfg(test)]
mod tests {
    use http::{Request, Response};
    use hyper::body::Incoming;
    use tls::AcceptPolicy;

    use super::*;
    use crate::http2::Settings;
    use crate::rpc::caller::Connection;
    use crate::rpc::response_body::Answer;
    use crate::threads::ConnectionThreads;

    const SETTINGS: Settings = Settings {
        streams_max: 1,
        keepalive_min_time: Duration::ZERO,
        keepalive_interval: None,
        keepalive_timeout: Duration::MAX,
    };

    #[derive(Clone)]
    struct EmptyPage;

    impl Service for EmptyPage {
        async fn answer(
            self,
            _: Port,
            _: Arc<Connection>,
            _: Request<Incoming>,
        ) -> Response<Answer> {
            Response::new(Answer::Empty)
        }
    }

    #[tokio::test]
    async fn early_request_is_served_when_waiting_connections_are_at_their_limit() {
        let (_stop, stopped) = watch::channel(false);
        let threads = Arc::new(ConnectionThreads::start(0).unwrap());
        let acceptor = Acceptor::new(EmptyPage, SETTINGS, stopped, threads);
        let server = EarlyServer {
            acceptor,
            request_starts: &[b"GET /page"],
            waiting: HandshakeSlots::new(2),
            refusal: Arc::new(|| None),
        };
        let socket = Listening::from(TcpListener::bind("127.0.0.1:0").await.unwrap());
        let address = socket.address().unwrap();
        let listener = Listener { socket, door: AcceptPolicy::plain(), names_users: false };
        let listener = server.serve(listener, Port::Clients);
        let send = async |path: &str| {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let request = format!("GET {path} HTTP/1.0\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            stream
        };
        let (mut oldest, _newer) = (send("/oldest").await, send("/newer").await);
        let checks = async {
            let mut response = String::new();
            send("/page").await.read_to_string(&mut response).await.unwrap();
            assert!(response.contains(" 200 "), "{response}");
            assert!(!matches!(oldest.read(&mut [0]).await, Ok(1)), "closed without a response");
            let mut held = [0; 10];
            listener.socket.accept().await.unwrap().read_exact(&mut held).await.unwrap();
            assert_eq!(&held, b"GET /newer");
        };
        tokio::time::timeout(Duration::from_secs(30), checks).await.expect("in time");
    }

    #[tokio::test]
    async fn refusal_ends_waiting_connections_and_never_makes_http2_ready() {
        let (_stop, stopped) = watch::channel(false);
        let threads = Arc::new(ConnectionThreads::start(0).unwrap());
        let (reason, seen) = watch::channel(None);
        let server =
            EarlyServer::new(Acceptor::new(EmptyPage, SETTINGS, stopped, threads), &[b"GET /page"])
                .refusing(Arc::new(move || seen.borrow().clone()));
        let socket = Listening::from(TcpListener::bind("127.0.0.1:0").await.unwrap());
        let address = socket.address().unwrap();
        let listener = Listener { socket, door: AcceptPolicy::plain(), names_users: false };
        let _listener = server.serve(listener, Port::Clients);
        let send = async |request: &str| {
            let mut stream = TcpStream::connect(address).await.unwrap();
            stream.write_all(request.as_bytes()).await.unwrap();
            stream
        };
        let response = async |mut stream: TcpStream| {
            let mut bytes = Vec::new();
            let _ = stream.read_to_end(&mut bytes).await;
            String::from_utf8(bytes).unwrap()
        };
        let checks = async {
            let held = send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await;
            assert!(response(send("GET /page HTTP/1.0\r\n\r\n").await).await.contains(" 200 "));
            reason.send_replace(Some("why".to_owned()));
            assert_eq!(response(held).await, "\0\0\x0b\x07\0\0\0\0\0\0\0\0\0\0\0\0\x07why");
            let health = response(send("GET /health HTTP/1.0\r\n\r\n").await).await;
            assert!(health.contains(" 503 ") && health.ends_with("\r\n\r\nwhy\n"), "{health}");
            assert_eq!(response(send("POST /v3/kv/put HTTP/1.0\r\n\r\n").await).await, "");
        };
        tokio::time::timeout(Duration::from_secs(30), checks).await.expect("in time");
    }
}
