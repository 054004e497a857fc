//! Frames: the unit both ends of a peer connection exchange.
//!
//! ```text
//! offset  size  field
//!      0     4  length of the payload
//!      4     4  CRC32C of everything after this field
//!      8     1  kind
//!      9     8  request number; a reply carries its request's
//!     17     n  payload
//! ```

use std::io;

use bytes::{BufMut, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::model::participation::Action;

/// The first bytes of a connection: the protocol's name and version.
pub(crate) const PREFACE: &[u8; 8] = b"QUORATE\x01";

const HEADER_BYTES: usize = 17;
const CHECKED_FROM: usize = 8;

/// The largest payload accepted. An entry is at most 16 MiB; a frame holds one entry of that size
/// or about 1 MiB of small ones.
pub(crate) const FRAME_BYTES_MAX: usize = 20 << 20;

const ANSWERED_IN_HTTP: &str = "the peer URL answers in HTTP, but the peer protocol is not HTTP: \
    a proxy in front of the peer port must be a TCP proxy, and the URL must not be a client URL or \
    an etcd member's";

/// The type of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Kind {
    Hello = 1,
    Welcome = 2,
    Refused = 3,
    Discover = 4,
    JoinRequest = 5,
    Announce = 6,
    CalledBack = 7,
    Rival = 8,
    Append = 10,
    Vote = 11,
    PreVote = 12,
    Transfer = 13,
    SnapshotBegin = 14,
    SnapshotChunk = 15,
    SnapshotEnd = 16,
    ProposeFailed = 21,
    ReadIndex = 22,
    Call = 23,
    Removed = 24,
    Echo = 25,
    CallBack = 26,
    Recall = 27,
    Propose = 28,
    Challenge = 29,
    Proof = 30,
    Reply = 100,
    Failure = 101,
}

impl Kind {
    /// Whether a frame of this kind forwards a command to the leader.
    pub(crate) fn is_proposal(self) -> bool {
        self == Self::Propose
    }

    /// Whether a request of this kind comes from outside the cluster and can change it.
    pub(crate) fn needs_proof(self) -> bool {
        matches!(self, Self::JoinRequest | Self::Rival)
    }

    /// What a member must be allowed to do in order to send or answer a frame of this kind.
    pub(crate) fn action(self) -> Action {
        match self {
            Self::Append => Action::Replicate,
            Self::Vote | Self::PreVote => Action::Vote,
            Self::ReadIndex => Action::ReadIndex,
            _ => Action::Connect,
        }
    }

    fn from_byte(byte: u8) -> io::Result<Self> {
        const KINDS: &[Kind] = &[
            Kind::Hello,
            Kind::Welcome,
            Kind::Refused,
            Kind::Discover,
            Kind::JoinRequest,
            Kind::Announce,
            Kind::CalledBack,
            Kind::Rival,
            Kind::Append,
            Kind::Vote,
            Kind::PreVote,
            Kind::Transfer,
            Kind::SnapshotBegin,
            Kind::SnapshotChunk,
            Kind::SnapshotEnd,
            Kind::ProposeFailed,
            Kind::ReadIndex,
            Kind::Call,
            Kind::Removed,
            Kind::Echo,
            Kind::CallBack,
            Kind::Recall,
            Kind::Propose,
            Kind::Challenge,
            Kind::Proof,
            Kind::Reply,
            Kind::Failure,
        ];
        KINDS
            .iter()
            .copied()
            .find(|kind| *kind as u8 == byte)
            .ok_or_else(|| invalid(format!("unknown frame kind {byte}")))
    }
}

/// One frame, decoded.
#[derive(Clone, Debug)]
pub(crate) struct Frame {
    pub(crate) kind: Kind,
    pub(crate) number: u64,
    pub(crate) payload: Bytes,
}

impl Frame {
    pub(crate) fn new(kind: Kind, number: u64, payload: Bytes) -> Self {
        Self { kind, number, payload }
    }

    /// Length on the wire.
    pub(crate) fn len(&self) -> usize {
        HEADER_BYTES + self.payload.len()
    }

    /// The bytes that precede the payload on the wire. Computes the checksum.
    pub(super) fn header(&self) -> [u8; HEADER_BYTES] {
        let mut header = [0; HEADER_BYTES];
        header[..4].copy_from_slice(&(self.payload.len() as u32).to_le_bytes());
        header[8] = self.kind as u8;
        header[9..].copy_from_slice(&self.number.to_le_bytes());
        let checksum =
            crc32c::crc32c_append(crc32c::crc32c(&header[CHECKED_FROM..]), &self.payload);
        header[4..8].copy_from_slice(&checksum.to_le_bytes());
        header
    }

    /// Appends the frame to a buffer that is written out later.
    pub(crate) fn put(&self, buffer: &mut BytesMut) {
        buffer.reserve(self.len());
        buffer.put_slice(&self.header());
        buffer.put_slice(&self.payload);
    }
}

