//! Checks that recovery reports a damaged entry that later writes follow. See docs/design/formats/log.md.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use bytes::Buf;
use storage::{Log, LogError, LogRecord};

use crate::setup::pick;
use crate::state::synced_log::{COMPRESSED, ENTRY, decompress};

const HEADER_BYTES: usize = 40;
const CHECKSUM: Range<usize> = 4..8;
const KIND_AT: usize = 32;
const ALIGNMENT: usize = 8;

#[derive(Clone, Copy, Debug)]
enum RecordDamage {
    FlippedBit,
    /// The disk has dropped a write, and holds a valid record of an earlier, torn write in its place.
    StaleRecord,
}

/// An entry's segment, and the range of its record there.
struct StoredEntry {
    path: PathBuf,
    sequence: u64,
    segment: Vec<u8>,
    record: Range<usize>,
}

/// Two separate writes must follow `entries` in the log.
pub fn check(directory: &Path, entries: &[LogRecord]) -> Result<()> {
    Log::check(directory.to_owned()).context("the undamaged log cannot be opened")?;
    let last = entries.last().context("the log has no entry")?;
    for entry in [&pick(entries), last] {
        let stored = find(directory, entry)?;
        for damage in [RecordDamage::FlippedBit, RecordDamage::StaleRecord] {
            fs::write(&stored.path, stored.damaged_segment(damage))?;
            let outcome = Log::check(directory.to_owned());
            ensure!(
                matches!(outcome, Err(LogError::Corrupt { .. })),
                "recovery returns {outcome:?} after a {damage:?} in entry {}, bytes {:?} of {}",
                entry.position,
                stored.record,
                stored.path.display()
            );
        }
        fs::write(&stored.path, &stored.segment)?;
    }
    Ok(())
}

fn find(directory: &Path, entry: &LogRecord) -> Result<StoredEntry> {
    for file in fs::read_dir(directory)? {
        let file = file?;
        let name = file.file_name().to_string_lossy().into_owned();
        // The name of a spare has no hyphen.
        let Some((sequence, _)) = name.split_once('-') else { continue };
        let segment = fs::read(file.path())?;
        let mut offsets = (0..segment.len()).step_by(ALIGNMENT);
        if let Some(record) = offsets.find_map(|at| record_with(entry, &segment, at)) {
            return Ok(StoredEntry {
                path: file.path(),
                sequence: sequence.parse()?,
                segment,
                record,
            });
        }
    }
    bail!("no segment holds entry {}", entry.position)
}

/// The range of the record that begins at `at`, if one does and it holds `entry`.
fn record_with(entry: &LogRecord, segment: &[u8], at: usize) -> Option<Range<usize>> {
    let header = segment.get(at..at + HEADER_BYTES)?;
    let record = at..at + HEADER_BYTES + (&header[..]).get_u32_le() as usize;
    let payload = segment.get(at + HEADER_BYTES..record.end)?;
    let holds_entry = match header[KIND_AT] {
        ENTRY => entry.payload == payload,
        COMPRESSED => decompress(payload).is_ok_and(|entries| entries.contains(&entry.payload)),
        _ => false,
    };
    holds_entry.then_some(record)
}

impl StoredEntry {
    fn damaged_segment(&self, damage: RecordDamage) -> Vec<u8> {
        let mut segment = self.segment.clone();
        let record = &mut segment[self.record.clone()];
        match damage {
            RecordDamage::FlippedBit => {
                let offset = rand::random_range(0..pick(&[HEADER_BYTES, record.len()]));
                record[offset] ^= 1_u8 << rand::random_range(0..u8::BITS);
            }
            RecordDamage::StaleRecord => {
                rand::fill(&mut record[HEADER_BYTES..]);
                let covered: [&[u8]; 3] = [
                    &self.sequence.to_le_bytes(),
                    &record[..CHECKSUM.start],
                    &record[CHECKSUM.end..],
                ];
                let checksum = covered.into_iter().fold(0, crc32c::crc32c_append);
                record[CHECKSUM].copy_from_slice(&checksum.to_le_bytes());
            }
        }
        segment
    }
}
