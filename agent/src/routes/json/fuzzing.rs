//! Entry points for the fuzz target of the JSON gateway (`tests/fuzz`).

use std::convert::Infallible;

use api::schema::Message;
use bytes::Bytes;
use http_body::Frame;
use http_body_util::StreamBody;

use super::encode::Encoder;
use super::value_stream::Requests;

/// Above the size of any fuzz input.
const MESSAGE_BYTES_MAX: usize = 1 << 20;

/// The encoded messages of a body that arrives in parts of `part_bytes`, and whether the body ends without an error.
pub async fn read(
    schema: &'static Message,
    body: &[u8],
    part_bytes: usize,
) -> (Vec<Vec<u8>>, bool) {
    let frame = |part| Ok::<_, Infallible>(Frame::data(Bytes::copy_from_slice(part)));
    let body = StreamBody::new(futures::stream::iter(body.chunks(part_bytes).map(frame)));
    let mut requests = Requests::new(body, schema, MESSAGE_BYTES_MAX);
    let mut messages = Vec::new();
    loop {
        match requests.next().await {
            Ok(Some(message)) => messages.push(message),
            end => return (messages, end.is_ok()),
        }
    }
}

/// The JSON of an encoded message; `None` if the bytes do not match the schema.
pub fn write(schema: &'static Message, message: &[u8]) -> Option<Vec<u8>> {
    let (mut encoder, mut json) =
        (Encoder::new(schema, Bytes::copy_from_slice(message)), Vec::new());
    while encoder.piece(&mut json).ok()? {}
    Some(json)
}
