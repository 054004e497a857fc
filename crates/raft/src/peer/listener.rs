//! A peer socket, and the checks that its connections pass before the first frame is read.

use std::collections::HashSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use tls::{AcceptPolicy, Screened};
use transport::socket::{Listening, Socket};

use super::frame::{self, Frame};
use super::handshake::PeerTrust;
use super::origin;
use super::rejected_caller::RejectedCaller;
use super::socket::Stream;

/// Maximum size of the first frame; the largest join request is far smaller. Any client may send one, on every
/// connection that is still in its handshake.
const FIRST_FRAME_BYTES_MAX: usize = 256 << 10;

/// Maximum number of addresses that are logged for a SAN mismatch.
const WARNINGS_MAX: usize = 64;

/// An open peer socket.
#[derive(Debug)]
pub struct PeerListener {
    /// The socket.
    pub socket: Listening,
    /// Which connections the socket accepts.
    pub door: AcceptPolicy,
    /// When set, a certificate with SANs is accepted only from an address that matches one of them.
    pub origin_check: Option<ReverseLookup>,
}

impl PeerListener {
    /// Whether connections to `address` arrive here without any forwarding.
    pub(crate) fn is_at(&self, address: SocketAddr) -> bool {
        // Only an address of this host can be bound.
        let is_local = || std::net::UdpSocket::bind((address.ip(), 0)).is_ok();
        self.socket.address().is_some_and(|own| {
            own == address
                || (own.port() == address.port() && own.ip().is_unspecified() && is_local())
        })
    }
}

/// Returns every host name of an address; none if the lookup fails.
pub type ReverseLookup = fn(std::net::IpAddr) -> futures::future::BoxFuture<'static, Vec<String>>;

/// The result of the [`ConnectionChecks`].
pub(crate) enum Caller {
    Accepted(Stream, PeerTrust),
    Rejected(RejectedCaller),
}

/// The TLS and SAN checks that a connection passes before its first byte is read.
#[derive(Clone)]
pub(crate) struct ConnectionChecks {
    door: AcceptPolicy,
    origin_check: Option<ReverseLookup>,
    /// Addresses that were already logged, so that a persistent rejection is logged only once.
    complained: Arc<Mutex<HashSet<IpAddr>>>,
}

impl ConnectionChecks {
    pub(crate) fn new(door: AcceptPolicy, origin_check: Option<ReverseLookup>) -> Self {
        Self { door, origin_check, complained: Arc::default() }
    }

    pub(crate) async fn enter(&self, stream: Socket) -> io::Result<Caller> {
        let from = super::socket::prepare(&stream)?;
        let entered = match self.door.screen(stream).await.map_err(io::Error::other)? {
            Screened::Accepted(entered) => entered,
            Screened::Revoked { stream, reason } => {
                return Ok(Caller::Rejected(RejectedCaller::new(stream, reason.to_string())));
            }
        };
        let trust = if entered.peer.is_some() { PeerTrust::Trusted } else { PeerTrust::Unverified };
        if let (Some(certificate), Some(from), Some(names_of)) =
            (entered.peer, from, self.origin_check)
            && let Err(mismatch) = origin::check(&certificate, from, names_of).await
        {
            let reason = mismatch.to_string();
            self.door.count_refused();
            self.warn_once(from, &reason);
            return Ok(Caller::Rejected(RejectedCaller::new(entered.stream, reason)));
        }
        Ok(Caller::Accepted(entered.stream, trust))
    }

    /// Logs the first rejection of each address.
    fn warn_once(&self, from: IpAddr, reason: &str) {
        let mut complained = self.complained.lock();
        if complained.len() < WARNINGS_MAX && complained.insert(from) {
            tracing::warn!(%from, reason, "rejected a peer connection");
        }
    }
}

pub(crate) async fn first_frame(stream: &mut Stream) -> io::Result<Frame> {
    let frame = frame::read_at_most(stream, FIRST_FRAME_BYTES_MAX).await?;
    frame.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}
