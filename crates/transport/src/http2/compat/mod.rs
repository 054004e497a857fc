//! Accepts clients that send a whole URL in `:authority`, where HTTP/2 requires a host and a port.
//!
//! Some calls of etcd's Go client dial one endpoint as it stands in `--endpoints`: the maintenance
//! calls of etcdctl 3.4 (`endpoint status`, `endpoint hashkv`, `defrag`, `move-leader`) do. The
//! gRPC library of that time takes the dialled text for `:authority`, so the requests say
//! `:authority: http://127.0.0.1:2379`. etcd's server never looks at it. Ours would reset the
//! stream with `PROTOCOL_ERROR`: the HTTP/2 library parses the authority before anybody else sees
//! the request, and has no switch for it.
//!
//! Dialling a unix socket, it takes the path: `:authority: /run/quorate.sock`.
//!
//! So the bytes are repaired before the library reads them. A [`CompatStream`] walks the frames of a connection
//! ([`frames`]) and the fields of their header blocks ([`hpack_authority`]), and turns `http://` into `httpx--`, and
//! every other slash into a dash. Nothing moves: the replaced characters have Huffman codes as long as the new ones, so
//! the field keeps its length, coded and decoded. Frames need no new lengths, and the dynamic tables of both ends keep
//! the same entries (theirs has the name with `://`, ours with `x--`, and both count the same bytes).
//!
//! Every other byte passes through unchanged, and the library validates it.
//!
//! The same scan counts pings ([`ping_policy`]), which the library acknowledges without counting. A client that sends
//! too many is disconnected, as in grpc-go: the library sees end of file, flushes and closes, and a GOAWAY with the
//! reason is written just before the close.

mod frames;
mod hpack_authority;
mod ping_policy;

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

use self::frames::Frames;
pub use self::ping_policy::Pings;

/// GOAWAY (RFC 9113, section 6.8): length, type, flags and stream; then the highest stream, the
/// error code and the reason, in the words that grpc's clients know.
const GOAWAY_HEAD: [u8; 9] = [0, 0, 22, 7, 0, 0, 0, 0, 0];
const ENHANCE_YOUR_CALM: u32 = 0xb;
const TOO_MANY_PINGS: &[u8; 14] = b"too_many_pings";
const GOAWAY_BYTES: usize = GOAWAY_HEAD.len() + 8 + TOO_MANY_PINGS.len();

/// The server's side of an HTTP/2 connection from its preface on, with URLs in `:authority` made
/// valid.
///
/// Bytes are read into the caller's buffer and changed there. Only a header block that has not
/// arrived whole is set aside, at most one frame of the size given to [`new`](Self::new).
#[derive(Debug)]
pub struct CompatStream<S> {
    frames: Frames,
    /// The part of a header frame's payload received so far; nearly always empty.
    held: Vec<u8>,
    /// Bytes of `held` already returned to the caller. Nonzero only once `held` is complete.
    given: usize,
    held_is_whole: bool,
    pings: Pings,
    /// The final GOAWAY frame, set once the client has sent too many pings.
    goaway: Option<Goaway>,
    stream: S,
}

#[derive(Debug)]
struct Goaway {
    frame: [u8; GOAWAY_BYTES],
    written: usize,
}

impl Goaway {
    fn new(last_stream: u32) -> Self {
        let mut frame = [0; GOAWAY_BYTES];
        let (head, rest) = frame.split_at_mut(GOAWAY_HEAD.len());
        head.copy_from_slice(&GOAWAY_HEAD);
        rest[..4].copy_from_slice(&last_stream.to_be_bytes());
        rest[4..8].copy_from_slice(&ENHANCE_YOUR_CALM.to_be_bytes());
        rest[8..].copy_from_slice(TOO_MANY_PINGS);
        Self { frame, written: 0 }
    }
}

impl<S> CompatStream<S> {
    /// Wraps a connection nothing was read from yet. Header frames of more than `frame_bytes_max`
    /// pass unseen: this must be the size the connection's settings allow.
    pub fn new(stream: S, frame_bytes_max: usize, pings: Pings) -> Self {
        let (frames, held) = (Frames::new(frame_bytes_max), Vec::new());
        Self { frames, held, given: 0, held_is_whole: false, pings, goaway: None, stream }
    }

    /// Applies the ping policy to the pings in the bytes just scanned.
    fn judge(&mut self) {
        let count = self.frames.take_pings();
        if count == 0 || self.goaway.is_some() {
            return;
        }
        let now = Instant::now();
        if (0..count).any(|_| self.pings.take(now)) {
            tracing::debug!("closing a client connection that sent too many pings");
            self.goaway = Some(Goaway::new(self.frames.last_stream()));
        }
    }

    fn give(&mut self, buffer: &mut ReadBuf<'_>) {
        let count = buffer.remaining().min(self.held.len() - self.given);
        buffer.put_slice(&self.held[self.given..self.given + count]);
        self.given += count;
        if self.given == self.held.len() {
            // Free the buffer too: few of the thousands of connections need it twice.
            (self.held, self.given, self.held_is_whole) = (Vec::new(), 0, false);
        }
    }
}

impl<S: AsyncRead + Unpin> CompatStream<S> {
    /// Reads while no partial frame is held. Returns true if the caller got bytes or end of file.
    fn poll_through(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<bool>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        let fresh = &mut buffer.filled_mut()[before..];
        let through = self.frames.scan(fresh);
        self.judge();
        let fresh = &buffer.filled()[before..];
        if through == fresh.len() {
            return Poll::Ready(Ok(true));
        }
        self.held.extend_from_slice(&fresh[through..]);
        buffer.set_filled(before + through);
        // The caller would mistake an empty read for end of file.
        Poll::Ready(Ok(through > 0))
    }

    /// Reads on to the end of the frame held, with the caller's buffer for scratch space.
    fn poll_held(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let missing = self.frames.block_bytes() - self.held.len();
        let mut part = buffer.take(missing);
        ready!(Pin::new(&mut self.stream).poll_read(context, &mut part))?;
        self.held.extend_from_slice(part.filled());
        if part.filled().len() == missing {
            self.frames.scan(&mut self.held);
            self.held_is_whole = true;
        } else if part.filled().is_empty() {
            // The client closed the connection; pass the partial frame on unchanged.
            self.held_is_whole = true;
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for CompatStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if buffer.remaining() == 0 {
            return Poll::Ready(Ok(()));
        }
        if self.goaway.is_some() && self.held.is_empty() {
            // Report end of file to the HTTP/2 library.
            return Poll::Ready(Ok(()));
        }
        if self.held.is_empty() && ready!(self.poll_through(context, buffer))? {
            return Poll::Ready(Ok(()));
        }
        // Terminates: each iteration adds at least one byte to a frame of bounded size, or completes it.
        while !self.held_is_whole {
            ready!(self.poll_held(context, buffer))?;
        }
        self.give(buffer);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for CompatStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    /// Writes any pending GOAWAY before shutting down. Earlier output is flushed by now, so it starts on a frame
    /// boundary.
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if let Some(goaway) = &mut this.goaway {
            while let rest @ [_, ..] = &goaway.frame[goaway.written..] {
                let count = ready!(Pin::new(&mut this.stream).poll_write(context, rest))?;
                if count == 0 {
                    return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
                }
                goaway.written += count;
            }
            ready!(Pin::new(&mut this.stream).poll_flush(context))?;
        }
        Pin::new(&mut this.stream).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
mod tests;
