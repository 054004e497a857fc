//! Which connections a listener accepts: plaintext, TLS, or both on one port.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::refusals::SocketAddresses;
use crate::{HandshakeError, PeerCertificate, Server, Stream};

/// Every TLS connection begins with a record of this type (RFC 8446, section 5.1), and no HTTP
/// request does.
pub const TLS_FIRST_BYTE: u8 = 22;

/// The response to a plaintext HTTP request on a TLS-only port.
const USE_TLS: &[u8] = b"HTTP/1.0 400 Bad Request\r\ncontent-type: text/plain\r\n\
    connection: close\r\n\r\nthis port speaks TLS: use https://\n";

/// How much of a plaintext request is read before responding. Closing a socket with unread bytes resets the connection,
/// which would discard the response.
const REQUEST_READ_BYTES: usize = 4096;

/// A connection whose first byte can be inspected without consuming it.
pub trait Peek: AsyncRead + AsyncWrite + Unpin + Send {
    /// Waits for the first byte; `None` at EOF.
    fn first_byte(&self) -> impl Future<Output = io::Result<Option<u8>>> + Send;

    /// The remote and the local address; `None` for a Unix socket.
    fn ends(&self) -> Option<(SocketAddr, SocketAddr)>;
}

impl Peek for TcpStream {
    async fn first_byte(&self) -> io::Result<Option<u8>> {
        let mut byte = [0];
        let count = self.peek(&mut byte).await?;
        Ok((count > 0).then_some(byte[0]))
    }

    fn ends(&self) -> Option<(SocketAddr, SocketAddr)> {
        // IPv4 clients of a dual-stack listener have IPv4-mapped addresses.
        let canonical = |end: SocketAddr| SocketAddr::new(end.ip().to_canonical(), end.port());
        self.peer_addr().ok().map(canonical).zip(self.local_addr().ok().map(canonical))
    }
}

/// Decides whether a listener accepts plaintext, TLS or both. Cheap to clone; clones share the rejection counter.
#[derive(Debug, Clone)]
pub struct AcceptPolicy {
    takes_plain: bool,
    tls: Option<Server>,
    negotiates_http2: bool,
    refused: Arc<AtomicU64>,
}

/// An accepted connection.
#[derive(Debug)]
pub struct AcceptedConnection<S> {
    /// The connection.
    pub stream: Stream<S>,
    /// The client's verified certificate, if it presented one.
    pub peer: Option<PeerCertificate>,
}

/// The result of [`AcceptPolicy::screen`].
#[derive(Debug)]
pub enum Screened<S> {
    /// The connection has passed every check.
    Accepted(AcceptedConnection<S>),
    /// The client holds the key of a certificate that would be accepted if it were not revoked.
    Revoked {
        /// The connection, on which no request may be served.
        stream: Stream<S>,
        /// The error that [`AcceptPolicy::enter`] would have returned.
        reason: HandshakeError,
    },
}

