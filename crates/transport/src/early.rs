//! Serves one kind of plain HTTP/1 request on a socket whose server is not ready yet.
//!
//! All other connections get no byte until the server accepts them, as if they had waited in the listen backlog. A gRPC
//! client that saw a response would consider the server ready and send it requests.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt;
use tls::AcceptPolicy;
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinSet;

use crate::listener::{ACCEPT_RETRY, Acceptor, Listener, Port, Service};
use crate::open_files;
use crate::socket::{Listening, Socket};

/// Connections that wait for the server. Later ones stay in the listen backlog, whatever they request.
const WAITING_MAX: usize = 512;

/// How often a waiting connection is checked for a client that has given up.
const CLOSE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A listening socket whose early service ends with the first accept.
#[derive(Debug)]
pub struct EarlyListener {
    /// The only strong reference, so that dropping the listener frees the port at once.
    socket: Arc<TcpListener>,
    is_ready: watch::Sender<bool>,
    waiting: Mutex<mpsc::Receiver<TcpStream>>,
}

/// Passes connections that begin with `request_start` to `acceptor`, until the returned listener is run. That service
/// must close each connection after its response. A Unix socket is returned unchanged.
pub fn serve<S: Service>(
    mut listener: Listener,
    port: Port,
    request_start: &'static [u8],
    acceptor: Acceptor<S>,
) -> Listener {
    let Listening::Tcp(socket) = listener.socket else { return listener };
    let socket = Arc::new(socket);
    let (is_ready, ready) = watch::channel(false);
    let (handover, waiting) = mpsc::channel(WAITING_MAX);
    let door = listener.door.clone();
    let service = EarlyService { acceptor, door, port, request_start, ready, handover };
    tokio::spawn(service.run(Arc::downgrade(&socket)));
    listener.socket = Listening::Early(EarlyListener { socket, is_ready, waiting: waiting.into() });
    listener
}

impl EarlyListener {
    /// Returns the connections that have waited, and then new ones.
    pub(super) async fn accept(&self) -> io::Result<TcpStream> {
        self.is_ready.send_replace(true);
        let waiting = self.waiting.lock().await.recv().await;
        match waiting {
            Some(stream) => Ok(stream),
            None => Ok(self.socket.accept().await?.0),
        }
    }

    pub(super) fn address(&self) -> Option<SocketAddr> {
        self.socket.local_addr().ok()
    }
}

#[derive(Clone)]
struct EarlyService<S> {
    acceptor: Acceptor<S>,
    door: AcceptPolicy,
    port: Port,
    request_start: &'static [u8],
    ready: watch::Receiver<bool>,
    handover: mpsc::Sender<TcpStream>,
}

impl<S: Service> EarlyService<S> {
    async fn run(self, socket: Weak<TcpListener>) {
        let waiting_max = WAITING_MAX.min(open_files::slots().clients.size / 4);
        let mut connections = JoinSet::new();
        loop {
            let accept = poll_fn(|context| match socket.upgrade() {
                Some(socket) => socket.poll_accept(context),
                None => Poll::Pending,
            });
            let accepted = tokio::select! {
                biased;
                () = self.ended() => break,
                Some(_) = connections.join_next() => continue,
                accepted = accept, if connections.len() < waiting_max => accepted,
            };
            match accepted {
                Ok((stream, _)) => drop(connections.spawn(self.clone().serve_or_hold(stream))),
                Err(_) => tokio::time::sleep(ACCEPT_RETRY).await,
            }
        }
        connections.detach_all();
    }

    /// Resolves when the server is ready, or has dropped the listener.
    async fn ended(&self) {
        let _ = self.ready.clone().wait_for(|is_ready| *is_ready).await;
    }

    async fn serve_or_hold(self, stream: TcpStream) {
        tokio::select! {
            biased;
            // Without a listener the send fails, which closes the connection.
            () = self.ended() => drop(self.handover.send(stream).await),
            is_requested = self.requested_or_closed(&stream) => if is_requested {
                drop(self.handover);
                self.acceptor.adopt(Socket::Tcp(stream), self.door, self.port).await;
            },
        }
    }

    /// Returns true if the client sends the early request, and false once it has closed the connection.
    async fn requested_or_closed(&self, stream: &TcpStream) -> bool {
        let mut start = vec![0; self.request_start.len()];
        if stream.peek(&mut start).await.is_ok() && start == self.request_start {
            return true;
        }
        // The unread request keeps the socket readable, so there is no event to wait for.
        let is_closed = || {
            let ready = stream.ready(Interest::READABLE).now_or_never();
            ready.is_some_and(|ready| !ready.is_ok_and(|ready| !ready.is_read_closed()))
        };
        while !is_closed() {
            tokio::time::sleep(CLOSE_CHECK_INTERVAL).await;
        }
        false
    }
}
