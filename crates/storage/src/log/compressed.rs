//! Consecutive entries of one term as one compressed record (docs/design/formats/log.md).

use bytes::{Buf, BufMut, Bytes};

use super::LogRecord;
use crate::compression::{self, DamagedFrame};
use crate::position::LogPosition;

/// The most payload in a record with several entries. Reading any of them decompresses all.
const RUN_BYTES_MAX: usize = 64 << 10;
/// A shorter run does not shrink enough to be worth an attempt.
const RUN_BYTES_MIN: usize = 512;

/// The tag and the length in front of each entry.
const ENTRY_HEADER_BYTES: usize = 5;

/// Entries that are stored in the same way.
pub(super) struct Run<'a, 'r> {
    pub entries: &'a [&'r LogRecord],
    /// The payload of one record with all of them. `None` if each gets its own.
    pub compressed: Option<Vec<u8>>,
}

/// Takes the first run from `entries`, which must have consecutive indices. `None` if none is left.
pub(super) fn take_run<'a, 'r>(entries: &mut &'a [&'r LogRecord]) -> Option<Run<'a, 'r>> {
    let term = entries.first()?.position.term;
    let (mut count, mut bytes) = (0, 0);
    for entry in *entries {
        let longer = bytes + ENTRY_HEADER_BYTES + entry.payload.len();
        let is_full = count > 0 && longer > RUN_BYTES_MAX;
        if is_full || entry.position.term != term || compression::looks_random(&entry.payload) {
            break;
        }
        (count, bytes) = (count + 1, longer);
    }
    let (run, rest) = entries.split_at(count.max(1));
    *entries = rest;
    let compressed = if bytes < RUN_BYTES_MIN { None } else { encode(run, bytes) };
    Some(Run { entries: run, compressed })
}

fn encode(entries: &[&LogRecord], plain_bytes: usize) -> Option<Vec<u8>> {
    let mut plain = Vec::with_capacity(plain_bytes);
    for entry in entries {
        plain.put_u8(entry.kind);
        plain.put_u32_le(entry.payload.len() as u32);
        plain.put_slice(&entry.payload);
    }
    let mut payload = compression::compress(&plain)?;
    payload.put_u32_le(entries.len() as u32);
    Some(payload)
}

/// The position of the record's last entry. `None` if the payload cannot be that of such a record.
pub(super) fn last_position(first: LogPosition, payload: &[u8]) -> Option<LogPosition> {
    let count = u32::from_le_bytes(*payload.last_chunk()?);
    let index = first.index.checked_add(u64::from(count.checked_sub(1)?))?;
    Some(LogPosition::new(first.term, index))
}

/// The record's entries. Their payloads share one allocation.
pub(super) fn decode(first: LogPosition, payload: &[u8]) -> Result<Vec<LogRecord>, DamagedFrame> {
    let last = last_position(first, payload).ok_or(DamagedFrame)?;
    if last.index - first.index >= (RUN_BYTES_MAX / ENTRY_HEADER_BYTES) as u64 {
        return Err(DamagedFrame);
    }
    let frame = &payload[..payload.len() - size_of::<u32>()];
    let mut plain = Bytes::from(compression::decompress(frame)?);
    let mut entries = Vec::new();
    for index in first.index..=last.index {
        if plain.len() < ENTRY_HEADER_BYTES {
            return Err(DamagedFrame);
        }
        let (kind, length) = (plain.get_u8(), plain.get_u32_le() as usize);
        if plain.len() < length {
            return Err(DamagedFrame);
        }
        let position = LogPosition::new(first.term, index);
        entries.push(LogRecord { position, kind, payload: plain.split_to(length) });
    }
    if plain.is_empty() { Ok(entries) } else { Err(DamagedFrame) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compression::tests::{noise, text};

    fn entries(payloads: impl IntoIterator<Item = (u64, Vec<u8>)>) -> Vec<LogRecord> {
        let entry = |(index, (term, payload)): (u64, (u64, Vec<u8>))| LogRecord {
            position: LogPosition::new(term, index),
            kind: index as u8,
            payload: payload.into(),
        };
        (1..).zip(payloads).map(entry).collect()
    }

    #[test]
    fn runs_end_at_a_new_term_a_random_entry_and_their_size_limit() {
        let all = entries([
            (1, text(1, 900)),
            (1, Vec::new()),
            (2, text(2, 900)),
            (2, noise(3, 900)),
            (2, text(4, 40_000)),
            (2, text(5, 100_000)),
            (2, text(6, 100)),
        ]);
        let all: Vec<&LogRecord> = all.iter().collect();
        let (mut rest, mut runs) = (&all[..], Vec::new());
        while let Some(Run { entries, compressed }) = take_run(&mut rest) {
            if let Some(payload) = &compressed {
                let decoded = decode(entries[0].position, payload).unwrap();
                assert!(decoded.iter().eq(entries.iter().copied()));
            }
            runs.push((entries.len(), compressed.is_some()));
        }
        assert_eq!(runs, [(2, true), (1, true), (1, false), (1, true), (1, true), (1, false)]);
    }

    #[test]
    fn wrong_count_of_entries_is_damage() {
        let all = entries([(1, text(1, 900)), (1, text(2, 900))]);
        let mut payload = take_run(&mut &[&all[0], &all[1]][..]).unwrap().compressed.unwrap();
        for count in [0, 1, 3, u32::MAX] {
            *payload.last_chunk_mut().unwrap() = count.to_le_bytes();
            assert_eq!(decode(all[0].position, &payload), Err(DamagedFrame), "{count}");
        }
        assert_eq!(decode(all[0].position, &[1, 0]), Err(DamagedFrame));
    }
}
