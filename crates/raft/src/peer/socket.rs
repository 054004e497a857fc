//! Opens connections between members, over TCP or a Unix socket, and divides them into their two directions.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Once;

use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpSocket, UnixStream};
use tokio_util::either::Either;
use transport::socket::Socket;
use transport::tcp::detect_dead_peer;

use crate::model::url::PeerAddress;

/// A connection between members, with or without TLS.
pub(crate) type Stream = tls::Stream<Socket>;

/// The read half of a plain or TLS connection.
pub(crate) type ReadHalf = Either<OwnedReadHalf, tokio::io::ReadHalf<Stream>>;

/// The write half. Written data may be buffered until it is flushed.
pub(crate) type WriteHalf = Either<OwnedWriteHalf, tokio::io::WriteHalf<Stream>>;

/// Opens a connection; `local` as in [`connect_from`].
pub(super) async fn connect(address: &PeerAddress, local: Option<IpAddr>) -> io::Result<Socket> {
    if address.is_file {
        return UnixStream::connect(&address.authority).await.map(Socket::Unix);
    }
    connect_from(local, host::net::look_up(&address.authority).await?).await
}

/// Connects to the first of `remotes` that accepts. With a `local` source address, those of its IP
/// family are tried first; for the others the kernel chooses the source.
pub(super) async fn connect_from(
    local: Option<IpAddr>,
    mut remotes: Vec<SocketAddr>,
) -> io::Result<Socket> {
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

async fn connect_one(local: Option<IpAddr>, remote: SocketAddr) -> io::Result<Socket> {
    static WARNING: Once = Once::new();
    if let Some(connecting) = host::simulation::current().map(|host| host.connect(remote)) {
        return connecting.await.map(Socket::Simulated);
    }
    let socket = if remote.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    detect_dead_peer(&socket)?;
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
    socket.connect(remote).await.map(Socket::Tcp)
}

/// Sets `TCP_NODELAY` and returns the peer's IP address; `None` for a Unix socket.
///
/// # Errors
/// If the connection is already closed.
pub(super) fn prepare(socket: &Socket) -> io::Result<Option<IpAddr>> {
    socket.set_nodelay()?;
    if let Socket::Tcp(stream) = socket {
        // An accepted connection inherits only keepalive from its listener.
        detect_dead_peer(stream)?;
    }
    Ok(socket.peer_address()?.map(|address| address.ip()))
}

/// Divides a connection. A plain TCP socket needs no lock between its halves.
pub(crate) fn split(stream: Stream) -> (ReadHalf, WriteHalf) {
    match stream {
        Stream::Plain(Socket::Tcp(socket)) => {
            let (read, write) = socket.into_split();
            (Either::Left(read), Either::Left(write))
        }
        other => {
            let (read, write) = tokio::io::split(other);
            (Either::Right(read), Either::Right(write))
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, UnixListener};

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
        let socket = UnixListener::bind(&path).expect("bound");
        let address = PeerAddress::parse(&format!("unix://{}", path.display())).expect("valid");
        let (connected, accepted) = tokio::join!(connect(&address, None), socket.accept());
        let (mut connected, mut accepted) =
            (connected.expect("there"), Socket::Unix(accepted.expect("there").0));
        assert_eq!(prepare(&connected).expect("open"), None);
        assert_eq!(prepare(&accepted).expect("open"), None);
        connected.write_all(b"ping").await.expect("written");
        connected.shutdown().await.expect("shut down");
        let mut text = String::new();
        accepted.read_to_string(&mut text).await.expect("read");
        assert_eq!(text, "ping");
    }
}
