//! What a listener lets in: plain connections, TLS, or both on one port.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::{HandshakeError, PeerCertificate, Server, Stream};

/// Every TLS connection begins with a record of this type (RFC 8446, section 5.1), and no HTTP
/// request does.
pub const TLS_FIRST_BYTE: u8 = 22;

/// What somebody is told who speaks HTTP where TLS is spoken.
const USE_TLS: &[u8] = b"HTTP/1.0 400 Bad Request\r\ncontent-type: text/plain\r\n\
    connection: close\r\n\r\nthis port speaks TLS: use https://\n";

/// As much of such a request as is read before it is answered: a connection closed with unread
/// bytes is reset, and the answer with it.
const REQUEST_READ_BYTES: usize = 4096;

/// A connection whose first byte can be looked at without taking it.
pub trait Peek: AsyncRead + AsyncWrite + Unpin + Send {
    /// Waits for the first byte; none at the end of the connection.
    fn first_byte(&self) -> impl Future<Output = io::Result<Option<u8>>> + Send;

    /// Where it came from and where to; none for a socket of this machine.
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

/// What a listener lets in. Cheap to clone; clones share the count.
#[derive(Debug, Clone)]
pub struct Door {
    takes_plain: bool,
    tls: Option<Server>,
    refused: Arc<AtomicU64>,
}

/// A connection that was let in.
#[derive(Debug)]
pub struct Entered<S> {
    /// The connection.
    pub stream: Stream<S>,
    /// The verified certificate of the other side, when it showed one.
    pub peer: Option<PeerCertificate>,
}

/// Why a connection was not let in.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    /// It is plain, and only TLS is let in.
    #[error("not TLS")]
    Plain,
    /// The handshake failed.
    #[error(transparent)]
    Handshake(#[from] HandshakeError),
    /// It ended, or broke, before it said anything.
    #[error("the connection ended before it said anything: {0}")]
    Ended(#[from] io::Error),
}

impl Door {
    /// Lets in plain connections alone.
    pub fn plain() -> Self {
        Self { takes_plain: true, tls: None, refused: Arc::default() }
    }

    /// Lets in TLS, and plain connections too when `takes_plain`.
    pub fn tls(server: Server, takes_plain: bool) -> Self {
        Self { takes_plain, tls: Some(server), refused: Arc::default() }
    }

    /// Whether TLS is spoken here.
    pub fn speaks_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// Connections that were turned away since the start, by this door or by who looked behind it.
    pub fn refused(&self) -> u64 {
        self.refused.load(Relaxed)
    }

    /// A connection was turned away for what it said behind the door.
    pub fn count_refused(&self) {
        self.refused.fetch_add(1, Relaxed);
    }

    /// Performs what has to come before the first byte of the protocol inside. Only the handshake
    /// has a time limit of its own: the caller bounds the whole. Whom it turns away is warned of in the
    /// log, not who leaves by himself.
    ///
    /// # Errors
    /// [`Refused`]; the connection is closed then.
    pub async fn enter<S: Peek>(&self, stream: S) -> Result<Entered<S>, Refused> {
        let ends = stream.ends();
        let entered = self.look(stream).await;
        if let Err(why) = &entered {
            self.count_refused();
            match (&self.tls, why) {
                (None, _)
                | (_, Refused::Ended(_) | Refused::Handshake(HandshakeError::Lost(_))) => {
                    tracing::debug!(?ends, %why, "a connection ended before it began");
                }
                (Some(server), _) => server.refusals().tell(ends, why),
            }
        }
        entered
    }

    async fn look<S: Peek>(&self, stream: S) -> Result<Entered<S>, Refused> {
        let Some(server) = &self.tls else {
            return Ok(Entered { stream: Stream::Plain(stream), peer: None });
        };
        let end = || io::Error::from(io::ErrorKind::UnexpectedEof);
        let first = stream.first_byte().await?.ok_or_else(end)?;
        if first == TLS_FIRST_BYTE {
            let accepted = server.accept(stream).await?;
            return Ok(Entered { stream: accepted.stream.into(), peer: accepted.peer });
        }
        if self.takes_plain {
            return Ok(Entered { stream: Stream::Plain(stream), peer: None });
        }
        turn_away(stream).await;
        Err(Refused::Plain)
    }
}

/// Tells who speaks HTTP/1 what is wrong; everybody else sees the end of the connection.
async fn turn_away<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S) {
    let mut request = vec![0; REQUEST_READ_BYTES];
    let Ok(count) = stream.read(&mut request).await else { return };
    let is_http1 = request[..count].first().is_some_and(u8::is_ascii_uppercase)
        && !request[..count].starts_with(b"PRI ");
    // They may be gone: the connection ends either way.
    if is_http1 && stream.write_all(USE_TLS).await.is_ok() {
        let _ = stream.shutdown().await;
    }
}
