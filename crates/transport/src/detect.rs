//! Detects HTTP/2, HTTP/1 or TLS from a connection's first bytes, and replays those bytes to the reader.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};

use crate::admission::ConnectionSlot;

/// HTTP/2 with prior knowledge opens with these bytes (RFC 9113, section 3.4); no HTTP/1 request does. Detection also
/// waits for the first frame header, so a client that sends only part of this still counts as silent.
const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The preface, and the header of a frame (RFC 9113, section 4.1).
const OPENING_BYTES: usize = PREFACE.len() + 9;

/// The length of a frame's header, and the type of the frame that begins a request (RFC 9113, section 6.2).
const FRAME_HEADER_BYTES: usize = 9;
const HEADERS: u8 = 1;

/// How much is read in search of a request. The frames before a client's first request have about 100 bytes.
const READ_AHEAD_BYTES_MAX: usize = 1024;

/// A stream whose first bytes were looked at and are read again.
#[derive(Debug)]
pub struct Rewind<S> {
    seen: [u8; OPENING_BYTES],
    seen_at: usize,
    seen_end: usize,
    /// What [`Self::read_until_request`] has read after `seen`.
    ahead: Vec<u8>,
    stream: S,
    /// The connection's share of the open files. Kept with the socket, because a WebSocket outlives
    /// the task that accepted it.
    slot: Option<ConnectionSlot>,
}

impl<S> Rewind<S> {
    /// Keeps `slot` until the stream is closed. After an eviction, reads and writes fail instead of waiting.
    pub fn hold(&mut self, slot: ConnectionSlot) {
        self.slot = Some(slot);
    }

    /// The bytes that were looked at.
    pub fn seen(&self) -> &[u8] {
        &self.seen[..self.seen_end]
    }

    /// The underlying stream.
    pub fn inner(&self) -> &S {
        &self.stream
    }

    fn unless_evicted<T>(
        &self,
        polled: Poll<io::Result<T>>,
        context: &Context<'_>,
    ) -> Poll<io::Result<T>> {
        match (polled, &self.slot) {
            (Poll::Pending, Some(slot)) => {
                slot.poll_evicted(context).map(|()| Err(io::ErrorKind::ConnectionAborted.into()))
            }
            (polled, _) => polled,
        }
    }
}

impl<S: AsyncRead + Unpin> Rewind<S> {
    /// On a new HTTP/2 connection, returns once the client has begun a request, has sent too much else, or has closed
    /// the connection. Everything is read again later, also if this call is canceled.
    pub async fn read_until_request(&mut self) {
        let mut piece = [0; 256];
        while self.ahead.len() < READ_AHEAD_BYTES_MAX {
            let frames = [&self.seen[PREFACE.len()..], &self.ahead].concat();
            if has_request(&frames) {
                return;
            }
            let Ok(count @ 1..) = self.stream.read(&mut piece).await else { return };
            self.ahead.extend_from_slice(&piece[..count]);
        }
    }
}

fn has_request(mut frames: &[u8]) -> bool {
    while let Some((header, rest)) = frames.split_first_chunk::<FRAME_HEADER_BYTES>() {
        if header[3] == HEADERS {
            return true;
        }
        let payload_bytes = u32::from_be_bytes([0, header[0], header[1], header[2]]) as usize;
        frames = rest.get(payload_bytes..).unwrap_or_default();
    }
    false
}

/// Which protocol a client speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// HTTP/1.0 or 1.1, or garbage, which the HTTP/1 parser refuses.
    Http1,
    /// HTTP/2 with prior knowledge.
    Http2,
    /// TLS, on a connection where plaintext was expected.
    Tls,
}

/// Waits for the opening bytes.
///
/// # Errors
/// When the stream fails; a client that closes before it said anything reads as `UnexpectedEof`.
pub async fn recognize<S>(mut stream: S) -> io::Result<(Protocol, Rewind<S>)>
where
    S: AsyncRead + Unpin,
{
    let mut seen = [0; OPENING_BYTES];
    let mut seen_end = 0;
    while seen_end < seen.len() && may_be_http2(&seen[..seen_end]) {
        match stream.read(&mut seen[seen_end..]).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => seen_end += count,
        }
    }
    let protocol = match seen[0] {
        _ if seen.starts_with(PREFACE) => Protocol::Http2,
        tls::TLS_FIRST_BYTE => Protocol::Tls,
        _ => Protocol::Http1,
    };
    Ok((protocol, Rewind { seen, seen_at: 0, seen_end, ahead: Vec::new(), stream, slot: None }))
}

fn may_be_http2(seen: &[u8]) -> bool {
    let common = seen.len().min(PREFACE.len());
    seen[..common] == PREFACE[..common]
}

impl<S: AsyncRead + Unpin> AsyncRead for Rewind<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.seen_at == self.seen_end {
            if self.ahead.is_empty() {
                let polled = Pin::new(&mut self.stream).poll_read(context, buffer);
                return self.unless_evicted(polled, context);
            }
            let count = buffer.remaining().min(self.ahead.len());
            buffer.put_slice(self.ahead.drain(..count).as_slice());
            return Poll::Ready(Ok(()));
        }
        let count = buffer.remaining().min(self.seen_end - self.seen_at);
        buffer.put_slice(&self.seen[self.seen_at..self.seen_at + count]);
        self.seen_at += count;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Rewind<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.unless_evicted(polled, context)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.stream).poll_flush(context);
        self.unless_evicted(polled, context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.stream).poll_shutdown(context))?;
        Poll::Ready(Ok(()))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.unless_evicted(polled, context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    async fn open(bytes: &[u8]) -> io::Result<(Protocol, Vec<u8>)> {
        let (mut client, server) = tokio::io::duplex(64);
        client.write_all(bytes).await?;
        drop(client);
        let (protocol, mut stream) = recognize(server).await?;
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).await?;
        Ok((protocol, rest))
    }

    #[tokio::test]
    async fn protocol_is_detected_without_losing_bytes() {
        for (opening, protocol) in [
            (&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0\0"[..], Protocol::Http2),
            (b"GET / HTTP/1.1\r\n\r\n", Protocol::Http1),
            (b"PROPFIND / HTTP/1.1\r\n\r\n", Protocol::Http1),
            (b"\x16\x03\x01", Protocol::Tls),
        ] {
            assert_eq!(open(opening).await.expect("readable"), (protocol, opening.to_vec()));
        }
    }

    #[tokio::test]
    async fn silent_client_yields_end_of_file() {
        assert_eq!(open(b"PR").await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
    }

    /// Regression test: a connection with an incomplete opening stayed open until the keepalive ping two hours later.
    /// etcd closes it after two minutes.
    #[tokio::test]
    async fn preface_alone_does_not_determine_the_protocol() {
        let (mut client, server) = tokio::io::duplex(64);
        client.write_all(PREFACE).await.expect("there is room");
        let mut recognizing = std::pin::pin!(recognize(server));
        assert!(futures::poll!(&mut recognizing).is_pending());
        client.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.expect("there is room");
        let (protocol, _) = recognizing.await.expect("readable");
        assert_eq!(protocol, Protocol::Http2);
    }
}
