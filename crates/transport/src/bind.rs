//! Opens listening TCP sockets.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use rustix::net::sockopt::set_ipv6_v6only;
use tokio::net::{TcpListener, TcpSocket};

use crate::tcp::keep_alive;

/// Connections that the kernel queues until they are accepted.
pub(crate) const BACKLOG: u32 = 1024;

/// Listens on an address. As in etcd, `0.0.0.0` and `[::]` both mean all IPv4 and IPv6 addresses,
/// or all IPv4 addresses on a host without IPv6. IPv4 clients of such a socket have IPv4-mapped
/// addresses: use `to_canonical` before comparing or logging them.
///
/// # Errors
/// One line that names the address and the remedy.
pub fn bind(address: SocketAddr, reuse_port: bool) -> io::Result<TcpListener> {
    if !address.ip().is_unspecified() {
        return bind_one_family(address, reuse_port);
    }
    let port = address.port();
    let error = match listen((Ipv6Addr::UNSPECIFIED, port).into(), reuse_port, false) {
        Ok(listener) => return Ok(listener),
        Err(error) => error,
    };
    let is_taken = error.kind() == io::ErrorKind::AddrInUse;
    if is_taken && address.is_ipv6() {
        return Err(explain(address, &error));
    }
    let listener = listen((Ipv4Addr::UNSPECIFIED, port).into(), reuse_port, false)
        .map_err(|error| explain(address, &error))?;
    if is_taken {
        tracing::warn!(%address, "listening on IPv4 only: another socket has this port on IPv6");
    }
    Ok(listener)
}

/// As [`bind`], but a wildcard address covers only its own family. For a port that is also
/// configured with an address of the other family.
///
/// # Errors
/// As [`bind`].
pub fn bind_one_family(address: SocketAddr, reuse_port: bool) -> io::Result<TcpListener> {
    let v6_only = address.ip().is_unspecified();
    listen(address, reuse_port, v6_only).map_err(|error| explain(address, &error))
}

fn listen(address: SocketAddr, reuse_port: bool, v6_only: bool) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if address.is_ipv6() {
        // The default depends on the sysctl net.ipv6.bindv6only.
        set_ipv6_v6only(&socket, v6_only)?;
    }
    socket.set_reuseaddr(true)?;
    socket.set_reuseport(reuse_port)?;
    keep_alive(&socket)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

fn explain(address: SocketAddr, error: &io::Error) -> io::Error {
    let hint = match error.kind() {
        io::ErrorKind::AddrInUse => {
            "another process or another flag of this process uses the port: choose another port"
        }
        io::ErrorKind::AddrNotAvailable => "this machine has no such local address",
        io::ErrorKind::PermissionDenied => "a port below 1024 needs privileges",
        _ => "check the address",
    };
    io::Error::new(error.kind(), format!("cannot listen on {address}: {error} ({hint})"))
}
