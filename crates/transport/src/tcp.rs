//! TCP keepalive, which every TCP socket has, and the user timeout, which sockets that serve clients do not have.

use std::io;
use std::os::fd::AsFd;

use linux::tcp::{KEEPALIVE_IDLE, KEEPALIVE_INTERVAL, KEEPALIVE_PROBES, USER_TIMEOUT};
use rustix::net::sockopt;
use tokio::net::{TcpStream, ToSocketAddrs};

const USER_TIMEOUT_MS: u32 = USER_TIMEOUT.as_millis() as u32;

/// Connects without a time limit, and sets `TCP_NODELAY` and the options of [`detect_dead_peer`].
///
/// # Errors
/// If the host is unknown, or none of its addresses accepts the connection.
pub async fn connect(address: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    detect_dead_peer(&stream)?;
    Ok(stream)
}

/// Makes the kernel fail the connection once its peer has been silent for [`USER_TIMEOUT`], whether or not data is in
/// flight. Not for a socket that serves a client: a slow reader's receive window stays closed for longer than that.
///
/// # Errors
/// If `socket` is not a TCP socket.
pub fn detect_dead_peer(socket: &impl AsFd) -> io::Result<()> {
    keep_alive(socket)?;
    sockopt::set_tcp_user_timeout(socket, USER_TIMEOUT_MS)?;
    Ok(())
}

/// Makes the kernel fail an idle connection whose peer answers no keepalive probe. With data in flight, the limit is
/// `net.ipv4.tcp_retries2`. Accepted connections inherit the options from their listener.
///
/// # Errors
/// If `socket` is not a TCP socket.
pub fn keep_alive(socket: &impl AsFd) -> io::Result<()> {
    let socket = socket.as_fd();
    sockopt::set_tcp_keepidle(socket, KEEPALIVE_IDLE)?;
    sockopt::set_tcp_keepintvl(socket, KEEPALIVE_INTERVAL)?;
    sockopt::set_tcp_keepcnt(socket, KEEPALIVE_PROBES)?;
    sockopt::set_socket_keepalive(socket, true)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::bind::bind;

    /// Regression: the user timeout reset a watcher that read 5 kB/s.
    #[tokio::test]
    async fn both_ends_have_keepalive_and_only_the_dialing_end_has_a_user_timeout() {
        let listener = bind((Ipv4Addr::LOCALHOST, 0).into(), false).unwrap();
        let dialed = connect(listener.local_addr().unwrap()).await.unwrap();
        let (accepted, _) = listener.accept().await.unwrap();
        for stream in [&dialed, &accepted] {
            assert!(sockopt::socket_keepalive(stream).unwrap());
            assert_eq!(sockopt::tcp_keepidle(stream).unwrap(), KEEPALIVE_IDLE);
            assert_eq!(sockopt::tcp_keepintvl(stream).unwrap(), KEEPALIVE_INTERVAL);
            assert_eq!(sockopt::tcp_keepcnt(stream).unwrap(), KEEPALIVE_PROBES);
        }
        assert_eq!(sockopt::tcp_user_timeout(&dialed).unwrap(), USER_TIMEOUT_MS);
        assert_eq!(sockopt::tcp_user_timeout(&accepted).unwrap(), 0);
    }
}
