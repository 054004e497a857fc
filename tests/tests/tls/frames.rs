//! A raw HTTP/2 client, for frames that a client library would never send or expose.

use std::time::Duration;

use quorate_tests::Cluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

pub const DATA: u8 = 0;
pub const HEADERS: u8 = 1;
pub const RST_STREAM: u8 = 3;
pub const SETTINGS: u8 = 4;
pub const PING: u8 = 6;
pub const GOAWAY: u8 = 7;
pub const WINDOW_UPDATE: u8 = 8;

pub const ACK: u8 = 1;
pub const END_STREAM: u8 = 1;
pub const END_HEADERS: u8 = 4;

/// The initial flow-control window (RFC 9113, section 6.9.2).
pub const WINDOW_BYTES: usize = 65_535;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// How long a member may take for one frame.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

/// One frame from the member.
pub struct Frame {
    pub kind: u8,
    pub flags: u8,
    pub stream: u8,
    pub payload: Vec<u8>,
}

impl Frame {
    /// Whether the frame has END_STREAM set.
    pub fn ends_stream(&self) -> bool {
        matches!(self.kind, DATA | HEADERS) && self.flags & END_STREAM != 0
    }
}

/// A raw HTTP/2 connection.
pub struct RawHttp2(TcpStream);

impl RawHttp2 {
    /// Connects to the first member and exchanges SETTINGS.
    pub async fn open(cluster: &Cluster) -> Self {
        let mut stream = TcpStream::connect(cluster.members[0].client_address()).await.unwrap();
        stream.set_nodelay(true).unwrap();
        stream.write_all(PREFACE).await.unwrap();
        let mut wire = Self(stream);
        assert!(wire.send(SETTINGS, 0, 0, &[]).await);
        while wire.read().await.is_some_and(|frame| (frame.kind, frame.flags) != (SETTINGS, 0)) {}
        assert!(wire.send(SETTINGS, ACK, 0, &[]).await);
        wire
    }

    /// Sends a frame; false when the member has hung up.
    pub async fn send(&mut self, kind: u8, flags: u8, stream: u8, payload: &[u8]) -> bool {
        let [_, len @ ..] = (payload.len() as u32).to_be_bytes();
        let frame = [&len[..], &[kind, flags, 0, 0, 0, stream], payload].concat();
        self.0.write_all(&frame).await.is_ok()
    }

    /// The next frame, or `None` at the end of the connection. Acknowledges the member's own pings.
    pub async fn read(&mut self) -> Option<Frame> {
        loop {
            let reading = tokio::time::timeout(WAIT_TIMEOUT, self.frame());
            let frame = reading.await.expect("a frame or the end")?;
            if (frame.kind, frame.flags) != (PING, 0) {
                return Some(frame);
            }
            self.send(PING, ACK, 0, &frame.payload).await;
        }
    }

    async fn frame(&mut self) -> Option<Frame> {
        let mut head = [0; 9];
        self.0.read_exact(&mut head).await.ok()?;
        let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
        self.0.read_exact(&mut payload).await.ok()?;
        Some(Frame { kind: head[3], flags: head[4], stream: head[8], payload })
    }
}

/// The headers of a POST whose body follows: literal fields without names in a table.
pub fn post(path: &str, content_type: &str) -> Vec<u8> {
    let mut block = vec![0x83, 0x86];
    for (name, value) in [
        (":path", path),
        (":authority", "member"),
        ("content-type", content_type),
        ("te", "trailers"),
    ] {
        block.extend([0, name.len() as u8]);
        block.extend(name.bytes());
        block.push(value.len() as u8);
        block.extend(value.bytes());
    }
    block
}
