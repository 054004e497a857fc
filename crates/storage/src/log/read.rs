//! Reading entries back from a segment.

use super::compressed;
use super::error::LogError;
use super::format::{HEADER_BYTES, Header, Kind, is_intact};
use super::view::Span;
use super::{LogRecord, window::Window};
use crate::compression::DamagedFrame;

/// Reads the entries of a span with `from <= index < to` until `bytes_left` is used up; the first
/// one is read in any case.
///
/// # Errors
/// When the file cannot be read or a record is damaged. The caller checks whether the span was
/// purged and its file recycled meanwhile.
pub(super) fn read_span(
    span: &Span,
    from: u64,
    to: u64,
    bytes_left: &mut u64,
    records: &mut Vec<LogRecord>,
) -> Result<(), LogError> {
    let to = to.min(span.index_end);
    let mut window = Window::new(span.file.as_ref(), span.end);
    let mut offset = span.start;
    let corrupt = |offset: u64, reason: &str| LogError::Corrupt {
        path: span.path.clone(),
        offset,
        reason: reason.to_owned(),
    };
    let io = |error| LogError::io("reading", &span.path, error);
    while offset < span.end {
        let header_bytes: [u8; HEADER_BYTES] = window
            .get(offset, HEADER_BYTES)
            .map_err(io)?
            .ok_or_else(|| corrupt(offset, "the file was truncated"))?
            .try_into()
            .expect("the slice has the requested length");
        let header =
            Header::parse(&header_bytes).ok_or_else(|| corrupt(offset, "invalid record header"))?;
        let payload = window
            .get(offset + HEADER_BYTES as u64, header.length as usize)
            .map_err(io)?
            .ok_or_else(|| corrupt(offset, "incomplete record"))?;
        // Also for a record that seems unwanted: damage to its kind or its index would otherwise hide entries.
        if !is_intact(span.sequence, &header_bytes, payload) {
            return Err(corrupt(offset, "checksum does not match"));
        }
        let first = header.position;
        let may_be_wanted = match header.kind {
            Kind::Entry => (from..to).contains(&first.index),
            Kind::Compressed => first.index < to,
            _ => false,
        };
        if may_be_wanted {
            let entries = entries_of(&header, payload, from)
                .map_err(|_| corrupt(offset, "the entries cannot be decompressed"))?;
            for entry in entries.into_iter().filter(|entry| entry.position.index >= from) {
                let (index, length) = (entry.position.index, entry.payload.len() as u64);
                if length > *bytes_left && !records.is_empty() {
                    *bytes_left = 0;
                    return Ok(());
                }
                *bytes_left = bytes_left.saturating_sub(length);
                records.push(entry);
                if index + 1 == to {
                    return Ok(());
                }
            }
        }
        offset += header.record_bytes() as u64;
    }
    Ok(())
}

/// The entries of an intact record; none if it ends before the index `from`.
fn entries_of(header: &Header, payload: &[u8], from: u64) -> Result<Vec<LogRecord>, DamagedFrame> {
    let position = header.position;
    if header.kind == Kind::Entry {
        let payload = bytes::Bytes::copy_from_slice(payload);
        return Ok(vec![LogRecord { position, kind: header.tag, payload }]);
    }
    if compressed::last_position(position, payload).is_some_and(|last| last.index < from) {
        return Ok(Vec::new());
    }
    compressed::decode(position, payload)
}
