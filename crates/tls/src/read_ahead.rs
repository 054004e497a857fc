//! Large socket reads for rustls, which by itself makes a system call for every 4 KiB.

use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};

/// The most bytes read from the socket at once: about four full TLS records.
const READ_BYTES_MAX: usize = 64 << 10;

/// A socket whose reads are buffered while data arrives in bulk. Unlike a `BufReader`, it holds no memory on an idle
/// connection and does not copy a series of short messages.
#[derive(Debug)]
pub struct ReadAhead<S> {
    socket: S,
    /// Allocated only while some of the bytes have not been returned.
    bytes: Vec<u8>,
    /// How many of `bytes` have been returned.
    returned: usize,
    /// The last read of the socket was enough to fill the caller's buffer.
    is_bulk: bool,
}

impl<S> ReadAhead<S> {
    pub(crate) fn new(socket: S) -> Self {
        Self { socket, bytes: Vec::new(), returned: 0, is_bulk: false }
    }

    pub(crate) fn socket(&self) -> &S {
        &self.socket
    }

    fn copy_to(&mut self, buf: &mut ReadBuf<'_>) {
        let rest = &self.bytes[self.returned..];
        let count = rest.len().min(buf.remaining());
        buf.put_slice(&rest[..count]);
        self.returned += count;
        if self.returned == self.bytes.len() {
            self.bytes = Vec::new();
            self.returned = 0;
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for ReadAhead<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if !this.bytes.is_empty() {
            this.copy_to(buf);
            return Poll::Ready(Ok(()));
        }
        if this.is_bulk {
            let mut bytes = Vec::<u8>::with_capacity(READ_BYTES_MAX);
            ready!(pin!(this.socket.read_buf(&mut bytes)).poll(cx))?;
            this.bytes = bytes;
            this.copy_to(buf);
        } else {
            ready!(Pin::new(&mut this.socket).poll_read(cx, buf))?;
        }
        this.is_bulk = buf.remaining() == 0;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for ReadAhead<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn bulk_data_arrives_in_order_with_few_socket_reads() {
        let sent: Vec<u8> = (0..251).cycle().take(3 * READ_BYTES_MAX).collect();
        let mut stream = ReadAhead::new(&sent[..]);
        let (mut buffer, mut socket_reads) = ([0; 4000], 0);
        let mut received = Vec::<u8>::new();
        while received.len() < sent.len() {
            let unread = stream.socket.len();
            let count = stream.read(&mut buffer).await.unwrap();
            assert!(count > 0, "early end of file");
            received.extend_from_slice(&buffer[..count]);
            socket_reads += usize::from(stream.socket.len() < unread);
        }
        assert_eq!(received, sent);
        assert_eq!(socket_reads, 4);
        assert_eq!(stream.read(&mut buffer).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn idle_connection_holds_no_buffer_and_a_short_message_ends_buffering() {
        let (near, mut far) = duplex(100);
        let (mut stream, mut buffer) = (ReadAhead::new(near), [0; 10]);
        far.write_all(&[7; 30]).await.unwrap();
        for _ in 0..3 {
            stream.read_exact(&mut buffer).await.unwrap();
        }
        let polled = pin!(stream.read(&mut buffer)).poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending());
        assert_eq!(stream.bytes.capacity(), 0);
        far.write_all(&[7]).await.unwrap();
        assert_eq!(stream.read(&mut buffer).await.unwrap(), 1);
        assert!(!stream.is_bulk);
    }
}
