//! Finds the header blocks and pings in the bytes that a client sends (RFC 9113, sections 3.4, 4.1 and 6).

use std::borrow::Cow;

use h2::Reason;

use super::requests::{BlockKind, Requests, Verdict};
use crate::http2::{FRAME_BYTES_MAX, HEADER_LIST_BYTES_MAX};

/// What a client sends before its first frame.
const PREFACE_BYTES: usize = 24;

/// Length (3), type, flags, stream (4).
const HEAD_BYTES: usize = 9;

const HEADERS: u8 = 1;
const PING: u8 = 6;
const CONTINUATION: u8 = 9;

/// Flag of a PING that acknowledges one of ours.
const ACK: u8 = 0x1;

const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;
/// Stream dependency (4) and weight.
const PRIORITY_BYTES: usize = 5;

/// Frames of one header block: twice as many as the largest block takes at HTTP/2's default frame size.
const BLOCK_FRAMES_MAX: usize = 2 * HEADER_LIST_BYTES_MAX as usize / (16 << 10);

/// What to do with the first bytes of the input.
#[derive(Debug)]
pub enum Step {
    /// Give so many bytes to the HTTP/2 library.
    Pass(usize),
    /// Give the library `frames` in place of so many bytes.
    Replace { bytes: usize, frames: Vec<u8> },
    /// Try again with more input: a frame's head or a header block is incomplete.
    Wait,
}

/// The code and the text of a GOAWAY frame that closes the connection.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionError(pub Reason, pub &'static str);

/// An incremental scanner of a connection's HTTP/2 frames.
#[derive(Debug)]
pub struct Frames {
    /// The bytes before the next frame's head, which pass without inspection.
    passing: usize,
    requests: Requests,
    /// Pings received since the last `take_pings`.
    pings: u32,
    /// The highest stream that was opened.
    last_stream: u32,
}

impl Frames {
    /// A scanner positioned at the connection preface.
    pub fn new(requests: Requests) -> Self {
        Self { passing: PREFACE_BYTES, requests, pings: 0, last_stream: 0 }
    }

    /// Scans the start of `input`, which begins where the previous step ended.
    pub fn step(&mut self, input: &[u8]) -> Result<Step, ConnectionError> {
        if self.passing == 0 {
            let Some(head) = Head::parse(input) else { return Ok(Step::Wait) };
            if head.kind == HEADERS {
                return self.header_block(head, input);
            }
            if head.kind == PING && head.flags & ACK == 0 {
                self.pings += 1;
            }
            self.passing = HEAD_BYTES + head.len;
        }
        let count = self.passing.min(input.len());
        self.passing -= count;
        Ok(Step::Pass(count))
    }

    /// Pings received since the last call, excluding acknowledgements.
    pub fn take_pings(&mut self) -> u32 {
        std::mem::take(&mut self.pings)
    }

    /// The highest stream that was opened.
    pub fn last_stream(&self) -> u32 {
        self.last_stream
    }

    fn header_block(&mut self, head: Head, input: &[u8]) -> Result<Step, ConnectionError> {
        let Some(bytes) = block_end(head.stream, input)? else { return Ok(Step::Wait) };
        let block = joined(head, &input[..bytes])?;
        let kind =
            if head.stream > self.last_stream { BlockKind::Request } else { BlockKind::Trailers };
        let step = match self.requests.judge(&block, kind) {
            Verdict::Unchanged if head.flags & END_HEADERS != 0 => Step::Pass(bytes),
            // The library accepts only as many CONTINUATION frames as a block needs at the largest frame size.
            Verdict::Unchanged => Step::Replace { bytes, frames: framed(head, &block) },
            Verdict::Replaced(block) => Step::Replace { bytes, frames: framed(head, &block) },
            Verdict::Corrupt => {
                return Err(ConnectionError(
                    Reason::COMPRESSION_ERROR,
                    "a header block is not valid HPACK",
                ));
            }
        };
        self.last_stream = self.last_stream.max(head.stream);
        Ok(step)
    }
}