/// Writes one frame at once; for the hand-shake.
pub(crate) async fn write(stream: &mut (impl AsyncWrite + Unpin), frame: &Frame) -> io::Result<()> {
    let mut buffer = BytesMut::new();
    frame.put(&mut buffer);
    stream.write_all(&buffer).await?;
    stream.flush().await
}

/// Reads the next frame; `None` when the other side closed between two frames.
pub(crate) async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Option<Frame>> {
    read_at_most(stream, FRAME_BYTES_MAX).await
}

/// As [`read`], for a frame whose payload has at most `bytes_max`.
pub(crate) async fn read_at_most(
    stream: &mut (impl AsyncRead + Unpin),
    bytes_max: usize,
) -> io::Result<Option<Frame>> {
    let mut header = [0; HEADER_BYTES];
    if stream.read(&mut header[..1]).await? == 0 {
        return Ok(None);
    }
    stream.read_exact(&mut header[1..]).await?;
    let length = u32::from_le_bytes(header[..4].try_into().expect("four bytes")) as usize;
    if length > bytes_max {
        return Err(invalid(if is_http(&header) {
            ANSWERED_IN_HTTP.to_owned()
        } else {
            format!("a frame of {length} bytes is over the limit")
        }));
    }
    let payload = read_payload(stream, length).await?;
    let frame = Frame {
        kind: Kind::from_byte(header[8])?,
        number: u64::from_le_bytes(header[9..].try_into().expect("eight bytes")),
        payload,
    };
    if frame.header()[4..8] != header[4..8] {
        return Err(invalid("frame checksum mismatch".to_owned()));
    }
    Ok(Some(frame))
}

/// Reads `length` bytes into an allocation of that size, without filling it with zeros first.
async fn read_payload(stream: &mut (impl AsyncRead + Unpin), length: usize) -> io::Result<Bytes> {
    let mut payload = BytesMut::with_capacity(length).limit(length);
    while payload.has_remaining_mut() {
        if stream.read_buf(&mut payload).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(payload.into_inner().freeze())
}

/// Whether an oversized header is the start of an HTTP/1 response, of a bare HTML error page, or of
/// an HTTP/2 SETTINGS frame (type 4 on stream 0).
fn is_http(header: &[u8; HEADER_BYTES]) -> bool {
    let starts_with = |text: &[u8]| header[..text.len()].eq_ignore_ascii_case(text);
    [&b"HTTP/"[..], b"<html", b"<!doctype"].into_iter().any(starts_with)
        || matches!(header, [0, 0, _, 4, 0, 0, 0, 0, 0, ..])
}

fn invalid(text: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded() -> BytesMut {
        let mut buffer = BytesMut::new();
        Frame::new(Kind::Call, 7, Bytes::from_static(b"payload")).put(&mut buffer);
        buffer
    }

    /// Regression test: 256 unidentified connections could each make a member allocate 20 MiB.
    #[tokio::test]
    async fn oversized_frame_is_rejected_by_its_header() {
        let buffer = encoded();
        assert!(read_at_most(&mut &buffer[..], 7).await.is_ok());
        let error = read_at_most(&mut &buffer[..HEADER_BYTES], 6).await.unwrap_err();
        assert_eq!(error.to_string(), "a frame of 7 bytes is over the limit");
    }

    #[tokio::test]
    async fn an_http_response_is_reported_as_the_wrong_kind_of_proxy() {
        let settings = b"\0\0\x0c\x04\0\0\0\0\0\0\x03\0\0\0\x80\0\x04\0\x01\0\0";
        for mut response in
            [&b"HTTP/1.1 400 Bad Request\r\n"[..], b"<!DOCTYPE HTML>\n<html>", settings]
        {
            let error = read(&mut response).await.unwrap_err().to_string();
            assert!(error.contains("must be a TCP proxy"), "{error}");
        }
    }

    #[tokio::test]
    async fn frame_round_trips() {
        let buffer = encoded();
        let frame = read(&mut &buffer[..]).await.expect("valid").expect("one frame");
        assert_eq!((frame.kind, frame.number), (Kind::Call, 7));
        assert_eq!(&frame.payload[..], b"payload");
        assert!(read(&mut &buffer[..0]).await.expect("a clean end").is_none());
    }

    #[tokio::test]
    async fn truncated_and_corrupt_frames_are_errors() {
        let buffer = encoded();
        for length in 1..buffer.len() {
            assert!(read(&mut &buffer[..length]).await.is_err(), "cut at {length}");
        }
        for position in 0..buffer.len() {
            let mut damaged = buffer.clone();
            damaged[position] ^= 0x40;
            assert!(read(&mut &damaged[..]).await.is_err(), "bit flipped at {position}");
        }
    }
}
