//! Segments of the raft log (docs/design/formats/log.md): recovery, reading, and appending after recovery.
//!
//! Each piece is a segment file; an empty one is a missing file. Checksums are repaired, except in records whose
//! checksum field is zero.

use std::fs;
use std::path::Path;
use std::sync::mpsc;

use storage::{Done, Log, LogOptions, LogPosition, LogRecord, StoredLog};

use crate::{Target, input};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

const SEGMENT_BYTES: u64 = 1024;

const HEADER_BYTES: usize = 40;
const CHECKSUM: std::ops::Range<usize> = 4..8;
const PREVIOUS: std::ops::Range<usize> = 8..12;
const ALIGNMENT: usize = 8;

fn run(input: &[u8]) -> bool {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut previous = 0;
    for (sequence, piece) in (1..).zip(input::pieces(input)).filter(|(_, it)| !it.is_empty()) {
        // Seeds lack the zeros at the end of their last record.
        let mut segment = [piece, &[0; 2 * HEADER_BYTES]].concat();
        repair(&mut segment, sequence, &mut previous);
        let name = format!("{sequence:010}-{:020}.wal", 0);
        fs::write(directory.path().join(name), segment).expect("the directory is writable");
    }
    let Ok(stored) = StoredLog::open(directory.path().to_owned()) else { return false };
    let Ok(entries) = stored.read(0, u64::MAX, u64::MAX) else { return false };
    let indexes = || entries.iter().map(|entry| entry.position.index);
    assert!(indexes().zip(indexes().skip(1)).all(|(one, next)| one + 1 == next), "{entries:?}");
    check_append(directory.path(), &stored, entries);
    true
}

/// A log that can be read must take another entry, and keep the earlier ones.
fn check_append(directory: &Path, stored: &StoredLog, mut entries: Vec<LogRecord>) {
    let (log, state) = match Log::open(options(directory)) {
        Ok(opened) => opened,
        // A member preallocates its segments, but a piece can have any length.
        Err(error) => {
            return assert!(error.to_string().contains("segment is too short"), "{error}");
        }
    };
    assert_eq!(&state, stored.state());
    let (term, index) = state.last.map_or((1, 0), |last| (last.term, last.index + 1));
    entries.push(record(term, index));
    wait(|done| log.append(vec![record(term, index)], done));
    log.close();
    match StoredLog::open(directory.to_owned()) {
        Ok(stored) => assert_eq!(stored.read(0, u64::MAX, u64::MAX).expect("readable"), entries),
        // Only a forged record can follow the end of a log and claim to be from a later write.
        Err(error) => assert!(error.to_string().contains("invalid record"), "{error}"),
    }
}

fn repair(segment: &mut [u8], sequence: u64, previous: &mut u32) {
    let mut rest = segment;
    while let Some(length) = rest.first_chunk().map(|length| u32::from_le_bytes(*length) as usize) {
        let Some(record) = rest.get_mut(..HEADER_BYTES + length) else { return };
        if record[CHECKSUM] != [0; 4] {
            record[PREVIOUS].copy_from_slice(&previous.to_le_bytes());
            let parts =
                [&sequence.to_le_bytes(), &record[..CHECKSUM.start], &record[CHECKSUM.end..]];
            *previous = parts.into_iter().fold(0, crc32c::crc32c_append);
            record[CHECKSUM].copy_from_slice(&previous.to_le_bytes());
        }
        let next = record.len().next_multiple_of(ALIGNMENT);
        rest = rest.get_mut(next..).unwrap_or_default();
    }
}

fn seeds() -> Vec<Vec<u8>> {
    [3, 24].map(written).into()
}

/// A log with every kind of record, and with several segments if there are many entries.
fn written(entries: u64) -> Vec<u8> {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let (log, _) = Log::open(options(directory.path())).expect("a new log");
    wait(|done| log.save_vote("vote".into(), done));
    (0..entries).for_each(|index| wait(|done| log.append(vec![record(1, index)], done)));
    log.save_committed(LogPosition::new(1, 1));
    wait(|done| log.truncate_after(Some(LogPosition::new(1, entries - 2)), done));
    wait(|done| log.append(vec![record(2, entries - 1), record(2, entries)], done));
    wait(|done| log.purge(LogPosition::new(1, 0), done));
    log.close();
    let files = fs::read_dir(directory.path()).expect("the log's directory").flatten();
    let mut paths: Vec<_> = files.map(|file| file.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "wal"));
    paths.sort();
    let read = |path| input::trim_zeros(&fs::read(path).expect("a segment")).to_vec();
    input::join(paths.iter().map(read))
}

fn options(directory: &Path) -> LogOptions {
    LogOptions { segment_bytes: SEGMENT_BYTES, ..LogOptions::new(directory) }
}

fn record(term: u64, index: u64) -> LogRecord {
    LogRecord { position: LogPosition::new(term, index), kind: 1, payload: "payload".into() }
}

fn wait(call: impl FnOnce(Done)) {
    let (sender, outcome) = mpsc::channel();
    call(Box::new(move |outcome| sender.send(outcome).expect("the caller waits")));
    outcome.recv().expect("the log reports every outcome").expect("the write succeeds");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: computing the next index overflowed.
    #[test]
    fn position_out_of_range_is_corruption() {
        let directory = tempfile::tempdir().unwrap();
        let (log, _) = Log::open(options(directory.path())).unwrap();
        wait(|done| log.append(vec![record(1, 1 << 63)], done));
        log.close();
        let error = StoredLog::open(directory.path().to_owned()).err().unwrap().to_string();
        assert!(error.contains("is out of range"), "{error}");
    }
}
