//! A connection divided into its two directions, for two tasks.

use tls::Stream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_util::either::Either;

/// The read half of a plain or TLS connection.
pub(crate) type ReadHalf = Either<OwnedReadHalf, tokio::io::ReadHalf<Stream>>;

/// The write half. Written data may be buffered until it is flushed.
pub(crate) type WriteHalf = Either<OwnedWriteHalf, tokio::io::WriteHalf<Stream>>;

/// Divides a connection. A plain socket needs no lock between its halves; TLS does.
pub(crate) fn split(stream: Stream) -> (ReadHalf, WriteHalf) {
    match stream {
        Stream::Plain(socket) => {
            let (read, write) = socket.into_split();
            (Either::Left(read), Either::Left(write))
        }
        tls => {
            let (read, write) = tokio::io::split(tls);
            (Either::Right(read), Either::Right(write))
        }
    }
}
