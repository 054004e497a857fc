//! Decides whether a request's headers pass unchanged, are repaired, or are rejected.

use super::field::{Field, FieldKind};
use super::hpack::{self, DecodeError, Decoder};
use crate::http2::HEADER_LIST_BYTES_MAX;
use crate::rejections::{Rejections, printable};
use crate::rpc::method::Method;

/// A header list may be this much larger than [`EXPANSION_MAX`] times its encoding. The limit keeps a few bytes that
/// repeat one entry of the dynamic table from occupying much memory.
const EXPANSION_SLACK_BYTES: usize = 16 << 10;
const EXPANSION_MAX: usize = 4;

/// Replaces an odd `:authority`. No host has this name (RFC 6761), so it passes no `--host-whitelist`.
const UNKNOWN_HOST: &str = "invalid";

/// The role of a header block in its stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlockKind {
    Request,
    Trailers,
}

/// What the HTTP/2 library gets in place of a header block.
#[derive(Debug)]
pub enum Verdict {
    Unchanged,
    Replaced(Vec<u8>),
    /// Nothing: the block cannot be decoded, so the connection must be closed.
    Corrupt,
}

/// Why a header block is rejected. Each `name` is already escaped and truncated for the log.
#[derive(Debug, thiserror::Error)]
enum HeaderError {
    #[error("the headers exceed {list_bytes_max} bytes")]
    TooLarge { list_bytes_max: usize },
    #[error("the request has no :method")]
    NoMethod,
    #[error("the request has no :path")]
    NoPath,
    #[error("the request has no valid :scheme")]
    NoScheme,
    #[error("the :path does not begin with a slash")]
    RelativePath,
    #[error("HTTP/2 forbids the header {name}")]
    Forbidden { name: String },
    #[error("the header {name} has an invalid name or value")]
    Invalid { name: String },
    #[error("the pseudo-header {name} follows a regular header")]
    MisplacedPseudo { name: String },
    #[error("the pseudo-header {name} is repeated")]
    RepeatedPseudo { name: String },
}

/// The header blocks of one connection.
#[derive(Debug)]
pub struct Requests {
    decoder: Decoder,
    /// A block was replaced, so the library's dynamic table differs from the client's. Every later block must be
    /// replaced too, or the library would resolve its indexes to the wrong fields.
    has_diverged: bool,
    rejections: Rejections,
}

impl Requests {
    pub fn new(rejections: Rejections) -> Self {
        Self { decoder: Decoder::default(), has_diverged: false, rejections }
    }

    /// Judges the next header block of the connection.
    pub fn judge(&mut self, block: &[u8], kind: BlockKind) -> Verdict {
        let expanded_bytes_max = EXPANSION_SLACK_BYTES + EXPANSION_MAX * block.len();
        let list_bytes_max = expanded_bytes_max.min(HEADER_LIST_BYTES_MAX as usize);
        let mut fields = match self.decoder.decode(block, list_bytes_max) {
            Ok(fields) => fields,
            Err(DecodeError::TooLarge) => {
                return self.reject(&HeaderError::TooLarge { list_bytes_max }, &[]);
            }
            Err(DecodeError::Corrupt) => return Verdict::Corrupt,
        };
        if let Err(why) = check_syntax(&fields) {
            return self.reject(&why, &fields);
        }
        if kind == BlockKind::Request {
            if let Err(why) = self.check_request(&fields) {
                return self.reject(&why, &fields);
            }
            if needs_repair(&fields) {
                fields = repaired(fields);
                self.has_diverged = true;
            }
        }
        if self.has_diverged {
            Verdict::Replaced(hpack::encode(&fields))
        } else {
            Verdict::Unchanged
        }
    }

    /// Logs the reason. The library resets the stream of an empty block with `PROTOCOL_ERROR`, as grpc-go does with a
    /// malformed one, and keeps the connection.
    fn reject(&mut self, why: &HeaderError, fields: &[Field]) -> Verdict {
        self.rejections.log(&why.to_string(), value_of(fields, ":path"));
        self.has_diverged = true;
        Verdict::Replaced(Vec::new())
    }

    fn check_request(&self, fields: &[Field]) -> Result<(), HeaderError> {
        let method = value_of(fields, ":method").ok_or(HeaderError::NoMethod)?;
        let path = value_of(fields, ":path").ok_or(HeaderError::NoPath)?;
        if method == b"POST" && has(fields, FieldKind::GrpcContentType) {
            return Ok(());
        }
        // Only gRPC calls are exempt from the remaining rules of HTTP/2.
        if !has(fields, FieldKind::Scheme) {
            return Err(HeaderError::NoScheme);
        }
        if has(fields, FieldKind::RelativePath) {
            return Err(HeaderError::RelativePath);
        }
        if let Some(field) = fields.iter().find(|field| field.kind == FieldKind::ConnectionSpecific)
        {
            return Err(HeaderError::Forbidden { name: printable(&field.name) });
        }
        if str::from_utf8(path).ok().and_then(Method::from_path).is_some() {
            // The service responds with an HTTP error, which gRPC clients report without the cause.
            let content_type = printable(value_of(fields, "content-type").unwrap_or(b"none"));
            let why = format!(
                "a gRPC call must be a POST with content-type application/grpc, not a {} with {content_type}",
                printable(method)
            );
            self.rejections.log(&why, Some(path));
        }
        Ok(())
    }
}

/// Checks the rules that grpc-go's server enforces too. An error never quotes a value, which may be a token.
fn check_syntax(fields: &[Field]) -> Result<(), HeaderError> {
    for (position, field) in fields.iter().enumerate() {
        let name = || printable(&field.name);
        if field.kind == FieldKind::Invalid {
            return Err(HeaderError::Invalid { name: name() });
        }
        if !field.is_pseudo() {
            continue;
        }
        let earlier = &fields[..position];
        if earlier.last().is_some_and(|previous| !previous.is_pseudo()) {
            return Err(HeaderError::MisplacedPseudo { name: name() });
        }
        if earlier.iter().any(|other| other.name == field.name) {
            return Err(HeaderError::RepeatedPseudo { name: name() });
        }
    }
    Ok(())
}

fn needs_repair(fields: &[Field]) -> bool {
    use FieldKind::{ConnectionSpecific, OddAuthority, RelativePath};
    let is_odd =
        |field: &Field| matches!(field.kind, OddAuthority | RelativePath | ConnectionSpecific);
    fields.iter().any(is_odd) || !has(fields, FieldKind::Scheme)
}

fn repaired(fields: Vec<Field>) -> Vec<Field> {
    let mut repaired = Vec::with_capacity(fields.len() + 1);
    if !has(&fields, FieldKind::Scheme) {
        repaired.push(Field::from_static(":scheme", "http"));
    }
    for field in fields {
        match field.kind {
            FieldKind::OddScheme | FieldKind::ConnectionSpecific => {}
            FieldKind::OddAuthority => {
                repaired.push(Field::from_static(":authority", UNKNOWN_HOST))
            }
            FieldKind::RelativePath => {
                repaired.push(Field::new(field.name, [b"/", &field.value[..]].concat().into()));
            }
            _ => repaired.push(field),
        }
    }
    repaired
}

fn has(fields: &[Field], kind: FieldKind) -> bool {
    fields.iter().any(|field| field.kind == kind)
}

fn value_of<'a>(fields: &'a [Field], name: &str) -> Option<&'a [u8]> {
    fields.iter().find(|field| field.name == name).map(|field| &field.value[..])
}