/// Why a connection was rejected.
#[derive(Debug, thiserror::Error)]
pub enum AcceptError {
    /// The client sent plaintext to a TLS-only listener.
    #[error("not TLS")]
    Plain,
    /// The handshake failed.
    #[error(transparent)]
    Handshake(#[from] HandshakeError),
    /// The connection was closed or failed before the client sent any data.
    #[error("the connection closed before any data was received: {0}")]
    Ended(#[from] io::Error),
}

impl AcceptPolicy {
    /// Accepts only plaintext connections.
    pub fn plain() -> Self {
        Self { takes_plain: true, tls: None, negotiates_http2: true, refused: Arc::default() }
    }

    /// Accepts TLS connections, and also plaintext connections if `takes_plain`.
    pub fn tls(server: Server, takes_plain: bool) -> Self {
        Self { takes_plain, tls: Some(server), negotiates_http2: true, refused: Arc::default() }
    }

    /// The same policy, except that a TLS handshake never agrees on HTTP/2.
    #[must_use]
    pub fn without_http2(&self) -> Self {
        Self { negotiates_http2: false, ..self.clone() }
    }

    /// Whether the listener accepts TLS.
    pub fn speaks_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// The number of connections rejected since startup, here or by the protocol layer above.
    pub fn refused(&self) -> u64 {
        self.refused.load(Relaxed)
    }

    /// Counts a connection that was accepted here and then rejected by the protocol layer above.
    pub fn count_refused(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    /// Detects plaintext or TLS and performs any handshake. Only the handshake has its own timeout: the caller must
    /// bound the whole call. Rejections are logged as warnings; clients that disconnect by themselves are not.
    ///
    /// # Errors
    /// [`AcceptError`]; the connection is closed.
    pub async fn enter<S: Peek>(&self, stream: S) -> Result<AcceptedConnection<S>, AcceptError> {
        let ends = stream.ends();
        self.accept(stream).await.inspect_err(|why| self.record_rejection(ends, why))
    }

    /// As [`Self::enter`], but keeps the connection of a revoked certificate open, so that its holder can be told why it
    /// is rejected. That rejection is counted and logged like any other.
    ///
    /// # Errors
    /// As [`Self::enter`], for every other fault.
    pub async fn screen<S: Peek>(&self, stream: S) -> Result<Screened<S>, AcceptError> {
        let ends = stream.ends();
        let screened = match self.detect(stream).await {
            Ok(Protocol::Plain(connection)) => Ok(Screened::Accepted(connection)),
            Ok(Protocol::Tls(server, stream)) => {
                server.screen(stream).await.map_err(AcceptError::Handshake)
            }
            Err(why) => Err(why),
        };
        match &screened {
            Ok(Screened::Accepted(_)) => {}
            Ok(Screened::Revoked { reason, .. }) => {
                self.record_rejection(ends, &AcceptError::Handshake(reason.clone()));
            }
            Err(why) => self.record_rejection(ends, why),
        }
        screened
    }

    fn record_rejection(&self, ends: SocketAddresses, why: &AcceptError) {
        self.count_refused();
        match (&self.tls, why) {
            (None, _)
            | (_, AcceptError::Ended(_) | AcceptError::Handshake(HandshakeError::Lost(_))) => {
                tracing::debug!(?ends, %why, "connection closed before any data was received");
            }
            (Some(server), _) => server.refusals().tell(ends, why),
        }
    }

    async fn accept<S: Peek>(&self, stream: S) -> Result<AcceptedConnection<S>, AcceptError> {
        let (server, stream) = match self.detect(stream).await? {
            Protocol::Plain(connection) => return Ok(connection),
            Protocol::Tls(server, stream) => (server, stream),
        };
        let accepted = if self.negotiates_http2 {
            server.accept(stream).await?
        } else {
            Box::pin(server.accept_http1(stream)).await?
        };
        Ok(AcceptedConnection { stream: accepted.stream.into(), peer: accepted.peer })
    }

    async fn detect<S: Peek>(&self, stream: S) -> Result<Protocol<'_, S>, AcceptError> {
        if let Some(server) = &self.tls {
            let end = || io::Error::from(io::ErrorKind::UnexpectedEof);
            let first = stream.first_byte().await?.ok_or_else(end)?;
            if first == TLS_FIRST_BYTE {
                return Ok(Protocol::Tls(server, stream));
            }
            if !self.takes_plain {
                reject_plaintext(stream).await;
                return Err(AcceptError::Plain);
            }
        }
        Ok(Protocol::Plain(AcceptedConnection { stream: Stream::Plain(stream), peer: None }))
    }
}

/// What a connection's first byte announces.
enum Protocol<'a, S> {
    Plain(AcceptedConnection<S>),
    Tls(&'a Server, S),
}

/// Rejects a plaintext connection. HTTP/1 clients get a response that says to use TLS; others are just disconnected.
async fn reject_plaintext<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S) {
    let mut request = vec![0; REQUEST_READ_BYTES];
    let Ok(count) = stream.read(&mut request).await else { return };
    let is_http1 = request[..count].first().is_some_and(u8::is_ascii_uppercase)
        && !request[..count].starts_with(b"PRI ");
    // The client may have disconnected; the connection is closed either way.
    if is_http1 && stream.write_all(USE_TLS).await.is_ok() {
        let _ = stream.shutdown().await;
    }
}
