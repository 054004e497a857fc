//! Reads and writes header blocks (HPACK, RFC 7541). The HTTP/2 library does not export its own codec.

use std::collections::VecDeque;

use bytes::Bytes;

use super::field::Field;
use super::huffman;

/// HTTP/2's initial `SETTINGS_HEADER_TABLE_SIZE`, which the server does not change.
const TABLE_BYTES_MAX: usize = 4096;

/// The names and values at the indexes 1 to 61 (appendix A).
#[rustfmt::skip]
const STATIC_TABLE: [(&str, &str); 61] = [
    (":authority", ""), (":method", "GET"), (":method", "POST"), (":path", "/"), (":path", "/index.html"),
    (":scheme", "http"), (":scheme", "https"), (":status", "200"), (":status", "204"), (":status", "206"),
    (":status", "304"), (":status", "400"), (":status", "404"), (":status", "500"), ("accept-charset", ""),
    ("accept-encoding", "gzip, deflate"), ("accept-language", ""), ("accept-ranges", ""), ("accept", ""),
    ("access-control-allow-origin", ""), ("age", ""), ("allow", ""), ("authorization", ""), ("cache-control", ""),
    ("content-disposition", ""), ("content-encoding", ""), ("content-language", ""), ("content-length", ""),
    ("content-location", ""), ("content-range", ""), ("content-type", ""), ("cookie", ""), ("date", ""), ("etag", ""),
    ("expect", ""), ("expires", ""), ("from", ""), ("host", ""), ("if-match", ""), ("if-modified-since", ""),
    ("if-none-match", ""), ("if-range", ""), ("if-unmodified-since", ""), ("last-modified", ""), ("link", ""),
    ("location", ""), ("max-forwards", ""), ("proxy-authenticate", ""), ("proxy-authorization", ""), ("range", ""),
    ("referer", ""), ("refresh", ""), ("retry-after", ""), ("server", ""), ("set-cookie", ""),
    ("strict-transport-security", ""), ("transfer-encoding", ""), ("user-agent", ""), ("vary", ""), ("via", ""),
    ("www-authenticate", ""),
];

/// Why a header block yields no fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodeError {
    /// The fields exceed the caller's limit. The dynamic table is up to date, so later blocks can be decoded.
    TooLarge,
    /// The block is not valid HPACK. No later block can be decoded.
    Corrupt,
}

/// The decoder for the header blocks of one connection.
#[derive(Debug)]
pub struct Decoder {
    /// The dynamic table, newest entry first.
    table: VecDeque<Field>,
    table_bytes: usize,
    table_bytes_max: usize,
}

impl Default for Decoder {
    fn default() -> Self {
        Self { table: VecDeque::new(), table_bytes: 0, table_bytes_max: TABLE_BYTES_MAX }
    }
}

impl Decoder {
    /// Decodes the next block, whose fields may have a total [`Field::size`] of less than `list_bytes_max`.
    pub fn decode(
        &mut self,
        block: &[u8],
        list_bytes_max: usize,
    ) -> Result<Vec<Field>, DecodeError> {
        let mut input = Input(block);
        while input.0.first().is_some_and(|byte| byte >> 5 == 0b001) {
            self.resize(&mut input).ok_or(DecodeError::Corrupt)?;
        }
        // Enough for a gRPC call with a deadline and a token.
        let mut fields = Vec::with_capacity(12);
        let mut list_bytes = 0_usize;
        while !input.0.is_empty() {
            let field = self.field(&mut input).ok_or(DecodeError::Corrupt)?;
            list_bytes = list_bytes.saturating_add(field.size());
            if list_bytes < list_bytes_max {
                fields.push(field);
            }
        }
        if list_bytes < list_bytes_max { Ok(fields) } else { Err(DecodeError::TooLarge) }
    }

    /// Applies a dynamic table size update (section 6.3).
    fn resize(&mut self, input: &mut Input<'_>) -> Option<()> {
        self.table_bytes_max = input.integer(5).filter(|bytes| *bytes <= TABLE_BYTES_MAX)?;
        self.evict();
        Some(())
    }

    /// Reads one field (sections 6.1 and 6.2).
    fn field(&mut self, input: &mut Input<'_>) -> Option<Field> {
        match input.0.first()?.leading_zeros() {
            0 => self.entry(input.integer(7)?),
            1 => {
                let field = self.literal(input, 6)?;
                self.table_bytes += field.size();
                self.table.push_front(field.clone());
                self.evict();
                Some(field)
            }
            // A size update must precede all fields.
            2 => None,
            _ => self.literal(input, 4),
        }
    }

    fn literal(&self, input: &mut Input<'_>, prefix_bits: u32) -> Option<Field> {
        let name = match input.integer(prefix_bits)? {
            0 => input.string()?,
            index => self.entry(index)?.name,
        };
        Some(Field::new(name, input.string()?))
    }

    fn entry(&self, index: usize) -> Option<Field> {
        let position = index.checked_sub(1)?;
        match STATIC_TABLE.get(position) {
            Some((name, value)) => Some(Field::from_static(name, value)),
            None => self.table.get(position - STATIC_TABLE.len()).cloned(),
        }
    }

    fn evict(&mut self) {
        while self.table_bytes > self.table_bytes_max {
            let oldest = self.table.pop_back().expect("`table_bytes` is the size of the entries");
            self.table_bytes -= oldest.size();
        }
    }
}

/// Encodes the fields as literals that neither use nor change a dynamic table (section 6.2.2).
pub fn encode(fields: &[Field]) -> Vec<u8> {
    let mut block = Vec::with_capacity(fields.iter().map(Field::size).sum());
    for field in fields {
        block.push(0);
        put_string(&mut block, &field.name);
        put_string(&mut block, &field.value);
    }
    block
}

fn put_string(block: &mut Vec<u8>, text: &[u8]) {
    block.push(text.len().min(0x7f) as u8);
    if let Some(mut rest) = text.len().checked_sub(0x7f) {
        while rest >= 0x80 {
            block.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        block.push(rest as u8);
    }
    block.extend_from_slice(text);
}

/// The unread part of a header block.
struct Input<'a>(&'a [u8]);

impl Input<'_> {
    /// Reads a string literal (section 5.2).
    fn string(&mut self) -> Option<Bytes> {
        let is_coded = self.0.first()? & 0x80 != 0;
        let len = self.integer(7)?;
        let bytes = self.0.split_off(..len)?;
        let text = if is_coded { huffman::decode(bytes)? } else { bytes.to_vec() };
        Some(text.into())
    }

    /// Reads an integer (section 5.1) of up to 4 continuation bytes, which covers every accepted size.
    fn integer(&mut self, prefix_bits: u32) -> Option<usize> {
        let prefix_max = (1 << prefix_bits) - 1;
        let mut number = usize::from(*self.0.split_off_first()?) & prefix_max;
        if number < prefix_max {
            return Some(number);
        }
        for shift in [0, 7, 14, 21] {
            let group = *self.0.split_off_first()?;
            number += usize::from(group & 0x7f) << shift;
            if group < 0x80 {
                return Some(number);
            }
        }
        None
    }
}
