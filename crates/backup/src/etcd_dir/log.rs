//! Reads etcd's WAL: the member and cluster IDs, the membership, and the positions of the entries that are not yet in
//! etcd's database.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use prost::Message;

use super::error::ImportError;
use super::messages::{
    CONF_CHANGE, ConfChange, ConfState, ENTRY, Entry, METADATA, Metadata, REMOVE, SNAPSHOT,
    Snapshot, SnapshotFile, SnapshotMark,
};
use super::segment::{RecordLocation, Segment, SegmentError, read_again};
use super::v2;
use crate::records::StoredMember;

const SUFFIX: &str = ".wal";

/// A summary of the WAL. Takes a few words of memory per entry to be replayed.
pub(super) struct EtcdLog {
    pub member: u64,
    pub cluster: u64,
    /// Each member's attributes from the entry that added it; empty if that entry is no longer in the WAL.
    pub members: BTreeMap<u64, StoredMember>,
    /// The retained WAL contains writes to v2 keys.
    pub has_v2_writes: bool,
    segments: Vec<PathBuf>,
    /// Positions of the entries after the applied index, in order.
    pending: Vec<RecordLocation>,
}

/// The WAL segments in `directory`, in order; empty if the directory does not exist.
pub(super) fn segments(directory: &Path) -> Result<Vec<PathBuf>, ImportError> {
    let at = |error| ImportError::io("reading", directory, error);
    let mut found = Vec::new();
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(found),
        entries => entries.map_err(at)?,
    };
    for entry in entries {
        let path = entry.map_err(at)?.path();
        if path.to_string_lossy().ends_with(SUFFIX) {
            found.push(path);
        }
    }
    found.sort_unstable();
    Ok(found)
}

impl EtcdLog {
    /// Reads the whole WAL. `applied` is the index of the last entry in the database, and `snapshots` is the directory
    /// of the `.snap` files.
    ///
    /// # Errors
    /// When there is no WAL, or a record or segment is corrupt or missing.
    pub fn read(
        segments: Vec<PathBuf>,
        applied: Option<u64>,
        snapshots: &Path,
    ) -> Result<Self, ImportError> {
        let mut reading = WalScan { applied, ..WalScan::default() };
        let mut checksum = 0;
        for (number, path) in segments.iter().enumerate() {
            check_sequence(&segments, number)?;
            let at = |error| ImportError::io("reading", path, error);
            let mut segment = Segment::open(path, checksum).map_err(at)?;
            let is_last = number + 1 == segments.len();
            loop {
                match segment.next() {
                    Ok(None) => break,
                    Ok(Some((record, at, bytes))) => {
                        let place = RecordLocation { segment: number, at, bytes };
                        let taken = reading.take(record.kind, record.data, place);
                        taken.map_err(|what| ImportError::log(&segment.path, what))?;
                    }
                    // A torn final write was never acknowledged, so it is safe to drop.
                    Err(SegmentError::Torn) if is_last => break,
                    Err(SegmentError::Torn) => {
                        return Err(ImportError::log(
                            path,
                            "the file ends in the middle of a record",
                        ));
                    }
                    Err(SegmentError::Damaged(what)) => return Err(ImportError::log(path, what)),
                    Err(SegmentError::Io(error)) => return Err(at(error)),
                }
            }
            checksum = segment.checksum();
        }
        reading.finish(segments, snapshots)
    }

    /// The number of WAL entries that are not yet in the database.
    pub fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Total size of the pending entries, in bytes.
    pub fn pending_bytes(&self) -> u64 {
        self.pending.iter().map(|place| u64::from(place.bytes)).sum()
    }

    /// Calls `visit` for each pending entry, in order.
    pub fn each_pending(
        &self,
        mut visit: impl FnMut(Entry) -> Result<(), ImportError>,
    ) -> Result<(), ImportError> {
        let mut open: Option<(usize, File)> = None;
        for place in &self.pending {
            let path = &self.segments[place.segment];
            let at = |error| ImportError::io("reading", path, error);
            let file = match open.take().filter(|(number, _)| *number == place.segment) {
                Some((_, file)) => file,
                None => File::open(path).map_err(at)?,
            };
            let record = read_again(&file, *place).map_err(at)?;
            let entry = Entry::decode(record.data);
            visit(entry.map_err(|error| ImportError::log(path, error.to_string()))?)?;
            open = Some((place.segment, file));
        }
        Ok(())
    }
}

/// What has been read so far.
#[derive(Default)]
struct WalScan {
    applied: Option<u64>,
    metadata: Option<Metadata>,
    /// The newest snapshot record.
    snapshot: SnapshotMark,
    changes: Vec<(u64, ConfChange)>,
    has_v2_writes: bool,
    /// Index of the first of `pending`.
    first: Option<u64>,
    pending: Vec<RecordLocation>,
}

