//! Converts protobuf to JSON incrementally: a response of any size needs memory for itself and one chunk.
//!
//! The rules are etcd's: field names of the .proto files, 64-bit numbers as
//! text, bytes as standard base64, names of enums, and nothing for fields that hold zero.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::{Buf, Bytes};
use prost::encoding::{WireType, decode_key, decode_varint};

use api::schema::{Field, Kind, Message};

/// A piece ends with the field that reaches this.
pub const PIECE_BYTES: usize = 64 << 10;

/// Levels of messages within messages; the deepest answer is a nested transaction, and requests
/// stop at a hundred.
const DEPTH_MAX: usize = 256;

/// The bytes do not match the message schema, which can only be a bug in this program.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot encode the response as JSON: {0}")]
pub struct EncodeError(&'static str);

/// Writes one message.
///
/// Elements of a list must stand together, as every encoder of ours has them.
pub struct Encoder {
    message: Bytes,
    at: usize,
    open: Vec<Level>,
}

/// A message that has been begun.
struct Level {
    message: &'static Message,
    end: usize,
    /// Whether a comma is due.
    has_fields: bool,
    /// The number of the list that is open.
    list: Option<u32>,
}

impl Level {
    fn new(message: &'static Message, end: usize) -> Self {
        Self { message, end, has_fields: false, list: None }
    }
}

/// A value as it stands on the wire.
enum Wire {
    Number(u64),
    Bytes { start: usize, end: usize },
}

impl Encoder {
    /// Begins with the encoded message.
    pub fn new(schema: &'static Message, message: Bytes) -> Self {
        let open = vec![Level::new(schema, message.len())];
        Self { message, at: 0, open }
    }

    /// Writes the next piece to `out`; `false` when the message is complete.
    ///
    /// # Errors
    /// When the bytes are not such a message.
    pub fn piece(&mut self, out: &mut Vec<u8>) -> Result<bool, EncodeError> {
        let piece_end = out.len() + PIECE_BYTES;
        if self.at == 0 && self.open.len() == 1 && !self.open[0].has_fields {
            out.push(b'{');
        }
        while out.len() < piece_end {
            let Some(level) = self.open.last_mut() else { return Ok(false) };
            if self.at < level.end {
                self.field(out)?;
            } else {
                close_list(level, out);
                out.push(b'}');
                self.open.pop();
            }
        }
        Ok(!self.open.is_empty())
    }

    fn field(&mut self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let (number, wire) = self.wire_field()?;
        let level = self.open.last_mut().expect("a field belongs to an open message");
        let Some(field) = level.message.by_number(number) else { return Ok(()) };
        match (field.kind, wire) {
            (Kind::Message(message), Wire::Bytes { start, end }) => {
                begin(level, field, out);
                out.push(b'{');
                self.at = start;
                if self.open.len() == DEPTH_MAX {
                    return Err(EncodeError("nested too deeply"));
                }
                self.open.push(Level::new(message, end));
                Ok(())
            }
            (Kind::String | Kind::Bytes, Wire::Bytes { start, end }) => {
                if start < end || is_always_written(field) {
                    begin(level, field, out);
                    text(field.kind, &self.message[start..end], out);
                }
                Ok(())
            }
            (Kind::Message(_) | Kind::String | Kind::Bytes, Wire::Number(_)) => {
                Err(EncodeError("unexpected numeric field"))
            }
            (_, Wire::Number(number)) => {
                if number != 0 || is_always_written(field) {
                    begin(level, field, out);
                    scalar(field.kind, number, out);
                }
                Ok(())
            }
            (_, Wire::Bytes { start, end }) => packed(level, field, &self.message[start..end], out),
        }
    }

    /// Reads the next field and advances past it.
    fn wire_field(&mut self) -> Result<(u32, Wire), EncodeError> {
        let end = self.open.last().expect("a field belongs to an open message").end;
        let mut rest = &self.message[self.at..end];
        let (number, kind) =
            decode_key(&mut rest).map_err(|_| EncodeError("malformed field key"))?;
        let wire = match kind {
            WireType::Varint => Wire::Number(varint(&mut rest)?),
            WireType::LengthDelimited => {
                let length = usize::try_from(varint(&mut rest)?).unwrap_or(usize::MAX);
                if length > rest.len() {
                    return Err(EncodeError("a field that is longer than its message"));
                }
                let start = end - rest.len();
                rest.advance(length);
                Wire::Bytes { start, end: start + length }
            }
            _ => return Err(EncodeError("unsupported wire type")),
        };
        self.at = end - rest.len();
        Ok((number, wire))
    }
}

fn varint(rest: &mut &[u8]) -> Result<u64, EncodeError> {
    decode_varint(rest).map_err(|_| EncodeError("malformed varint"))
}

/// Zero values are written in repeated fields and for the selected field of a oneof.
fn is_always_written(field: &Field) -> bool {
    field.repeated || field.oneof.is_some()
}

/// Writes what comes before a value: comma, name, and the bracket of a list.
fn begin(level: &mut Level, field: &'static Field, out: &mut Vec<u8>) {
    if level.list == Some(field.number) {
        out.push(b',');
        return;
    }
    close_list(level, out);
    if level.has_fields {
        out.push(b',');
    }
    level.has_fields = true;
    out.push(b'"');
    out.extend_from_slice(field.name.as_bytes());
    out.extend_from_slice(b"\":");
    if field.repeated {
        out.push(b'[');
        level.list = Some(field.number);
    }
}

fn close_list(level: &mut Level, out: &mut Vec<u8>) {
    if level.list.take().is_some() {
        out.push(b']');
    }
}

fn packed(
    level: &mut Level,
    field: &'static Field,
    mut numbers: &[u8],
    out: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    while !numbers.is_empty() {
        begin(level, field, out);
        scalar(field.kind, varint(&mut numbers)?, out);
    }
    Ok(())
}

fn scalar(kind: Kind, number: u64, out: &mut Vec<u8>) {
    let written = match kind {
        Kind::Bool => (number != 0).to_string(),
        Kind::Int32 => (number as i32).to_string(),
        Kind::Uint32 => (number as u32).to_string(),
        Kind::Int64 => format!("\"{}\"", number as i64),
        Kind::Enum(names) => match names.name_of(number as i32) {
            Some(name) => format!("\"{name}\""),
            None => (number as i32).to_string(),
        },
        _ => format!("\"{number}\""),
    };
    out.extend_from_slice(written.as_bytes());
}

fn text(kind: Kind, bytes: &[u8], out: &mut Vec<u8>) {
    if let Kind::String = kind {
        let text = String::from_utf8_lossy(bytes);
        serde_json::to_writer(out, &text).expect("writing to a Vec cannot fail");
        return;
    }
    out.push(b'"');
    let start = out.len();
    let length = base64::encoded_len(bytes.len(), true).expect("response sizes are far below 2^64");
    out.resize(start + length, 0);
    BASE64_STANDARD
        .encode_slice(bytes, &mut out[start..])
        .expect("the buffer was sized for the output");
    out.push(b'"');
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::response_op::Response;
    use api::etcdserverpb::{
        Member, MemberListResponse, PutResponse, RangeResponse, ResponseHeader, ResponseOp,
        StatusResponse, TxnResponse, WatchCreateRequest, WatchResponse,
    };
    use api::mvccpb::{Event, KeyValue};
    use api::schema;
    use prost::Message as _;

    use super::*;

    fn json(schema: &'static Message, message: &impl prost::Message) -> String {
        let mut encoder = Encoder::new(schema, message.encode_to_vec().into());
        let mut out = Vec::new();
        while encoder.piece(&mut out).expect("well formed") {}
        String::from_utf8(out).expect("JSON is text")
    }

    fn pair(key: &'static str, value: &'static str) -> KeyValue {
        let (key, value) = (key.into(), value.into());
        KeyValue { key, value, mod_revision: 3, create_revision: 2, version: 1, lease: -1 }
    }

    #[test]
    fn response_json_matches_etcd() {
        let header = ResponseHeader { cluster_id: u64::MAX, revision: 3, ..Default::default() };
        let answer = RangeResponse {
            header: Some(header),
            kvs: vec![pair("a", "\u{fb}"), pair("b", "")],
            more: true,
            count: 2,
        };
        assert_eq!(
            json(&schema::ETCDSERVERPB_RANGERESPONSE, &answer),
            concat!(
                r#"{"header":{"cluster_id":"18446744073709551615","revision":"3"},"#,
                r#""kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"3","version":"1","#,
                r#""value":"w7s=","lease":"-1"},{"key":"Yg==","create_revision":"2","#,
                r#""mod_revision":"3","version":"1","lease":"-1"}],"more":true,"count":"2"}"#
            )
        );
    }

    #[test]
    fn an_empty_message_is_an_empty_object() {
        let empty = RangeResponse::default();
        assert_eq!(json(&schema::ETCDSERVERPB_RANGERESPONSE, &empty), "{}");
        let nested = RangeResponse { header: Some(Default::default()), ..Default::default() };
        assert_eq!(json(&schema::ETCDSERVERPB_RANGERESPONSE, &nested), r#"{"header":{}}"#);
    }

    #[test]
    fn repeated_strings_and_messages_are_encoded_side_by_side() {
        let member = |id, urls: &[&str]| Member {
            id,
            peer_ur_ls: urls.iter().map(|url| (*url).to_owned()).collect(),
            name: "\"<\u{e9}>\"".to_owned(),
            is_learner: true,
            ..Default::default()
        };
        let members = vec![member(1, &["http://a", "http://b"]), member(2, &[])];
        let answer = MemberListResponse { members, ..Default::default() };
        assert_eq!(
            json(&schema::ETCDSERVERPB_MEMBERLISTRESPONSE, &answer),
            concat!(
                r#"{"members":[{"ID":"1","name":"\"<é>\"","peerURLs":["http://a","http://b"],"#,
                r#""isLearner":true},{"ID":"2","name":"\"<é>\"","isLearner":true}]}"#
            )
        );
    }

    #[test]
    fn empty_oneof_field_is_still_written() {
        let put = Response::ResponsePut(PutResponse::default());
        let responses = vec![ResponseOp { response: Some(put) }, ResponseOp { response: None }];
        let answer = TxnResponse { responses, ..Default::default() };
        let expected = r#"{"responses":[{"response_put":{}},{}]}"#;
        assert_eq!(json(&schema::ETCDSERVERPB_TXNRESPONSE, &answer), expected);
    }

    #[test]
    fn known_enum_values_are_names_and_unknown_ones_are_numbers() {
        let event = |kind| Event { r#type: kind, ..Default::default() };
        let answer =
            WatchResponse { events: vec![event(0), event(1), event(9)], ..Default::default() };
        let expected = r#"{"events":[{},{"type":"DELETE"},{"type":9}]}"#;
        assert_eq!(json(&schema::ETCDSERVERPB_WATCHRESPONSE, &answer), expected);
        // Packed numbers of a list, zero included.
        let create = WatchCreateRequest { filters: vec![0, 1], ..Default::default() };
        let expected = r#"{"filters":["NOPUT","NODELETE"]}"#;
        assert_eq!(json(&schema::ETCDSERVERPB_WATCHCREATEREQUEST, &create), expected);
    }

    #[test]
    fn large_response_is_encoded_in_chunks() {
        let value = Bytes::from(vec![7; 1000]);
        let kvs = vec![KeyValue { value, ..pair("k", "") }; 500];
        let answer = RangeResponse { kvs, count: 500, ..Default::default() };
        let encoded = Bytes::from(answer.encode_to_vec());
        let mut encoder = Encoder::new(&schema::ETCDSERVERPB_RANGERESPONSE, encoded.clone());
        let (mut whole, mut piece) = (Vec::new(), Vec::new());
        let mut goes_on = true;
        while goes_on {
            goes_on = encoder.piece(&mut piece).expect("well formed");
            assert!(piece.len() < PIECE_BYTES + 2000, "chunk size is bounded");
            whole.append(&mut piece);
        }
        let parsed: serde_json::Value = serde_json::from_slice(&whole).expect("JSON");
        assert_eq!(parsed["kvs"].as_array().map(Vec::len), Some(500));
        assert!(whole.len() > 8 * PIECE_BYTES, "the response spans many chunks");
    }

    #[test]
    fn unknown_fields_are_skipped_and_malformed_ones_rejected() {
        let status = StatusResponse { version: "3".to_owned(), ..Default::default() };
        let mut unknown = vec![0xf8, 0x07, 0x01];
        status.encode(&mut unknown).expect("writing to a Vec cannot fail");
        let encode = |bytes: Vec<u8>| {
            let mut out = Vec::new();
            let mut encoder = Encoder::new(&schema::ETCDSERVERPB_STATUSRESPONSE, bytes.into());
            while encoder.piece(&mut out)? {}
            Ok::<_, EncodeError>(String::from_utf8(out).expect("text"))
        };
        assert_eq!(encode(unknown).expect("well formed"), r#"{"version":"3"}"#);
        for broken in [&[0x0a][..], &[0x0a, 5, 0], &[0x12, 0xff], &[0x0d, 0, 0, 0, 0], &[0x10]] {
            assert!(encode(broken.to_vec()).is_err(), "{broken:?}");
        }
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(0u8..=255, 0..300)) {
            let mut out = Vec::new();
            let mut encoder = Encoder::new(&schema::ETCDSERVERPB_TXNRESPONSE, bytes.into());
            while encoder.piece(&mut out).unwrap_or(false) {}
        }
    }
}
