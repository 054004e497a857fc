//! Reads etcd's WAL: the member and cluster IDs, the membership changes, and the positions of the entries that are not yet in
//! etcd's database.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use prost::Message;

use super::error::EtcdDirError;
use super::messages::{
    CONF_CHANGE, ConfChange, ENTRY, Entry, HardState, METADATA, Metadata, SNAPSHOT, STATE,
    SnapshotMark,
};
use super::segment::{RecordLocation, Segment, SegmentError, read_again};
use super::{v2, v2_store};

const SUFFIX: &str = ".wal";

/// A summary of the WAL. Takes a few words of memory per entry to be replayed.
pub(crate) struct EtcdLog {
    pub member: u64,
    pub cluster: u64,
    /// The newest snapshot record. etcd's v2 store and membership start from that snapshot.
    pub snapshot: SnapshotMark,
    /// Proposed membership changes with their indexes, including those that etcd rejected when it applied them.
    pub changes: Vec<(u64, ConfChange)>,
    /// The retained WAL contains writes to v2 keys.
    pub has_v2_writes: bool,
    /// False for a directory that `etcdutl snapshot restore` wrote and no etcd has been started on.
    pub has_run: bool,
    /// The term and index of the last entry.
    pub end: (u64, u64),
    /// The last index that is known to be committed.
    pub commit: u64,
    /// The highest term that etcd has seen. An election without a winner leaves no entry, so it can exceed that of `end`.
    pub term: u64,
    /// Kept open, because the thread that replays them may run as a user who cannot open them.
    segments: Vec<(PathBuf, File)>,
    /// Positions of the entries after the applied index, in order.
    pending: Vec<RecordLocation>,
    v2_entries: Vec<(u64, RecordLocation)>,
}

