//! Accepts the requests that grpc-go's server accepts and the HTTP/2 library does not.
//!
//! etcd's Go clients put whatever they dialled into `:authority`: a URL (`http://127.0.0.1:2379`), the path of a Unix
//! socket, a list (`#initially=[a:2379;b:2379]`, client 3.5.0) or nothing. grpc-go's server never looks at that field,
//! nor at `:scheme` or `te`. The library parses them before anybody else sees the request, resets the stream without
//! reporting why, and has no switch for either.
//!
//! So a [`CompatStream`] inspects the bytes before the library reads them. It finds the header blocks ([`frames`]),
//! decodes them ([`hpack`]), and repairs or rejects a request if necessary ([`requests`]). The bytes of a connection
//! that needs neither pass unchanged.
//!
//! The same scan counts pings ([`ping_policy`]), which the library acknowledges without counting. A client that sends
//! too many is disconnected, as in grpc-go: the library sees end of file, flushes and closes, and a GOAWAY with the
//! reason is written just before the close.

mod field;
mod frames;
mod hpack;
mod huffman;
mod ping_policy;
mod requests;

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use h2::Reason;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

use self::frames::{ConnectionError, Frames, Step, put_frame};
pub use self::ping_policy::Pings;
use self::requests::Requests;
use crate::rejections::Rejections;

const GOAWAY: u8 = 7;

/// gRPC clients know this text, and react by pinging less often.
const TOO_MANY_PINGS: ConnectionError =
    ConnectionError(Reason::ENHANCE_YOUR_CALM, "too_many_pings");

/// Scanning pauses while this much output waits for the library, because a replaced header block can be a thousand
/// times as long as the original.
const OUTPUT_BYTES_MAX: usize = 64 << 10;

/// The server's side of an HTTP/2 connection from its preface on, with requests made acceptable to the library.
///
/// Bytes are read into the caller's buffer. They are copied only if they follow an incomplete or a replaced part.
#[derive(Debug)]
pub struct CompatStream<S> {
    frames: Frames,
    /// Bytes received but not scanned: at most one header block and one read. Nearly always empty.
    input: Vec<u8>,
    /// Bytes scanned but not yet returned to the caller. Nearly always empty.
    output: VecDeque<u8>,
    pings: Pings,
    rejections: Rejections,
    /// The final GOAWAY frame, set once the client has caused a connection error.
    goaway: Option<Goaway>,
    stream: S,
}

#[derive(Debug)]
struct Goaway {
    frame: Vec<u8>,
    written: usize,
}

impl<S> CompatStream<S> {
    /// Wraps a connection from which nothing was read yet.
    pub fn new(stream: S, pings: Pings, rejections: Rejections) -> Self {
        let frames = Frames::new(Requests::new(rejections.clone()));
        let (input, output) = (Vec::new(), VecDeque::new());
        Self { frames, input, output, pings, rejections, goaway: None, stream }
    }

    /// Scans bytes that follow all earlier output. Returns the length of the prefix that passes unchanged. What the
    /// remainder yields goes to `output`, and what cannot be scanned yet to `input`.
    fn scan_in_place(&mut self, bytes: &[u8]) -> usize {
        let mut passed = 0;
        while passed < bytes.len() {
            match self.step(&bytes[passed..]) {
                Step::Pass(count) => passed += count,
                Step::Replace { bytes: count, frames } => {
                    self.output = frames.into();
                    self.input.extend_from_slice(&bytes[passed + count..]);
                    break;
                }
                Step::Wait => {
                    self.input.extend_from_slice(&bytes[passed..]);
                    break;
                }
            }
        }
        passed
    }

    /// Moves as much as possible from `input` to `output`.
    fn scan_input(&mut self) {
        let mut input = std::mem::take(&mut self.input);
        let mut scanned = 0;
        while scanned < input.len() && self.output.len() < OUTPUT_BYTES_MAX {
            match self.step(&input[scanned..]) {
                Step::Pass(count) => {
                    self.output.extend(&input[scanned..scanned + count]);
                    scanned += count;
                }
                Step::Replace { bytes, frames } => {
                    self.output.extend(&frames);
                    scanned += bytes;
                }
                Step::Wait => break,
            }
        }
        if scanned < input.len() {
            input.drain(..scanned);
            self.input = input;
        }
    }

    /// Takes the scanner's next step and applies the ping policy. Nothing passes after a connection error.
    fn step(&mut self, bytes: &[u8]) -> Step {
        if self.goaway.is_some() {
            return Step::Wait;
        }
        let step = self.frames.step(bytes).unwrap_or_else(|error| {
            self.close(error);
            Step::Wait
        });
        if (0..self.frames.take_pings()).any(|_| self.pings.take(Instant::now())) {
            self.close(TOO_MANY_PINGS);
        }
        step
    }

    fn close(&mut self, ConnectionError(reason, text): ConnectionError) {
        self.rejections.log(&format!("closing the connection: {text}"), None);
        let (last_stream, code) = (self.frames.last_stream(), u32::from(reason));
        let payload = [&last_stream.to_be_bytes(), &code.to_be_bytes(), text.as_bytes()].concat();
        let mut frame = Vec::new();
        put_frame(&mut frame, GOAWAY, 0, 0, &payload);
        self.goaway = Some(Goaway { frame, written: 0 });
    }

    fn give(&mut self, buffer: &mut ReadBuf<'_>) {
        let (front, _) = self.output.as_slices();
        let count = buffer.remaining().min(front.len());
        buffer.put_slice(&front[..count]);
        self.output.drain(..count);
        if self.output.is_empty() {
            // Free the buffer too: most of the thousands of connections are idle.
            self.output = VecDeque::new();
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for CompatStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        // Terminates: an iteration that returns nothing adds to a header block of bounded size.
        while buffer.remaining() > 0 && buffer.filled().len() == before {
            if self.output.is_empty() {
                self.scan_input();
            }
            if !self.output.is_empty() {
                self.give(buffer);
                break;
            }
            if self.goaway.is_some() {
                // Report end of file to the HTTP/2 library.
                break;
            }
            ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
            let fresh = &buffer.filled()[before..];
            if fresh.is_empty() {
                break;
            }
            let passed = if self.input.is_empty() {
                self.scan_in_place(fresh)
            } else {
                self.input.extend_from_slice(fresh);
                0
            };
            buffer.set_filled(before + passed);
        }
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
