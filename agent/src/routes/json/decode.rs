//! From JSON to protobuf, in one pass: no tree of the request is ever built.
//!
//! serde_json parses the syntax, and the schema tables give each field's type. The rules are protobuf's
//! JSON mapping as grpc-gateway applies it: both spellings of a name are accepted, unknown names are
//! ignored, `null` means absent, 64-bit numbers may be strings, bytes use either base64 alphabet, and enums
//! go by name or number, with unknown names ignored. A field or oneof may be set only once.

use std::fmt;

use api::schema::{Field, Kind, Message};
use prost::encoding::{WireType, encode_key, encode_varint};
use serde::de::{self, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};

use super::scalar;

/// A request that cannot be read; the text says where.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct DecodeError(serde_json::Error);

/// Reads one message from the first JSON value of the text; what follows is not looked at, as Go's
/// decoder has it. Text without any value is an empty message.
///
/// serde_json limits the nesting of known fields to 128 levels; ignored fields use no stack.
///
/// # Errors
/// With line and column, when it is not such a message.
pub fn decode(message: &'static Message, json: &[u8]) -> Result<Vec<u8>, DecodeError> {
    let mut encoded = Vec::new();
    if json.iter().copied().all(is_blank) {
        return Ok(encoded);
    }
    let mut deserializer = serde_json::Deserializer::from_slice(json);
    let seed = MessageSeed { message, out: &mut encoded };
    seed.deserialize(&mut deserializer).map_err(DecodeError)?;
    Ok(encoded)
}

/// JSON's white space, which unlike ASCII's does not include the form feed.
pub fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\r' | b'\n')
}

/// Appends the fields of an object.
struct MessageSeed<'o> {
    message: &'static Message,
    out: &'o mut Vec<u8>,
}

impl<'de> DeserializeSeed<'de> for MessageSeed<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for MessageSeed<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an object of type {}", self.message.name)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let mut seen = Seen::default();
        while let Some(field) = map.next_key_seed(FieldName(self.message))? {
            let Some((index, field)) = field else {
                map.next_value::<IgnoredAny>()?;
                continue;
            };
            let before = self.out.len();
            map.next_value_seed(FieldSeed { field, out: self.out })?;
            if self.out.len() > before || field.repeated {
                seen.note(index, field).map_err(de::Error::custom)?;
            }
        }
        Ok(())
    }
}

/// Why an object may not set the named field.
#[derive(Debug, thiserror::Error)]
enum FieldError {
    #[error("field {0} is given twice")]
    Duplicate(&'static str),
    #[error("field {0} conflicts with another field of the same oneof")]
    OneofConflict(&'static str),
}

/// Which fields an object has named already.
#[derive(Default)]
struct Seen {
    fields: u64,
    oneofs: u64,
}

impl Seen {
    fn note(&mut self, index: usize, field: &Field) -> Result<(), FieldError> {
        if set(&mut self.fields, index) {
            return Err(FieldError::Duplicate(field.name));
        }
        match field.oneof {
            Some(oneof) if set(&mut self.oneofs, oneof as usize) => {
                Err(FieldError::OneofConflict(field.name))
            }
            _ => Ok(()),
        }
    }
}

/// Sets a bit and says whether it was set.
fn set(bits: &mut u64, index: usize) -> bool {
    let bit = 1u64
        .checked_shl(index as u32)
        .expect("messages have fewer than 64 fields, as a test checks");
    let was = *bits & bit != 0;
    *bits |= bit;
    was
}

/// Finds the field a name stands for, without keeping the name.
struct FieldName(&'static Message);

impl<'de> DeserializeSeed<'de> for FieldName {
    type Value = Option<(usize, &'static Field)>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for FieldName {
    type Value = Option<(usize, &'static Field)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a field name")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
        Ok(self.0.by_name(name))
    }
}

/// Appends a field with its key: a value, a list of them, or nothing for `null`.
struct FieldSeed<'o> {
    field: &'static Field,
    out: &'o mut Vec<u8>,
}

impl<'de> DeserializeSeed<'de> for FieldSeed<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_option(self)
    }
}

impl<'de> Visitor<'de> for FieldSeed<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        expectation(self.field, f)
    }

    fn visit_none<E: de::Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        if self.field.repeated {
            return deserializer.deserialize_seq(self);
        }
        ValueSeed { field: self.field, out: self.out }.deserialize(deserializer)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<(), A::Error> {
        while seq.next_element_seed(ValueSeed { field: self.field, out: self.out })?.is_some() {}
        Ok(())
    }
}

fn expectation(field: &Field, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let list = if field.repeated { "a list, each " } else { "" };
    write!(f, "{list}{} for field {}", scalar::expected(field.kind), field.name)
}

/// Appends one value with its key; zero is left out where protobuf does.
struct ValueSeed<'o> {
    field: &'static Field,
    out: &'o mut Vec<u8>,
}

impl<'de> DeserializeSeed<'de> for ValueSeed<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        match self.field.kind {
            Kind::Message(message) => self.message(message, deserializer),
            _ => deserializer.deserialize_any(self),
        }
    }
}

impl ValueSeed<'_> {
    /// Encodes a nested message, then inserts its length prefix in front of it.
    fn message<'de, D: Deserializer<'de>>(
        self,
        message: &'static Message,
        deserializer: D,
    ) -> Result<(), D::Error> {
        encode_key(self.field.number, WireType::LengthDelimited, self.out);
        let start = self.out.len();
        MessageSeed { message, out: self.out }.deserialize(deserializer)?;
        let mut length = Vec::with_capacity(10);
        encode_varint((self.out.len() - start) as u64, &mut length);
        self.out.splice(start..start, length);
        Ok(())
    }

    fn bytes(self, bytes: &[u8]) {
        if !bytes.is_empty() || self.is_always_written() {
            encode_key(self.field.number, WireType::LengthDelimited, self.out);
            encode_varint(bytes.len() as u64, self.out);
            self.out.extend_from_slice(bytes);
        }
    }

    fn number<E: de::Error>(self, number: scalar::Result) -> Result<(), E> {
        let number = number.map_err(|_| self.refused())?;
        if number != 0 || self.is_always_written() {
            encode_key(self.field.number, WireType::Varint, self.out);
            encode_varint(number, self.out);
        }
        Ok(())
    }

    fn is_always_written(&self) -> bool {
        self.field.repeated || self.field.oneof.is_some()
    }

    /// The value itself is not repeated: it may be a password.
    fn refused<E: de::Error>(&self) -> E {
        let expected = scalar::expected(self.field.kind);
        E::custom(format!("invalid value for field {}: expected {expected}", self.field.name))
    }
}

impl Visitor<'_> for ValueSeed<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        expectation(self.field, f)
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<(), E> {
        match self.field.kind {
            Kind::Bool => self.number(Ok(u64::from(value))),
            _ => Err(self.refused()),
        }
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<(), E> {
        let number = scalar::number(self.field.kind, &value.into());
        self.number(number)
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<(), E> {
        let number = scalar::number(self.field.kind, &value.into());
        self.number(number)
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<(), E> {
        let number = scalar::whole(self.field.kind, value);
        self.number(number)
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<(), E> {
        match self.field.kind {
            Kind::String => self.bytes(value.as_bytes()),
            Kind::Bytes => {
                let bytes = scalar::bytes(value).map_err(|_| self.refused())?;
                self.bytes(&bytes);
            }
            Kind::Enum(names) => {
                if let Some(number) = scalar::named(names, value) {
                    return self.number(Ok(number));
                }
            }
            kind => return self.number(scalar::number_in_text(kind, value)),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