/// The fixed part of a frame.
#[derive(Clone, Copy, Debug)]
struct Head {
    len: usize,
    kind: u8,
    flags: u8,
    stream: u32,
}

impl Head {
    fn parse(input: &[u8]) -> Option<Self> {
        let [high, middle, low, kind, flags, stream @ ..] = *input.first_chunk::<HEAD_BYTES>()?;
        let len = u32::from_be_bytes([0, high, middle, low]) as usize;
        // The highest bit is reserved.
        Some(Self { len, kind, flags, stream: u32::from_be_bytes(stream) & (u32::MAX >> 1) })
    }
}

/// Appends a frame to `output`.
pub fn put_frame(output: &mut Vec<u8>, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    output.extend_from_slice(&(payload.len() as u32).to_be_bytes()[1..]);
    output.extend_from_slice(&[kind, flags]);
    output.extend_from_slice(&stream.to_be_bytes());
    output.extend_from_slice(payload);
}

/// The length of the HEADERS frame that begins `input` and of its CONTINUATION frames; `None` until all have arrived.
fn block_end(stream: u32, input: &[u8]) -> Result<Option<usize>, ConnectionError> {
    let mut end = 0;
    for _ in 0..BLOCK_FRAMES_MAX {
        let Some(head) = input.get(end..).and_then(Head::parse) else { return Ok(None) };
        if end > 0 && (head.kind != CONTINUATION || head.stream != stream) {
            return Err(ConnectionError(
                Reason::PROTOCOL_ERROR,
                "another frame interrupts a header block",
            ));
        }
        if head.len > FRAME_BYTES_MAX as usize {
            return Err(ConnectionError(Reason::FRAME_SIZE_ERROR, "a header frame is too large"));
        }
        end += HEAD_BYTES + head.len;
        if end > HEADER_LIST_BYTES_MAX as usize {
            break;
        }
        if head.flags & END_HEADERS != 0 {
            return Ok((end <= input.len()).then_some(end));
        }
    }
    Err(ConnectionError(
        Reason::ENHANCE_YOUR_CALM,
        "a header block is too large or has too many frames",
    ))
}

/// The header block in `frames`, which [`block_end`] has delimited and which begin with `first`.
fn joined(first: Head, frames: &[u8]) -> Result<Cow<'_, [u8]>, ConnectionError> {
    let (payload, mut rest) = frames[HEAD_BYTES..].split_at(first.len);
    let too_short =
        ConnectionError(Reason::PROTOCOL_ERROR, "a header frame is shorter than its padding");
    let mut block = Cow::Borrowed(unpadded(first.flags, payload).ok_or(too_short)?);
    while let Some(head) = Head::parse(rest) {
        let (payload, after) = rest[HEAD_BYTES..].split_at(head.len);
        block.to_mut().extend_from_slice(payload);
        rest = after;
    }
    Ok(block)
}

/// The fields in the payload of a HEADERS frame; none if the padding does not fit.
fn unpadded(flags: u8, payload: &[u8]) -> Option<&[u8]> {
    let is_padded = flags & PADDED != 0;
    let padding = if is_padded { usize::from(*payload.first()?) } else { 0 };
    let priority = if flags & PRIORITY != 0 { PRIORITY_BYTES } else { 0 };
    let start = usize::from(is_padded) + priority;
    let end = payload.len().checked_sub(padding)?;
    payload.get(start..end)
}

/// The frames that carry `block` in place of the block that began with `first`.
fn framed(first: Head, mut block: &[u8]) -> Vec<u8> {
    let mut frames = Vec::with_capacity(HEAD_BYTES + block.len());
    let (mut kind, mut flags) = (HEADERS, first.flags & END_STREAM);
    while block.len() > FRAME_BYTES_MAX as usize {
        let (payload, rest) = block.split_at(FRAME_BYTES_MAX as usize);
        put_frame(&mut frames, kind, flags, first.stream, payload);
        (kind, flags, block) = (CONTINUATION, 0, rest);
    }
    put_frame(&mut frames, kind, flags | END_HEADERS, first.stream, block);
    frames
}