/// The WAL segments in `directory`, in order; empty if the directory does not exist.
pub(crate) fn segments(directory: &Path) -> Result<Vec<PathBuf>, EtcdDirError> {
    let at = |error| EtcdDirError::io("reading", directory, error);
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
    ) -> Result<Self, EtcdDirError> {
        let mut reading = WalScan { applied, ..WalScan::default() };
        let mut checksum = 0;
        for (number, path) in segments.iter().enumerate() {
            check_sequence(&segments, number)?;
            let at = |error| EtcdDirError::io("reading", path, error);
            let mut segment = Segment::open(path, checksum).map_err(at)?;
            let is_last = number + 1 == segments.len();
            loop {
                match segment.next() {
                    Ok(None) => break,
                    Ok(Some((record, at, bytes))) => {
                        let place = RecordLocation { segment: number, at, bytes };
                        let taken = reading.take(record.kind, record.data, place);
                        taken
                            .map_err(|error| EtcdDirError::log(&segment.path, error.to_string()))?;
                    }
                    // A torn final write was never acknowledged, so it is safe to drop.
                    Err(SegmentError::Torn) if is_last => break,
                    Err(SegmentError::Torn) => {
                        return Err(EtcdDirError::log(
                            path,
                            "the file ends in the middle of a record",
                        ));
                    }
                    Err(SegmentError::Damaged(what)) => return Err(EtcdDirError::log(path, what)),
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
        mut visit: impl FnMut(Entry) -> Result<(), EtcdDirError>,
    ) -> Result<(), EtcdDirError> {
        self.pending.iter().try_for_each(|place| visit(self.entry(*place)?))
    }

    /// The entries after the raft snapshot that may change etcd's v2 store, in order.
    pub fn v2_entries(&self) -> impl Iterator<Item = Result<Entry, EtcdDirError>> {
        let later = self.v2_entries.iter().filter(|(index, _)| *index > self.snapshot.index);
        later.map(|(_, place)| self.entry(*place))
    }

    fn entry(&self, place: RecordLocation) -> Result<Entry, EtcdDirError> {
        let (path, file) = &self.segments[place.segment];
        let record = read_again(file, place).map_err(|it| EtcdDirError::io("reading", path, it))?;
        Entry::decode(record.data).map_err(|error| EtcdDirError::log(path, error.to_string()))
    }
}

/// Why a WAL record with a valid checksum is unusable.
#[derive(Debug, thiserror::Error)]
enum RecordError {
    #[error("cannot decode a record: {0}")]
    Malformed(prost::DecodeError),
    #[error("cannot decode entry {index}: {error}")]
    ConfChange { index: u64, error: prost::DecodeError },
    #[error("entries are missing before {0}")]
    GapBefore(u64),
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
    has_run: bool,
    end: (u64, u64),
    commit: u64,
    term: u64,
    v2_entries: Vec<(u64, RecordLocation)>,
    /// Index of the first of `pending`.
    first: Option<u64>,
    pending: Vec<RecordLocation>,
}

impl WalScan {
    fn take(
        &mut self,
        kind: i64,
        data: bytes::Bytes,
        place: RecordLocation,
    ) -> Result<(), RecordError> {
        match kind {
            METADATA => {
                self.metadata = Some(Metadata::decode(data).map_err(RecordError::Malformed)?)
            }
            SNAPSHOT => {
                let mark = SnapshotMark::decode(data).map_err(RecordError::Malformed)?;
                if mark.index >= self.snapshot.index {
                    self.snapshot = mark;
                }
            }
            STATE => {
                let state = HardState::decode(data).map_err(RecordError::Malformed)?;
                (self.term, self.commit) = (state.term, state.commit);
            }
            ENTRY => {
                self.take_entry(Entry::decode(data).map_err(RecordError::Malformed)?, place)?
            }
            _ => {}
        }
        Ok(())
    }

    /// An entry that repeats an earlier index replaces that entry and discards all later ones.
    fn take_entry(&mut self, entry: Entry, place: RecordLocation) -> Result<(), RecordError> {
        self.changes.retain(|(index, _)| *index < entry.index);
        self.v2_entries
            .truncate(self.v2_entries.partition_point(|(index, _)| *index < entry.index));
        if entry.kind == CONF_CHANGE || v2_store::request_of(&entry.data).is_some() {
            self.v2_entries.push((entry.index, place));
        }
        self.end = (entry.term, entry.index);
        if entry.kind == CONF_CHANGE {
            let change = ConfChange::decode(entry.data)
                .map_err(|error| RecordError::ConfChange { index: entry.index, error })?;
            self.changes.push((entry.index, change));
        } else {
            self.has_run = true;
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
            return Err(RecordError::GapBefore(entry.index));
        };
        self.pending.truncate(at);
        self.pending.push(place);
        Ok(())
    }

    fn finish(self, segments: Vec<PathBuf>, snapshots: &Path) -> Result<EtcdLog, EtcdDirError> {
        let newest = segments.last().map_or(snapshots, PathBuf::as_path);
        let Some(metadata) = self.metadata else {
            return Err(EtcdDirError::log(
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
            return Err(EtcdDirError::log(newest, what));
        }
        // A follower logs a snapshot from the leader before it replaces its database. Entries of an earlier term cannot
        // stand in for the snapshot: the cluster may have discarded them.
        let SnapshotMark { term, index, .. } = self.snapshot;
        let (last_term, last_index) = self.end;
        if self.applied.unwrap_or(0) < index && (last_index < index || last_term < term) {
            let what = format!(
                "etcd did not finish installing the snapshot {index:016x}.snap.db (if that file is gone, use another \
                 member's data)"
            );
            return Err(EtcdDirError::log(newest, what));
        }
        let open = |path: PathBuf| match File::open(&path) {
            Ok(file) => Ok((path, file)),
            Err(error) => Err(EtcdDirError::io("opening", &path, error)),
        };
        Ok(EtcdLog {
            member: metadata.member,
            cluster: metadata.cluster,
            snapshot: self.snapshot,
            changes: self.changes,
            has_v2_writes: self.has_v2_writes,
            has_run: self.has_run,
            end: self.end,
            commit: self.commit,
            term: self.term.max(last_term).max(term),
            segments: segments.into_iter().map(open).collect::<Result<_, _>>()?,
            pending: self.pending,
            v2_entries: self.v2_entries,
        })
    }
}

/// Segments are numbered without a gap.
fn check_sequence(segments: &[PathBuf], number: usize) -> Result<(), EtcdDirError> {
    let sequence = |path: &PathBuf| {
        let name = path.file_name()?.to_str()?;
        u64::from_str_radix(name.split('-').next()?, 16).ok()
    };
    let Some(before) = number.checked_sub(1) else { return Ok(()) };
    let (before, this) = (sequence(&segments[before]), sequence(&segments[number]));
    match before.zip(this) {
        Some((before, this)) if this == before + 1 => Ok(()),
        _ => Err(EtcdDirError::log(&segments[number], "the preceding WAL segment is missing")),
    }
}
