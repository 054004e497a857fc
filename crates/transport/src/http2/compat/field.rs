//! A header field of a request, and how the HTTP/2 library would treat it.

use bytes::Bytes;
use http::uri::{Authority, PathAndQuery, Scheme};

/// What HTTP/2 adds to the name and the value when it counts a field's size (RFC 9113, section 6.5.2).
const OVERHEAD_BYTES: usize = 32;

/// A decoded header field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    pub name: Bytes,
    pub value: Bytes,
    /// Determined once, because most fields are repeated from the dynamic table in every request.
    pub kind: FieldKind,
}

/// The meaning of a field. The library accepts the kinds up to `Ordinary`, and grpc-go all but `Invalid`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldKind {
    Method,
    Scheme,
    Authority,
    Path,
    /// A `content-type` that makes a POST a gRPC call.
    GrpcContentType,
    Ordinary,
    /// A `:scheme` that a URI cannot have.
    OddScheme,
    /// An `:authority` that a URI cannot have.
    OddAuthority,
    /// A `:path` without the leading slash.
    RelativePath,
    /// A header of an HTTP/1 connection (RFC 9113, section 8.2.2).
    ConnectionSpecific,
    /// An unknown pseudo-header, or a name or value with forbidden characters.
    Invalid,
}

impl Field {
    pub fn new(name: Bytes, value: Bytes) -> Self {
        Self { kind: kind_of(&name, &value), name, value }
    }

    pub fn from_static(name: &'static str, value: &'static str) -> Self {
        Self::new(name.into(), value.into())
    }

    /// The bytes that the field counts in a dynamic table and in a header list.
    pub fn size(&self) -> usize {
        self.name.len() + self.value.len() + OVERHEAD_BYTES
    }

    pub fn is_pseudo(&self) -> bool {
        self.name.starts_with(b":")
    }
}

fn kind_of(name: &[u8], value: &[u8]) -> FieldKind {
    match name {
        b":method" if http::Method::from_bytes(value).is_ok() => FieldKind::Method,
        b":scheme" if value.is_ascii() && Scheme::try_from(value).is_ok() => FieldKind::Scheme,
        b":scheme" => FieldKind::OddScheme,
        b":authority" if value.is_ascii() && Authority::try_from(value).is_ok() => {
            FieldKind::Authority
        }
        b":authority" => FieldKind::OddAuthority,
        b":path" => kind_of_path(value),
        _ if !is_name(name) || !is_value(value) => FieldKind::Invalid,
        b"content-type" if value.starts_with(b"application/grpc") => FieldKind::GrpcContentType,
        b"te" if value != b"trailers" => FieldKind::ConnectionSpecific,
        b"connection" | b"keep-alive" | b"proxy-connection" | b"transfer-encoding" | b"upgrade" => {
            FieldKind::ConnectionSpecific
        }
        _ => FieldKind::Ordinary,
    }
}

fn kind_of_path(value: &[u8]) -> FieldKind {
    let is_path =
        |path: &[u8]| str::from_utf8(path).is_ok() && PathAndQuery::try_from(path).is_ok();
    match value {
        [b'/', ..] | b"*" if is_path(value) => FieldKind::Path,
        [_, ..] if is_path(&[b"/", value].concat()) => FieldKind::RelativePath,
        _ => FieldKind::Invalid,
    }
}

/// Whether `name` is a token in lower case (RFC 9110, section 5.6.2).
fn is_name(name: &[u8]) -> bool {
    let is_allowed =
        |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9') || b"-_.!#$%&'*+^`|~".contains(byte);
    // The upper bound is that of `http::HeaderName`.
    (1..1 << 16).contains(&name.len()) && name.iter().all(is_allowed)
}

fn is_value(value: &[u8]) -> bool {
    value.iter().all(|byte| !byte.is_ascii_control() || *byte == b'\t')
}
