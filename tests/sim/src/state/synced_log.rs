//! Follows what a raft log holds durably.
//!
//! The records are parsed here, from docs/design/formats/log.md, so that a fault in the members' own reader hides nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read;
use std::path::PathBuf;

use bytes::{Buf, Bytes};
use storage::LogPosition;

use crate::machine::disk::{Disk, SyncedFile};
use crate::trace;

const HEADER_BYTES: usize = 40;
const PAYLOAD_BYTES_MAX: usize = 16 << 20;
const ALIGNMENT: usize = 8;

/// The kinds of records that change the state.
const SEGMENT_HEADER: u8 = 1;
pub const ENTRY: u8 = 2;
const VOTE: u8 = 3;
const TRUNCATE_AFTER: u8 = 4;
const PURGED: u8 = 5;
const SEAL: u8 = 7;
pub const COMPRESSED: u8 = 9;

/// The flags of a segment header.
const HAS_PURGED: u32 = 2;
const HAS_LAST: u32 = 4;
const HAS_VOTE: u32 = 8;

/// A vote, without its flag for an elected leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Vote {
    pub term: u64,
    pub member: u64,
}

impl Vote {
    /// Consumes a vote as the log and the peer protocol encode it.
    pub fn take(bytes: &mut impl Buf) -> Self {
        let vote = Self { term: bytes.get_u64_le(), member: bytes.get_u64_le() };
        bytes.advance(1);
        vote
    }
}

pub fn take_position(bytes: &mut impl Buf) -> LogPosition {
    LogPosition { term: bytes.get_u64_le(), index: bytes.get_u64_le() }
}

/// What a segment header repeats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    pub vote: Option<Vote>,
    pub purged: Option<LogPosition>,
    pub last: Option<LogPosition>,
}

/// Tells apart the entries that one index has had. After a fork, two of them may have the same term.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct EntryDigest {
    pub term: u64,
    checksum: u32,
}

pub struct SyncedLog {
    directory: PathBuf,
    /// The cursor's segment, once it has been found.
    segment: Option<SyncedFile>,
    /// The disk's count of fsyncs at the last refresh.
    syncs: Option<u64>,
    /// The place of the next record; `None` before the first segment has been found.
    cursor: Option<Cursor>,
    pub summary: Summary,
    /// The term of the entries, by the first index that has it.
    terms: BTreeMap<u64, u64>,
    /// The votes, and the highest index of each term, that have been durable at any time. A promise is checked at the
    /// end of its tick, and a new leader may have replaced the promised vote or entry by then.
    past_votes: BTreeSet<Vote>,
    past_entries: BTreeMap<u64, u64>,
    /// By index: the entries that [`Self::take_digests`] has not returned.
    digests: BTreeMap<u64, EntryDigest>,
}

#[derive(Clone, Copy)]
struct Cursor {
    sequence: u64,
    offset: u64,
    /// The checksum of the previous record; `None` at the start of the oldest segment.
    previous: Option<u32>,
}

struct Record {
    kind: u8,
    tag: u8,
    position: LogPosition,
    checksum: u32,
    payload: Vec<u8>,
}

impl SyncedLog {
    pub fn new(directory: PathBuf) -> Self {
        let (segment, summary, terms, past_votes, past_entries) = Default::default();
        Self {
            directory,
            segment,
            syncs: None,
            cursor: None,
            summary,
            terms,
            past_votes,
            past_entries,
            digests: BTreeMap::new(),
        }
    }

    /// Reads the records that have become durable since the last call.
    ///
    /// # Errors
    /// If they contradict the earlier ones.
    pub fn refresh(&mut self, disk: &Disk) -> Result<(), String> {
        if self.syncs.replace(disk.syncs()) == Some(disk.syncs()) {
            return Ok(());
        }
        if let Some(cursor) = self.cursor
            && let Some(file) = self.segment.take()
            && self.read_segment(file, cursor)?.is_none()
        {
            return Ok(());
        }
        let segments = self.segments();
        let Some(oldest) = segments.keys().next().copied() else { return Ok(()) };
        let start = Cursor { sequence: oldest, offset: 0, previous: None };
        let mut cursor = self.cursor.filter(|cursor| cursor.sequence >= oldest).unwrap_or(start);
        while let Some(file) =
            segments.get(&cursor.sequence).and_then(|path| disk.open_synced(path))
        {
            let Some(next) = self.read_segment(file, cursor)? else { break };
            cursor = next;
        }
        Ok(())
    }

