//! Completes a response message that has failed after its length was sent.
//!
//! A gRPC client that finds the trailers in the middle of a message ignores their status, and reports `unexpected EOF`.
//! It does the same with a message that it cannot decode. So unknown protobuf fields replace the missing rows.

use std::collections::VecDeque;

use bytes::Bytes;

/// Field 15, length-delimited, which no response of the KV service has.
const TAG_UNKNOWN: u8 = 15 << 3 | 2;

/// The tag, and a length of one byte.
const FIELD_BYTES_MIN: u64 = 2;
const FIELD_BYTES_MAX: u64 = FIELD_BYTES_MIN + 127;

/// The rest of a failed message. The completed message lacks rows, so an error status must follow it.
#[derive(Default)]
pub struct Padding {
    parts: VecDeque<Part>,
}

enum Part {
    Encoded(Vec<u8>),
    /// This many bytes of unknown fields.
    Unknown(u64),
}

impl Padding {
    /// Appends bytes of the original message, such as the length of a nested message.
    pub(crate) fn push_encoded(&mut self, bytes: Vec<u8>) {
        self.parts.push_back(Part::Encoded(bytes));
    }

    /// Appends `bytes` in place of whole fields.
    pub(crate) fn push_unknown(&mut self, bytes: u64) {
        self.parts.push_back(Part::Unknown(bytes));
    }

    /// The next piece, of about `bytes_max` bytes; `None` at the end.
    pub fn next(&mut self, bytes_max: usize) -> Option<Bytes> {
        let mut piece = Vec::new();
        while piece.len() < bytes_max
            && let Some(part) = self.parts.pop_front()
        {
            match part {
                Part::Encoded(bytes) => piece.extend_from_slice(&bytes),
                Part::Unknown(..FIELD_BYTES_MIN) => {}
                Part::Unknown(bytes) => {
                    let bytes_left = bytes - append_field(bytes, &mut piece);
                    self.parts.push_front(Part::Unknown(bytes_left));
                }
            }
        }
        if piece.is_empty() { None } else { Some(piece.into()) }
    }
}

/// Appends a field of at most `bytes_left` bytes and returns its length. Never leaves too little for another field.
fn append_field(bytes_left: u64, piece: &mut Vec<u8>) -> u64 {
    let field_bytes = if bytes_left <= FIELD_BYTES_MAX {
        bytes_left
    } else {
        FIELD_BYTES_MAX.min(bytes_left - FIELD_BYTES_MIN)
    };
    let content_bytes = (field_bytes - FIELD_BYTES_MIN) as u8;
    piece.extend_from_slice(&[TAG_UNKNOWN, content_bytes]);
    piece.resize(piece.len() + usize::from(content_bytes), 0);
    field_bytes
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::RangeResponse;
    use prost::Message;

    use super::*;

    #[test]
    fn padding_of_any_length_decodes_as_an_empty_message() {
        for bytes in FIELD_BYTES_MIN..4 * FIELD_BYTES_MAX {
            let mut padding = Padding::default();
            padding.push_unknown(bytes);
            let message: Vec<u8> = std::iter::from_fn(|| padding.next(200)).flatten().collect();
            assert_eq!(message.len() as u64, bytes);
            assert_eq!(RangeResponse::decode(&message[..]).unwrap(), RangeResponse::default());
        }
    }
}
