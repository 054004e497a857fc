//! Serves a few kinds of HTTP/1 requests on a socket whose server is not ready yet.
//!
//! All other connections get no response until the server accepts them, as if they had waited in the listen backlog. A
//! gRPC client that saw a response, or even a TLS handshake, would consider the server ready and send it requests. So
//! the handshake is done early only with a client that offers HTTP/1.1, whose request cannot be seen without it.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt;
use tls::{HandshakeSlot, HandshakeSlots, TLS_FIRST_BYTE};
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, mpsc, watch};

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

/// Serves the requests that begin with certain bytes, on listeners that are not run yet.
pub struct EarlyServer<S> {
    acceptor: Acceptor<S>,
    request_starts: &'static [&'static [u8]],
    waiting: Arc<HandshakeSlots>,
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
        Self { acceptor, request_starts, waiting: HandshakeSlots::new(waiting_max) }
    }

    /// A server for other requests, which shares this one's limit of waiting connections.
    #[must_use]
    pub fn for_requests(&self, request_starts: &'static [&'static [u8]]) -> Self {
        Self { acceptor: self.acceptor.clone(), request_starts, waiting: self.waiting.clone() }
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
    request_starts: &'static [&'static [u8]],
    ready: watch::Receiver<bool>,
    opened: mpsc::Sender<DetectedConnection>,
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
            if self.outlasts_wait(&stream).await {
                let _ = unread.send(stream).await;
            }
            return;
        }
        // The server accepts no new connection while a sender is left.
        drop(unread);
        let opening = Box::pin(self.handshake.clone().open(Socket::Tcp(stream)));
        let Some(opened) = opening.await else { return };
        if self.is_early_request(opened.stream.seen()) {
            self.acceptor.adopt(opened, self.handshake.port).await;
        } else if let Socket::Tcp(stream) = opened.stream.inner().inner()
            && self.outlasts_wait(stream).await
        {
            let _ = self.opened.send(opened).await;
        }
    }

    /// Whether the connection begins with the early request, or with a ClientHello after which that request may follow.
    async fn may_be_requested(&self, stream: &TcpStream) -> bool {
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

    /// Waits for the server. Returns false if the client closes the connection first.
    async fn outlasts_wait(&self, stream: &TcpStream) -> bool {
        let is_closed = || {
            let ready = stream.ready(Interest::READABLE).now_or_never();
            ready.is_some_and(|ready| !ready.is_ok_and(|ready| !ready.is_read_closed()))
        };
        let closed = async {
            while !is_closed() {
                tokio::time::sleep(CLOSE_CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = self.ended() => true,
            () = closed => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use http::{Request, Response};
    use hyper::body::Incoming;
    use tls::AcceptPolicy;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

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
}