    /// Applies the records from `cursor` on. Returns the start of the next segment if this segment is sealed.
    fn read_segment(
        &mut self,
        mut file: SyncedFile,
        mut cursor: Cursor,
    ) -> Result<Option<Cursor>, String> {
        let mut reader = file.read_from(cursor.offset);
        while let Some(record) = read_record(&mut reader, cursor) {
            let is_first = cursor.previous.is_none();
            cursor = cursor.after(&record);
            self.cursor = Some(cursor);
            self.apply(&record, is_first)?;
            if record.kind == SEAL {
                return Ok(Some(cursor));
            }
        }
        drop(reader);
        self.segment = Some(file);
        Ok(None)
    }

    /// The entries up to `index` that no earlier call has returned.
    pub fn take_digests(&mut self, index: u64) -> BTreeMap<u64, EntryDigest> {
        let later = self.digests.split_off(&(index + 1));
        std::mem::replace(&mut self.digests, later)
    }

    /// Whether the vote is durable, or one of a later term that supersedes it.
    pub fn has_vote(&self, vote: Vote) -> bool {
        self.past_votes.contains(&vote) || self.has_term(vote.term + 1)
    }

    pub fn has_term(&self, term: u64) -> bool {
        self.summary.vote.is_some_and(|vote| vote.term >= term)
    }

    /// Whether the entry has been durable, or is purged.
    pub fn has_held(&self, entry: LogPosition) -> bool {
        self.is_purged(entry.index) || self.past_entries.get(&entry.term) >= Some(&entry.index)
    }

    pub fn is_purged(&self, index: u64) -> bool {
        self.summary.purged.is_some_and(|purged| purged.index >= index)
    }

    /// `None` unless the entry is in the log now.
    pub fn term_at(&self, index: u64) -> Option<u64> {
        if self.is_purged(index) || index > self.summary.last?.index {
            return None;
        }
        self.terms.range(..=index).next_back().map(|(_, term)| *term)
    }

    /// The newest segments without a gap in their numbers. An interrupted purge may have left older ones.
    fn segments(&self) -> BTreeMap<u64, PathBuf> {
        let mut segments = BTreeMap::<u64, PathBuf>::new();
        for entry in fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if let Some((sequence, _)) =
                name.strip_suffix(".wal").and_then(|stem| stem.split_once('-'))
            {
                segments.insert(sequence.parse().expect("a segment's number"), entry.path());
            }
        }
        let follows_gap = |sequence: &u64| !segments.contains_key(&sequence.wrapping_sub(1));
        let first = segments.keys().copied().rfind(follows_gap).unwrap_or_default();
        segments.split_off(&first)
    }

    fn apply(&mut self, record: &Record, is_first: bool) -> Result<(), String> {
        let (summary, position) = (&mut self.summary, record.position);
        match record.kind {
            SEGMENT_HEADER => {
                let repeated = parse_summary(&record.payload);
                if !is_first && repeated != *summary {
                    return Err(format!("a segment begins with {repeated:?} after {summary:?}"));
                }
                *summary = repeated;
            }
            ENTRY => return self.add_entry(position, &record.payload),
            COMPRESSED => {
                trace::count("compressed log record");
                for (index, payload) in (position.index..).zip(decompress(&record.payload)?) {
                    self.add_entry(LogPosition::new(position.term, index), &payload)?;
                }
                return Ok(());
            }
            VOTE => summary.vote = Some(Vote::take(&mut &record.payload[..])),
            TRUNCATE_AFTER => {
                let kept = (record.tag == 0).then_some(position);
                summary.last = summary.last.min(kept.max(summary.purged));
                self.terms.retain(|first, _| Some(*first) <= kept.map(|kept| kept.index));
                self.digests.split_off(&kept.map_or(0, |kept| kept.index + 1));
            }
            PURGED => {
                summary.purged = summary.purged.max(Some(position));
                if summary.last.is_none_or(|last| last.index < position.index) {
                    summary.last = Some(position);
                }
            }
            _ => {}
        }
        self.past_votes.extend(summary.vote);
        Ok(())
    }

    fn add_entry(&mut self, position: LogPosition, payload: &[u8]) -> Result<(), String> {
        if let Some(last) = self.summary.last.filter(|last| last.index + 1 != position.index) {
            return Err(format!("entry {position} follows entry {last}"));
        }
        self.summary.last = Some(position);
        if self.terms.values().next_back() != Some(&position.term) {
            self.terms.insert(position.index, position.term);
        }
        let highest = self.past_entries.entry(position.term).or_default();
        *highest = position.index.max(*highest);
        let (term, checksum) = (position.term, crc32c::crc32c(payload));
        self.digests.insert(position.index, EntryDigest { term, checksum });
        Ok(())
    }
}

