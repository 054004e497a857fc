//! A connection divided into its two directions, for two tasks.

use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_util::either::Either;
use transport::socket::Socket;

use super::socket::Stream;

/// The read half of a plain or TLS connection.
pub(crate) type ReadHalf = Either<OwnedReadHalf, tokio::io::ReadHalf<Stream>>;

/// The write half. Written data may be buffered until it is flushed.
pub(crate) type WriteHalf = Either<OwnedWriteHalf, tokio::io::WriteHalf<Stream>>;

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
