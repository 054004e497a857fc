//! TCP, Unix and simulated sockets as one type, so that the code that serves connections is compiled once.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::pin::Pin;
use std::task::{Context, Poll};

use host::net::{SimulatedListener, SimulatedStream};
use rustix::net::{RecvFlags, recv};
use tls::Peek;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};

use crate::early::EarlyListener;
use crate::unix_socket::SocketFile;

/// An open socket that accepts connections.
#[derive(Debug)]
pub enum Listening {
    /// A TCP socket.
    Tcp(TcpListener),
    /// A Unix socket. Its file is removed on drop.
    Unix(UnixListener, SocketFile),
    /// A TCP socket on which some requests are served before its server is ready.
    Early(EarlyListener),
    /// A TCP socket of a simulated host.
    Simulated(Box<dyn SimulatedListener>),
}

impl From<TcpListener> for Listening {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

impl Listening {
    /// Waits for a connection.
    ///
    /// # Errors
    /// If the process has no file descriptor left, for example. The socket remains usable.
    pub async fn accept(&self) -> io::Result<Socket> {
        Ok(match self {
            Self::Tcp(listener) => Socket::Tcp(listener.accept().await?.0),
            Self::Unix(listener, _) => Socket::Unix(listener.accept().await?.0),
            Self::Early(listener) => Socket::Tcp(listener.accept().await?),
            Self::Simulated(listener) => {
                Socket::Simulated(poll_fn(|cx| listener.poll_accept(cx)).await)
            }
        })
    }

    /// The local TCP address; `None` for a Unix socket.
    pub fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Tcp(listener) => listener.local_addr().ok(),
            Self::Unix(..) => None,
            Self::Early(listener) => listener.address(),
            Self::Simulated(listener) => Some(listener.address()),
        }
    }

    /// The address or path, for messages.
    pub fn place(&self) -> String {
        match self {
            Self::Unix(_, file) => file.path().display().to_string(),
            _ => self.address().map(|address| address.to_string()).unwrap_or_default(),
        }
    }
}

/// A connection.
#[derive(Debug)]
pub enum Socket {
    /// A TCP connection.
    Tcp(TcpStream),
    /// A Unix socket connection.
    Unix(UnixStream),
    /// A TCP connection of a simulated host.
    Simulated(Box<dyn SimulatedStream>),
}

impl Socket {
    /// Small answers must not wait for the client's acknowledgement of earlier ones.
    ///
    /// # Errors
    /// If the connection is already closed.
    pub fn set_nodelay(&self) -> io::Result<()> {
        match self {
            Self::Tcp(stream) => stream.set_nodelay(true),
            Self::Unix(_) | Self::Simulated(_) => Ok(()),
        }
    }

    /// The remote address, with IPv4 in its usual form; `None` for a Unix socket.
    ///
    /// # Errors
    /// If the connection is already closed.
    pub fn peer_address(&self) -> io::Result<Option<SocketAddr>> {
        let address = match self {
            Self::Tcp(stream) => stream.peer_addr()?,
            Self::Unix(_) => return Ok(None),
            Self::Simulated(stream) => stream.ends().0,
        };
        Ok(Some(SocketAddr::new(address.ip().to_canonical(), address.port())))
    }

    /// Deregisters the socket from the current runtime, so that another thread's runtime can attach it.
    pub(super) fn detach(self) -> io::Result<Detached> {
        Ok(match self {
            Self::Tcp(stream) => Detached::Tcp(stream.into_std()?),
            Self::Unix(stream) => Detached::Unix(stream.into_std()?),
            Self::Simulated(stream) => Detached::Simulated(stream),
        })
    }
}

/// A connection on its way from one thread to another.
#[derive(Debug)]
pub(super) enum Detached {
    Tcp(std::net::TcpStream),
    Unix(std::os::unix::net::UnixStream),
    Simulated(Box<dyn SimulatedStream>),
}

impl Detached {
    /// Registers the socket with the calling thread's runtime.
    pub(super) fn attach(self) -> io::Result<Socket> {
        Ok(match self {
            Self::Tcp(stream) => Socket::Tcp(TcpStream::from_std(stream)?),
            Self::Unix(stream) => Socket::Unix(UnixStream::from_std(stream)?),
            Self::Simulated(stream) => Socket::Simulated(stream),
        })
    }
}

impl Peek for Socket {
    async fn first_byte(&self) -> io::Result<Option<u8>> {
        match self {
            Self::Tcp(stream) => stream.first_byte().await,
            Self::Unix(stream) => {
                let look = || {
                    let mut byte = [0];
                    let (_, count) = recv(stream.as_fd(), &mut byte, RecvFlags::PEEK)?;
                    Ok((count > 0).then_some(byte[0]))
                };
                stream.async_io(Interest::READABLE, look).await
            }
            Self::Simulated(_) => Err(io::Error::other("the simulator does not support TLS")),
        }
    }

    fn ends(&self) -> Option<(SocketAddr, SocketAddr)> {
        match self {
            Self::Tcp(stream) => stream.ends(),
            Self::Unix(_) => None,
            Self::Simulated(stream) => Some(stream.ends()),
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_read(context, buffer),
            Self::Unix(stream) => Pin::new(stream).poll_read(context, buffer),
            Self::Simulated(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Unix(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Simulated(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            Self::Unix(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            Self::Simulated(stream) => Pin::new(stream).poll_write_vectored(context, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Tcp(stream) => stream.is_write_vectored(),
            Self::Unix(stream) => stream.is_write_vectored(),
            Self::Simulated(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_flush(context),
            Self::Unix(stream) => Pin::new(stream).poll_flush(context),
            Self::Simulated(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Tcp(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Unix(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Simulated(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