/// The payloads of the entries in a compressed record.
pub fn decompress(payload: &[u8]) -> Result<Vec<Bytes>, String> {
    let (frame, count) = payload.split_last_chunk().ok_or("a compressed record is too short")?;
    let mut plain = Bytes::from(zstd::decode_all(frame).map_err(|error| error.to_string())?);
    let mut entries = Vec::new();
    while plain.has_remaining() {
        let (_tag, length) = (plain.get_u8(), plain.get_u32_le());
        entries.push(plain.split_to(length as usize));
    }
    if entries.len() != u32::from_le_bytes(*count) as usize {
        return Err(format!("a compressed record with {} entries counts {count:?}", entries.len()));
    }
    Ok(entries)
}

impl Cursor {
    fn after(self, record: &Record) -> Self {
        let previous = Some(record.checksum);
        if record.kind == SEAL {
            return Self { sequence: self.sequence + 1, offset: 0, previous };
        }
        let length = (HEADER_BYTES + record.payload.len()).next_multiple_of(ALIGNMENT);
        Self { offset: self.offset + length as u64, previous, ..self }
    }
}

/// Consumes the record at `cursor` and its padding. `None` at the end of the durable records.
fn read_record(reader: &mut impl Read, cursor: Cursor) -> Option<Record> {
    let mut header = [0_u8; HEADER_BYTES];
    reader.read_exact(&mut header).ok()?;
    let mut fields = &header[..];
    let [length, checksum, previous, _batch] = [(); 4].map(|()| fields.get_u32_le());
    let (position, kind, tag) = (take_position(&mut fields), fields.get_u8(), fields.get_u8());
    let is_chained = cursor.previous.is_none_or(|expected| expected == previous);
    if !is_chained || length as usize > PAYLOAD_BYTES_MAX {
        return None;
    }
    let mut payload = vec![0_u8; (length as usize).next_multiple_of(ALIGNMENT)];
    reader.read_exact(&mut payload).ok()?;
    payload.truncate(length as usize);
    let covered: [&[u8]; 4] =
        [&cursor.sequence.to_le_bytes(), &header[..4], &header[8..], &payload];
    let is_intact = covered.into_iter().fold(0, crc32c::crc32c_append) == checksum;
    is_intact.then_some(Record { kind, tag, position, checksum, payload })
}

fn parse_summary(payload: &[u8]) -> Summary {
    let flags = (&payload[12..]).get_u32_le();
    let has = |flag: u32| flags & flag != 0;
    Summary {
        vote: has(HAS_VOTE).then(|| Vote::take(&mut &payload[72..])),
        purged: has(HAS_PURGED).then(|| take_position(&mut &payload[40..])),
        last: has(HAS_LAST).then(|| take_position(&mut &payload[56..])),
    }
}
