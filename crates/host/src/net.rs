//! Name resolution, and the sockets of a simulated host. `transport::socket` wraps those beside the real ones.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite};

use crate::simulation;

/// A TCP connection in the simulator.
pub trait SimulatedStream: AsyncRead + AsyncWrite + Debug + Send + Sync + Unpin {
    /// The remote and the local address.
    fn ends(&self) -> (SocketAddr, SocketAddr);
}

/// A listening TCP socket in the simulator.
pub trait SimulatedListener: Debug + Send + Sync {
    /// Takes the next established connection.
    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<Box<dyn SimulatedStream>>;
    /// The local address.
    fn address(&self) -> SocketAddr;
}

/// Resolves `host:port`. The caller bounds the time.
///
/// # Errors
/// If `authority` is malformed, or the name does not resolve.
pub async fn look_up(authority: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = authority.parse() {
        return Ok(vec![address]);
    }
    let simulated = simulation::current().and_then(|host| {
        let (name, port) = authority.rsplit_once(':')?;
        Some(host.look_up(name, port.parse().ok()?))
    });
    match simulated {
        Some(addresses) => addresses.await,
        None => Ok(tokio::net::lookup_host(authority).await?.collect()),
    }
}