impl WalScan {
    fn take(&mut self, kind: i64, data: bytes::Bytes, place: RecordLocation) -> Result<(), String> {
        let wrong = |error: prost::DecodeError| format!("cannot decode a record: {error}");
        match kind {
            METADATA => self.metadata = Some(Metadata::decode(data).map_err(wrong)?),
            SNAPSHOT => {
                let mark = SnapshotMark::decode(data).map_err(wrong)?;
                if mark.index >= self.snapshot.index {
                    self.snapshot = mark;
                }
            }
            ENTRY => self.take_entry(Entry::decode(data).map_err(wrong)?, place)?,
            _ => {}
        }
        Ok(())
    }

    /// An entry that repeats an earlier index replaces that entry and discards all later ones.
    fn take_entry(&mut self, entry: Entry, place: RecordLocation) -> Result<(), String> {
        self.changes.retain(|(index, _)| *index < entry.index);
        if entry.kind == CONF_CHANGE {
            let change = ConfChange::decode(entry.data)
                .map_err(|error| format!("cannot decode entry {}: {error}", entry.index))?;
            self.changes.push((entry.index, change));
        } else {
            self.has_v2_writes |= v2::is_write(&entry.data);
        }
        if entry.index <= self.applied.unwrap_or(0) {
            self.pending.clear();
            self.first = None;
            return Ok(());
        }
        let first = *self.first.get_or_insert(entry.index);
        let at = entry.index.checked_sub(first).and_then(|at| usize::try_from(at).ok());
        let Some(at) = at.filter(|at| *at <= self.pending.len()) else {
            return Err(format!("entries are missing before {}", entry.index));
        };
        self.pending.truncate(at);
        self.pending.push(place);
        Ok(())
    }

    fn finish(self, segments: Vec<PathBuf>, snapshots: &Path) -> Result<EtcdLog, ImportError> {
        let newest = segments.last().map_or(snapshots, PathBuf::as_path);
        let Some(metadata) = self.metadata else {
            return Err(ImportError::log(
                newest,
                "the WAL has no metadata record with the member and cluster IDs",
            ));
        };
        if let (Some(applied), Some(first)) = (self.applied, self.first)
            && first > applied + 1
        {
            let what = format!(
                "the WAL begins at entry {first}, but the database ends at entry {applied}"
            );
            return Err(ImportError::log(newest, what));
        }
        let mut members: BTreeMap<u64, StoredMember> = BTreeMap::new();
        let known = match self.snapshot.members {
            Some(known) => known,
            None if self.snapshot.index == 0 => ConfState::default(),
            None => members_in(snapshots, &self.snapshot)?,
        };
        for id in known.voters.into_iter().chain(known.learners) {
            members.insert(id, StoredMember::default());
        }
        for (index, change) in self.changes {
            let told = serde_json::from_slice(&change.context).unwrap_or_default();
            if index <= self.snapshot.index {
                members.entry(change.member).and_modify(|member| *member = told);
            } else if change.kind == REMOVE {
                members.remove(&change.member);
            } else {
                members.insert(change.member, told);
            }
        }
        let Metadata { member, cluster } = metadata;
        let (has_v2_writes, pending) = (self.has_v2_writes, self.pending);
        Ok(EtcdLog { member, cluster, members, has_v2_writes, segments, pending })
    }
}

/// Reads the membership from a `.snap` file, because etcd 3.4 does not record it in the WAL's snapshot record.
fn members_in(snapshots: &Path, mark: &SnapshotMark) -> Result<ConfState, ImportError> {
    let path = snapshots.join(format!("{:016x}-{:016x}.snap", mark.term, mark.index));
    let bytes = super::v2::read_snapshot(&path);
    let bytes = bytes.map_err(|error| ImportError::io("reading", &path, error))?;
    let read = || {
        let file = SnapshotFile::decode(&bytes[..]).ok()?;
        Snapshot::decode(file.snapshot).ok()?.metadata?.members
    };
    read().ok_or_else(|| {
        ImportError::log(&path, "cannot read the member list from the raft snapshot")
    })
}

/// Segments are numbered without a gap.
fn check_sequence(segments: &[PathBuf], number: usize) -> Result<(), ImportError> {
    let sequence = |path: &PathBuf| {
        let name = path.file_name()?.to_str()?;
        u64::from_str_radix(name.split('-').next()?, 16).ok()
    };
    let Some(before) = number.checked_sub(1) else { return Ok(()) };
    let (before, this) = (sequence(&segments[before]), sequence(&segments[number]));
    match before.zip(this) {
        Some((before, this)) if this == before + 1 => Ok(()),
        _ => Err(ImportError::log(&segments[number], "the preceding WAL segment is missing")),
    }
}
