//! JSON as Go's `encoding/json` writes etcd's messages: field names from the .proto files, unquoted numbers, bytes in
//! base64, and zero values omitted.

use std::fmt::Write;

use api::schema::{Field, Kind, Message};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::{Fields, Value};

/// Go's field name for the `oneof` in a transaction's responses.
const ONEOF_FIELD: &str = "Response";

/// The ID fields that `--hex` prints in hexadecimal.
const IDS: [&str; 3] = ["ID", "cluster_id", "member_id"];

/// Converts an encoded message to JSON. With `hex_ids`, member and cluster IDs are hexadecimal.
pub fn message(schema: &Message, bytes: &[u8], hex_ids: bool) -> String {
    let mut json = Json { text: String::new(), hex_ids };
    json.object(schema, bytes);
    json.text
}

/// Converts a decoded message to JSON.
pub fn of(schema: &Message, message: &impl prost::Message) -> String {
    self::message(schema, &message.encode_to_vec(), false)
}

/// Quotes a JSON string, escaping HTML characters as Go does.
pub fn text(value: &str) -> String {
    let mut text = String::from("\"");
    for letter in value.chars() {
        match letter {
            '"' | '\\' => text.extend(['\\', letter]),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\t' => text.push_str("\\t"),
            '\0'..=' ' | '<' | '>' | '&' | '\u{2028}' | '\u{2029}' if letter != ' ' => {
                write!(text, "\\u{:04x}", letter as u32).expect("writing to a string cannot fail");
            }
            _ => text.push(letter),
        }
    }
    text + "\""
}

/// A JSON writer and its output so far.
struct Json {
    text: String,
    hex_ids: bool,
}

impl Json {
    fn object(&mut self, schema: &Message, bytes: &[u8]) {
        self.text.push('{');
        let begin = self.text.len();
        for field in schema.fields {
            let values = Fields::new(bytes)
                .filter(|(number, _)| *number == u64::from(field.number))
                .map(|(_, value)| value);
            if field.repeated {
                self.list(begin, field, values);
            } else if let Some(value) = values.last().filter(|value| counts(field, value)) {
                if field.oneof.is_some() {
                    self.name(begin, ONEOF_FIELD);
                    self.text.push('{');
                    self.name(self.text.len(), field.name);
                    self.single(field, value);
                    self.text.push('}');
                } else {
                    self.name(begin, field.name);
                    self.single(field, value);
                }
            }
        }
        self.text.push('}');
    }

    /// Writes a field name, after a comma unless it is the first in the object that starts at offset `begin`.
    fn name(&mut self, begin: usize, name: &str) {
        let comma = if self.text.len() > begin { "," } else { "" };
        self.push(format_args!("{comma}\"{name}\":"));
    }

    fn list<'a>(&mut self, begin: usize, field: &Field, values: impl Iterator<Item = Value<'a>>) {
        let mut empty = true;
        for value in values {
            if empty {
                self.name(begin, field.name);
            }
            self.text.push(if empty { '[' } else { ',' });
            self.single(field, value);
            empty = false;
        }
        if !empty {
            self.text.push(']');
        }
    }

    fn single(&mut self, field: &Field, value: Value<'_>) {
        match (field.kind, value) {
            (Kind::Message(schema), Value::Bytes(bytes)) => self.object(schema, bytes),
            (Kind::Bytes, Value::Bytes(bytes)) => {
                self.push(format_args!("\"{}\"", STANDARD.encode(bytes)));
            }
            (_, Value::Bytes(bytes)) => self.text += &text(&String::from_utf8_lossy(bytes)),
            (Kind::Bool, Value::Number(number)) => self.push(format_args!("{}", number != 0)),
            (Kind::Int32 | Kind::Int64 | Kind::Enum(_), Value::Number(number)) => {
                self.push(format_args!("{}", number.cast_signed()));
            }
            (_, Value::Number(number)) if self.hex_ids && IDS.contains(&field.name) => {
                self.push(format_args!("\"{number:x}\""));
            }
            (_, Value::Number(number)) => self.push(format_args!("{number}")),
        }
    }

    fn push(&mut self, text: std::fmt::Arguments<'_>) {
        self.text.write_fmt(text).expect("writing to a string cannot fail");
    }
}

/// Whether to print a field: a message whenever it is present, other values only if non-zero.
fn counts(field: &Field, value: &Value<'_>) -> bool {
    match (field.kind, value) {
        (Kind::Message(_), _) => true,
        (_, Value::Number(number)) => *number != 0,
        (_, Value::Bytes(bytes)) => !bytes.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::{
        DeleteRangeResponse, ResponseHeader, ResponseOp, TxnResponse, response_op::Response,
    };
    use api::schema::ETCDSERVERPB_TXNRESPONSE;

    use super::*;

    #[test]
    fn zero_values_are_omitted_and_oneofs_are_named() {
        let deleted =
            DeleteRangeResponse { header: Some(ResponseHeader::default()), ..Default::default() };
        let response = Some(Response::ResponseDeleteRange(deleted));
        let answer = TxnResponse {
            header: Some(ResponseHeader { revision: -3, ..Default::default() }),
            succeeded: true,
            responses: vec![ResponseOp { response }; 2],
        };
        let one = r#"{"Response":{"response_delete_range":{"header":{}}}}"#;
        let expected =
            format!(r#"{{"header":{{"revision":-3}},"succeeded":true,"responses":[{one},{one}]}}"#);
        assert_eq!(of(&ETCDSERVERPB_TXNRESPONSE, &answer), expected);
    }

    #[test]
    fn strings_are_escaped_as_go_does() {
        assert_eq!(
            text("a<b>&\"\\\n\u{1} \u{2028}"),
            r#""a\u003cb\u003e\u0026\"\\\n\u0001 \u2028""#
        );
    }
}
