//! An HTTP/2 connection: protocol detection, the repair of headers, the ping policy, write coalescing and gRPC
//! message framing, together with the HTTP/2 library.
//!
//! The first byte is the size of the parts in which the bytes arrive. Each piece is a frame's type, flags, stream and
//! payload. A piece of the type [`UNFRAMED`] is sent as it is.

use std::time::Duration;

use transport::http2::fuzzing::{repaired, serve};

use crate::{Target, block_on, input};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEAD_BYTES: usize = 9;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;
const UNFRAMED: u8 = 0xff;

const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// Smaller parts would make most inputs slow without adding cases.
const PART_BYTES_MIN: usize = 7;

/// In simulated time.
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(3600);

/// Accepted means that the server has sent a message.
fn run(input: &[u8]) -> bool {
    let Some((part_bytes, frames)) = input.split_first() else { return false };
    let part_bytes = PART_BYTES_MIN + usize::from(*part_bytes);
    let sent = connection(frames);
    let received = block_on(async {
        let (whole, in_parts) =
            (repaired(&sent, sent.len()).await, repaired(&sent, part_bytes).await);
        let common = whole.len().min(in_parts.len());
        assert_eq!(whole[..common], in_parts[..common], "the size of the parts matters");
        let served = tokio::time::timeout(CONNECTION_TIME_MAX, serve(&sent, part_bytes)).await;
        served.expect("the server closes the connection after the client")
    });
    frame_types(&received).contains(&DATA)
}

fn connection(frames: &[u8]) -> Vec<u8> {
    let mut sent = PREFACE.to_vec();
    for piece in input::pieces(frames) {
        match piece {
            [UNFRAMED, bytes @ ..] => sent.extend(bytes),
            [kind, flags, stream, payload @ ..] => {
                sent.extend(&(payload.len() as u32).to_be_bytes()[1..]);
                sent.extend([*kind, *flags, 0, 0, 0, *stream]);
                sent.extend(payload);
            }
            _ => {}
        }
    }
    sent
}

/// Checks that the server has written frames of known types. The last may be incomplete if the connection failed.
fn frame_types(mut received: &[u8]) -> Vec<u8> {
    let mut types = Vec::new();
    while let Some((&[high, middle, low, kind, ..], rest)) =
        received.split_first_chunk::<HEAD_BYTES>()
    {
        assert!(kind <= CONTINUATION, "the server has sent a frame of type {kind}");
        types.push(kind);
        received =
            rest.get(u32::from_be_bytes([0, high, middle, low]) as usize..).unwrap_or_default();
    }
    types
}

fn seeds() -> Vec<Vec<u8>> {
    let frame = |kind, flags, stream, payload: &[u8]| [&[kind, flags, stream], payload].concat();
    let string = |text: &str| [&[text.len() as u8], text.as_bytes()].concat();
    let field = |name: &str, value: &str| [vec![0x40], string(name), string(value)].concat();
    // POST and http from the static table, then :path and :authority by their indexes there.
    let start = |authority: &[u8]| {
        [b"\x83\x86\x44", &string("/etcdserverpb.KV/Range")[..], b"\x41", authority].concat()
    };
    let rest = [field("content-type", "application/grpc"), field("grpc-timeout", "5S")].concat();
    // `http://a:1` in Huffman code.
    let coded = b"\x88\x9d\x29\xae\xe3\x0c\x0e\xe0\x7f";
    let message = b"\0\0\0\0\x03\x0a\x01k";
    let settings = frame(SETTINGS, 0, 0, b"\0\x04\0\0\x10\0");
    let call = |authority: &[u8]| {
        let headers = frame(HEADERS, END_HEADERS, 1, &[&start(authority), &rest[..]].concat());
        vec![settings.clone(), headers, frame(DATA, END_STREAM, 1, message)]
    };
    let padded = [&[2, 0, 0, 0, 0, 9], &start(&string("/run/a.sock"))[..], &[0, 0]].concat();
    let in_parts = vec![
        settings.clone(),
        frame(HEADERS, PADDED | PRIORITY, 1, &padded),
        frame(CONTINUATION, END_HEADERS, 1, &rest),
        frame(DATA, 0, 1, &message[..3]),
        frame(PING, 0, 0, &[0; 8]),
        frame(WINDOW_UPDATE, 0, 0, &[0, 0, 0, 9]),
        frame(DATA, END_STREAM, 1, &message[3..]),
        frame(HEADERS, END_HEADERS, 3, b"\x83\x86\x84"),
        frame(RST_STREAM, 0, 3, &[0, 0, 0, 8]),
        frame(PING, 0, 0, &[1; 8]),
    ];
    let seeds = [call(&string("a:1")), call(&string("http://a:1")), call(coded), in_parts];
    seeds.map(|frames| [vec![40], input::join(frames)].concat()).into()
}
