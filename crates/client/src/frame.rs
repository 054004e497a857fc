//! gRPC's length-prefixed messages: one byte of flags, four of length (big endian), the message.

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;

use crate::CallError;

/// Bytes before each message.
pub const PREFIX_BYTES: usize = 5;

/// Longest message that is received: the limit of protobuf, and of etcd's client.
const MESSAGE_BYTES_MAX: usize = i32::MAX as usize;

/// The frame of one message, uncompressed.
pub fn encode(message: &impl Message) -> Bytes {
    let length = message.encoded_len();
    let mut frame = BytesMut::with_capacity(PREFIX_BYTES + length);
    frame.put_u8(0);
    frame.put_u32(u32::try_from(length).expect("requests are far below 4 GiB"));
    message.encode(&mut frame).expect("the buffer grows as needed");
    frame.freeze()
}

/// The length of the message behind a prefix; None while the prefix is incomplete.
pub fn message_bytes(frame: &[u8]) -> Result<Option<usize>, CallError> {
    let Some((prefix, _)) = frame.split_first_chunk::<PREFIX_BYTES>() else { return Ok(None) };
    if prefix[0] != 0 {
        return Err(CallError::Reply("compressed message"));
    }
    match u32::from_be_bytes([prefix[1], prefix[2], prefix[3], prefix[4]]) as usize {
        length if length > MESSAGE_BYTES_MAX => Err(CallError::Reply("message over 2 GiB")),
        length => Ok(Some(length)),
    }
}

/// Reassembles gRPC messages that arrive in pieces. A message that arrived whole is not copied.
#[derive(Debug, Default)]
pub struct Frames {
    /// Received and not handed out; no copy was made.
    whole: Bytes,
    /// The beginning of a message whose end is still to come.
    partial: BytesMut,
}

impl Frames {
    /// Appends the next piece. The caller must first remove all complete messages with [`take`](Self::take), which also
    /// bounds the buffer to one message.
    pub fn push(&mut self, piece: Bytes) {
        if self.partial.is_empty() && self.whole.is_empty() {
            self.whole = piece;
            return;
        }
        if self.partial.is_empty() {
            self.partial.extend_from_slice(&self.whole);
            self.whole = Bytes::new();
        }
        self.partial.extend_from_slice(&piece);
    }

    /// The next complete message, without its prefix.
    ///
    /// # Errors
    /// When the server sent an invalid frame.
    pub fn take(&mut self) -> Result<Option<Bytes>, CallError> {
        if !self.partial.is_empty() {
            match message_bytes(&self.partial)? {
                Some(length) if self.partial.len() >= PREFIX_BYTES + length => {
                    self.whole = std::mem::take(&mut self.partial).freeze();
                }
                _ => return Ok(None),
            }
        }
        match message_bytes(&self.whole)? {
            Some(length) if self.whole.len() >= PREFIX_BYTES + length => {
                let mut frame = self.whole.split_to(PREFIX_BYTES + length);
                Ok(Some(frame.split_off(PREFIX_BYTES)))
            }
            _ => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::PutRequest;

    use super::*;

    fn request(value_bytes: usize) -> PutRequest {
        PutRequest { value: vec![b'v'; value_bytes].into(), ..Default::default() }
    }

    #[test]
    fn messages_are_reassembled_from_chunks_of_any_size() {
        let sizes = [0, 1, 300, 5];
        let bytes: Vec<u8> = sizes.iter().flat_map(|&size| encode(&request(size))).collect();
        for piece_bytes in 1..bytes.len() {
            let (mut frames, mut received) = (Frames::default(), Vec::new());
            for piece in bytes.chunks(piece_bytes) {
                frames.push(Bytes::copy_from_slice(piece));
                while let Some(message) = frames.take().unwrap() {
                    received.push(PutRequest::decode(message).unwrap().value.len());
                }
            }
            assert_eq!(received, sizes, "pieces of {piece_bytes} bytes");
        }
    }

    #[test]
    fn compressed_messages_are_refused() {
        let mut frames = Frames::default();
        frames.push(Bytes::from_static(&[1, 0, 0, 0, 0]));
        assert!(frames.take().is_err());
    }
}
