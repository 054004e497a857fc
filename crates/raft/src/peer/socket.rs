//! Connections between members, over TCP or a Unix socket.
//!
//! Both are streams that are read and written through their file descriptor alone. A Unix stream is therefore
//! wrapped in a `TcpStream`, so that the protocol code is compiled once. Such a stream has no IP address.

use std::fmt::Debug;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::Once;

use tokio::net::{TcpListener, TcpSocket, TcpStream, UnixListener, UnixStream};

use crate::model::url::PeerAddress;

/// An open socket for peers.
#[derive(Debug)]
pub enum PeerSocket {
    /// A TCP listener.
    Tcp(TcpListener),
    /// A Unix socket, and a guard that must live as long as the socket.
    Unix(UnixListener, Box<dyn Debug + Send + Sync>),
}

impl PeerSocket {
    /// Whether connections to `address` arrive here without any forwarding.
    pub(crate) fn is_at(&self, address: SocketAddr) -> bool {
        let Self::Tcp(listener) = self else { return false };
        // Only an address of this host can be bound.
        let is_local = || std::net::UdpSocket::bind((address.ip(), 0)).is_ok();
        listener.local_addr().is_ok_and(|own| {
            own == address
                || (own.port() == address.port() && own.ip().is_unspecified() && is_local())
        })
    }

    /// Accepts a connection and returns it with a description of its source, for logging.
    pub(crate) async fn accept(&self) -> io::Result<(TcpStream, String)> {
        match self {
            Self::Tcp(listener) => {
                let (stream, from) = listener.accept().await?;
                Ok((stream, SocketAddr::new(from.ip().to_canonical(), from.port()).to_string()))
            }
            Self::Unix(listener, _) => {
                let (stream, _) = listener.accept().await?;
                Ok((by_descriptor(stream)?, "this machine".to_owned()))
            }
        }
    }
}

impl From<TcpListener> for PeerSocket {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

/// Opens a connection; `local` as in [`connect_from`].
pub(super) async fn connect(address: &PeerAddress, local: Option<IpAddr>) -> io::Result<TcpStream> {
    if address.is_file {
        return by_descriptor(UnixStream::connect(&address.authority).await?);
    }
    connect_from(local, tokio::net::lookup_host(&address.authority).await?.collect()).await
}

/// Connects to the first of `remotes` that accepts. With a `local` source address, those of its IP
/// family are tried first; for the others the kernel chooses the source.
pub(super) async fn connect_from(
    local: Option<IpAddr>,
    mut remotes: Vec<SocketAddr>,
) -> io::Result<TcpStream> {
    let source = |remote: &SocketAddr| local.filter(|local| local.is_ipv4() == remote.is_ipv4());
    remotes.sort_by_key(|remote| source(remote).is_none());
    let mut outcome = Err(io::Error::new(io::ErrorKind::InvalidInput, "the host has no address"));
    for remote in remotes {
        outcome = connect_one(source(&remote), remote).await;
        if outcome.is_ok() {
            break;
        }
    }
    outcome
}

async fn connect_one(local: Option<IpAddr>, remote: SocketAddr) -> io::Result<TcpStream> {
    static WARNING: Once = Once::new();
    let socket = if remote.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // Behind NAT the advertised address is not one of this host. The member must still connect.
    if let Some(local) = local
        && let Err(error) = socket.bind(SocketAddr::new(local, 0))
    {
        WARNING.call_once(|| {
            tracing::warn!(
                %local,
                %error,
                "SetMemberLocalAddr: cannot connect from the advertised peer address, so the kernel \
                 chooses the source; advertise an address of this host or turn the gate off"
            );
        });
    }
    socket.connect(remote).await
}

/// Sets `TCP_NODELAY` and returns the peer's IP address; `None` for a Unix socket.
pub(super) fn prepare(stream: &TcpStream) -> io::Result<Option<IpAddr>> {
    match stream.peer_addr() {
        Ok(address) => {
            stream.set_nodelay(true)?;
            Ok(Some(address.ip().to_canonical()))
        }
        // A Unix socket has no IP address. A closed connection gives a different error.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(None),
        Err(error) => Err(error),
    }
}

fn by_descriptor(stream: UnixStream) -> io::Result<TcpStream> {
    TcpStream::from_std(OwnedFd::from(stream.into_std()?).into())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn connections_come_from_the_local_address_where_it_is_usable() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let remote = listener.local_addr().expect("bound");
        for (local, expected) in [("127.0.0.9", "127.0.0.9"), ("::1", "127.0.0.1")] {
            let _stream = connect_from(local.parse().ok(), vec![remote]).await.expect("connected");
            let (_, from) = listener.accept().await.expect("accepted");
            assert_eq!(from.ip().to_string(), expected);
        }
    }

    #[tokio::test]
    async fn unix_socket_connection_works_and_has_no_address() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("peer.sock");
        let socket = PeerSocket::Unix(UnixListener::bind(&path).expect("bound"), Box::new(()));
        let address = PeerAddress::parse(&format!("unix://{}", path.display())).expect("valid");
        let (connected, accepted) = tokio::join!(connect(&address, None), socket.accept());
        let (mut connected, (mut accepted, _)) =
            (connected.expect("there"), accepted.expect("there"));
        assert_eq!(prepare(&connected).expect("open"), None);
        assert_eq!(prepare(&accepted).expect("open"), None);
        connected.write_all(b"ping").await.expect("written");
        let mut first = [0];
        assert_eq!(accepted.peek(&mut first).await.expect("there"), 1);
        connected.shutdown().await.expect("shut down");
        let mut text = String::new();
        accepted.read_to_string(&mut text).await.expect("read");
        assert_eq!(text, "ping");
    }
}
