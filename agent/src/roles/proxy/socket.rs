//! TCP sockets to clients and members.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::Context;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use transport::listener::bind;
use transport::tcp;

/// A member that takes longer to accept a connection has failed.
const CONNECT_MAX: Duration = Duration::from_secs(5);

/// Listens at `host:port`; without a host on all addresses of the machine.
///
/// # Errors
/// One line that names the address.
pub async fn listen(address: &str) -> anyhow::Result<TcpListener> {
    let wrong = || format!("cannot listen on {address:?}: expected host:port");
    let (host, port) = address.rsplit_once(':').with_context(wrong)?;
    let port: u16 = port.parse().with_context(wrong)?;
    if host.is_empty() {
        return Ok(bind((Ipv4Addr::UNSPECIFIED, port).into(), false)?);
    }
    let found = tokio::net::lookup_host(address).await;
    let found: Vec<SocketAddr> =
        found.with_context(|| format!("cannot listen on {address}: unknown host"))?.collect();
    let best = found.iter().find(|address| address.is_ipv4()).or(found.first());
    Ok(bind(*best.with_context(wrong)?, false)?)
}

/// Connects to a member.
///
/// # Errors
/// When it does not accept in time.
pub async fn connect(address: &str) -> io::Result<TcpStream> {
    let connected = timeout(CONNECT_MAX, tcp::connect(address)).await;
    connected.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn port_without_host_listens_on_all_addresses() {
        let listener = listen(":0").await.expect("a free port");
        let port = listener.local_addr().expect("bound").port();
        assert!(connect(&format!("127.0.0.1:{port}")).await.is_ok());
        let has_ipv6 = TcpListener::bind("[::1]:0").await.is_ok();
        assert_eq!(connect(&format!("[::1]:{port}")).await.is_ok(), has_ipv6);
        for wrong in ["a", "a:x", "127.0.0.1"] {
            assert!(format!("{:#}", listen(wrong).await.unwrap_err()).contains(wrong), "{wrong}");
        }
    }
}
