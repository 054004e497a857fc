//! The payload of a block of rows: the headers of all its rows, then their records. The footer and the index repeat the
//! headers in the same encoding.

use bytes::Bytes;
use prost::encoding::{decode_varint, encode_varint};
use store::{Revision, RowKind};

/// The longest record. Requests are far shorter; a block's length must fit 32 bits.
pub(super) const RECORD_BYTES_MAX: usize = 1 << 30;

/// One version of a key with its encoded `mvccpb.KeyValue`, as [`store::Change::rows`] returns it.
pub type HistoryRow<'a> = (Revision, RowKind, &'a [u8]);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RowHeader {
    pub revision: Revision,
    pub kind: RowKind,
    pub record_bytes: usize,
}

/// Decodes the headers of one block. Ends early at an invalid one, which [`BlockExtent::of`] detects.
pub(super) struct RowHeaders<'a> {
    rest: &'a [u8],
    previous_main: i64,
}

/// What the headers of one block add up to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BlockExtent {
    pub first: Revision,
    pub last: Revision,
    pub rows: usize,
    pub record_bytes: u64,
}

/// A payload whose headers are valid and match the length of its records.
#[derive(Clone)]
pub(super) struct RowBlock {
    pub headers: Bytes,
    pub extent: BlockExtent,
    records: Bytes,
}

/// The revisions of `rows` must ascend and be in range.
pub(super) fn encode_headers(rows: &[HistoryRow<'_>]) -> Vec<u8> {
    let (mut headers, mut previous_main) = (Vec::new(), 0);
    for (revision, kind, record) in rows {
        let is_deletion = u64::from(*kind == RowKind::Delete);
        encode_varint(revision.main.abs_diff(previous_main), &mut headers);
        encode_varint(revision.sub.cast_unsigned(), &mut headers);
        encode_varint(((record.len() as u64) << 1) | is_deletion, &mut headers);
        previous_main = revision.main;
    }
    headers
}

pub(super) fn put_payload(headers: &[u8], rows: &[HistoryRow<'_>], buffer: &mut Vec<u8>) {
    put_with_length(headers, buffer);
    for (_, _, record) in rows {
        buffer.extend_from_slice(record);
    }
}

pub(super) fn put_with_length(bytes: &[u8], buffer: &mut Vec<u8>) {
    encode_varint(bytes.len() as u64, buffer);
    buffer.extend_from_slice(bytes);
}

/// The inverse of [`put_with_length`]; `None` if `bytes` ends too early.
pub(super) fn take_with_length<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(decode_varint(bytes).ok()?).ok()?;
    let (taken, rest) = bytes.split_at_checked(length)?;
    *bytes = rest;
    Some(taken)
}

impl<'a> RowHeaders<'a> {
    pub fn new(headers: &'a [u8]) -> Self {
        Self { rest: headers, previous_main: 0 }
    }
}

impl Iterator for RowHeaders<'_> {
    type Item = RowHeader;

    fn next(&mut self) -> Option<RowHeader> {
        if self.rest.is_empty() {
            return None;
        }
        let mut rest = self.rest;
        let main = self.previous_main.checked_add_unsigned(decode_varint(&mut rest).ok()?)?;
        let revision = Revision::new(main, decode_varint(&mut rest).ok()?.cast_signed());
        let tagged_bytes = decode_varint(&mut rest).ok()?;
        if !revision.is_in_range() || tagged_bytes >> 1 > RECORD_BYTES_MAX as u64 {
            return None;
        }
        (self.rest, self.previous_main) = (rest, main);
        let kind = if tagged_bytes & 1 == 0 { RowKind::Put } else { RowKind::Delete };
        Some(RowHeader { revision, kind, record_bytes: (tagged_bytes >> 1) as usize })
    }
}

impl BlockExtent {
    /// `None` unless there are headers, all of them are valid, and their revisions ascend.
    pub fn of(headers: &[u8]) -> Option<Self> {
        let mut headers = RowHeaders::new(headers);
        let RowHeader { revision: first, record_bytes, .. } = headers.next()?;
        let mut extent = Self { first, last: first, rows: 1, record_bytes: record_bytes as u64 };
        for header in headers.by_ref() {
            if header.revision <= extent.last {
                return None;
            }
            extent.last = header.revision;
            extent.rows += 1;
            extent.record_bytes += header.record_bytes as u64;
        }
        headers.rest.is_empty().then_some(extent)
    }
}

impl RowBlock {
    pub fn parse(payload: &Bytes) -> Option<Self> {
        let mut records = &payload[..];
        let headers = take_with_length(&mut records)?;
        let extent = BlockExtent::of(headers)?;
        if extent.record_bytes != records.len() as u64 {
            return None;
        }
        let (headers, records) = (payload.slice_ref(headers), payload.slice_ref(records));
        Some(Self { headers, extent, records })
    }

    pub fn rows(&self) -> impl Iterator<Item = HistoryRow<'_>> {
        let mut records = &self.records[..];
        RowHeaders::new(&self.headers).map(move |header| {
            let (record, rest) = records.split_at(header.record_bytes);
            records = rest;
            (header.revision, header.kind, record)
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn extreme_revisions_and_empty_records_round_trip() {
        let rows: [HistoryRow<'_>; 3] = [
            (Revision::new(0, 1), RowKind::Put, b"record"),
            (Revision::new(0, u32::MAX.into()), RowKind::Delete, b""),
            (Revision::new(i64::MAX - 1, 0), RowKind::Delete, b"tombstone"),
        ];
        let mut payload = Vec::new();
        put_payload(&encode_headers(&rows), &rows, &mut payload);
        let payload = Bytes::from(payload);
        assert!(RowBlock::parse(&payload).unwrap().rows().eq(rows));
        assert!((0..payload.len()).all(|end| RowBlock::parse(&payload.slice(..end)).is_none()));
    }

    proptest! {
        #[test]
        fn any_payload_is_rejected_or_has_all_its_rows(
            payload in proptest::collection::vec(prop_oneof![0u8..7, any::<u8>()], 0..12),
        ) {
            if let Some(block) = RowBlock::parse(&Bytes::from(payload)) {
                prop_assert_eq!(block.rows().count(), block.extent.rows);
            }
        }
    }
}
