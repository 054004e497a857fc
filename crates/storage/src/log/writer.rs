//! Writes the queued jobs with one write and one fsync, then calls their callbacks in order.
//!
//! Only the log's thread does this: a disk can hang at any time, and a caller's thread also answers health checks.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use host::Instant;
use host::files::{BLOCK_BYTES, File, Fs, is_full};

use super::blocks::Blocks;
use super::compressed::{self, Run};
use super::format::{Draft, Kind, SEAL_BYTES, Summary, encode, record_bytes, segment_name};
use super::queue::{Job, JobBatch};
use super::recovery::{End, Recovered};
use super::spares::{Pace, Spare, write_zeros};
use super::view::{MARK_DISTANCE_BYTES, Mark, Segment};
use super::{FIRST_SEGMENT_BYTES, LogOptions, LogRecord, Shared, SyncObserver};
use crate::position::LogPosition;

/// The buffer's capacity after a batch below this size, bytes.
const BUFFER_BYTES_KEPT: usize = 1 << 20;

/// A write of this many bytes is padded to the end of its last block. Shorter ones would fill segments with padding.
const PADDED_BYTES_MIN: usize = BLOCK_BYTES;

/// A shorter write is not compressed, because it takes a whole block anyway.
const COMPRESSED_BYTES_MIN: usize = BLOCK_BYTES;

/// The next segment is made longer when the log would fill more than this number of segments.
const SEGMENTS_BEFORE_GROWTH: u64 = 8;

/// The segment being written.
struct Active {
    file: Arc<dyn File>,
    path: PathBuf,
    sequence: u64,
    capacity: u64,
    /// End of what is synced, bytes: the next write begins here.
    written: u64,
    index_max: Option<u64>,
    /// Where the last mark stands; 0 when the next entry needs one.
    last_mark: u64,
    /// What the segment's header says.
    allows_compression: bool,
}

/// A change of the marks, made visible when the batch is synced.
enum MarkChange {
    Add(Mark),
    DropAfter(Option<LogPosition>),
}

pub(super) struct Writer {
    fs: Arc<dyn Fs>,
    shared: Arc<Shared>,
    directory: PathBuf,
    segment_bytes: u64,
    sync_observer: Option<SyncObserver>,
    active: Active,
    /// What the next segment header repeats.
    summary: Summary,
    /// Checksum of the last record.
    checksum: u32,
    /// Records that are not written yet; they go to `active.written`.
    buffer: Vec<u8>,
    /// The end of what is written, as blocks.
    blocks: Blocks,
    mark_changes: Vec<MarkChange>,
    /// Set permanently by the first write or sync that fails for another reason than a full disk.
    poison: Option<(io::ErrorKind, String)>,
}

impl Writer {
    pub fn new(
        fs: Arc<dyn Fs>,
        shared: Arc<Shared>,
        options: &LogOptions,
        recovered: &Recovered,
    ) -> Self {
        let active = match shared.view.read().segments.last_key_value() {
            Some((&sequence, segment)) => Active {
                file: segment.file.clone(),
                path: segment.path.clone(),
                sequence,
                capacity: segment.capacity,
                written: segment.end,
                index_max: segment.index_max,
                last_mark: 0,
                allows_compression: recovered.allows_compression,
            },
            // A placeholder for the segment before the first one; `start` replaces it.
            None => Active {
                file: Arc::new(NoFile),
                path: PathBuf::new(),
                sequence: 0,
                capacity: 0,
                written: 0,
                index_max: None,
                last_mark: 0,
                allows_compression: false,
            },
        };
        Self {
            fs,
            shared,
            directory: options.directory.clone(),
            segment_bytes: options.segment_bytes,
            sync_observer: options.sync_observer.clone(),
            active,
            summary: recovered.summary.clone(),
            checksum: recovered.checksum,
            buffer: Vec::new(),
            blocks: Blocks::new(),
            mark_changes: Vec::new(),
            poison: None,
        }
    }

    /// Makes the log ready to write.
    pub fn start(&mut self, end: End) -> io::Result<()> {
        match end {
            End::Open => self.blocks.load(&*self.active.file, self.active.written)?,
            End::Empty => self.put_header()?,
            End::Sealed => self.make_segment()?,
        }
        let mut nonce = [0; 16];
        getrandom::fill(&mut nonce).map_err(io::Error::other)?;
        let (term, index) = nonce.split_at(8);
        let draft = Draft {
            kind: Kind::Opened,
            tag: 0,
            position: LogPosition::new(
                u64::from_le_bytes(term.try_into().expect("eight bytes")),
                u64::from_le_bytes(index.try_into().expect("eight bytes")),
            ),
            payload: &[],
        };
        // If the record does not fit, the checksum chain continues in a new segment, which has the same effect.
        if self.fits(record_bytes(0)) {
            self.put(&draft)?;
        }
        match self.write_and_sync() {
            Err(error) if is_full(&error) && self.shared.spares.release() => {
                self.write_and_sync()?
            }
            outcome => outcome?,
        }
        self.publish(None);
        self.want_spare();
        if let Some(purged) = self.summary.purged {
            self.recycle(purged.index);
        }
        Ok(())
    }

    /// Works until the log is closed.
    pub fn run(mut self) {
        while self.shared.queue.wait() {
            let taken = self.shared.queue.take();
            let outcome = if self.poison.is_none() { self.write_batch(&taken) } else { Ok(()) };
            self.finish(taken, outcome);
        }
    }

    fn finish(&mut self, taken: JobBatch, outcome: io::Result<()>) {
        if let Err(error) = outcome {
            self.poison = Some((error.kind(), error.to_string()));
        }
        let is_synced = self.buffer.is_empty();
        assert!(is_synced || self.poison.is_some(), "a call succeeds only after its sync");
        let mut purged = None;
        for job in taken.jobs {
            if let Job::Purge { upto, .. } = &job {
                purged = purged.max(Some(upto.index));
            }
            job.finish(self.outcome());
        }
        if let Some(upto) = purged
            && self.poison.is_none()
        {
            self.recycle(upto);
        }
    }

    fn outcome(&self) -> io::Result<()> {
        match &self.poison {
            None => Ok(()),
            Some((kind, text)) => {
                Err(io::Error::new(*kind, format!("raft log has stopped: {text}")))
            }
        }
    }

    fn write_batch(&mut self, taken: &JobBatch) -> io::Result<()> {
        let last_job = self.put_batch(taken)?;
        host::step("log batch buffered");
        self.retry_while_full(Self::write_and_sync)?;
        host::step("log synced");
        self.publish(last_job);
        Ok(())
    }

    /// Repeats `attempt` until the disk has space or the log is closed. On a copy-on-write file system, even
    /// overwriting a preallocated segment needs space.
    fn retry_while_full(
        &mut self,
        attempt: impl Fn(&mut Self) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut outcome = attempt(self);
        if outcome.as_ref().is_err_and(is_full) {
            while outcome.as_ref().is_err_and(is_full) && self.shared.spares.stall() {
                outcome = attempt(self);
            }
            self.shared.spares.end_stall();
        }
        outcome
    }

    /// Adds a batch to the buffer, and returns the number of its last job.
    fn put_batch(&mut self, taken: &JobBatch) -> io::Result<Option<u64>> {
        if let Some(position) = taken.committed {
            self.put(&Draft { kind: Kind::Committed, tag: 0, position, payload: &[] })?;
            self.summary.committed = Some(position);
        }
        let is_long = taken.jobs.iter().map(Job::bytes).sum::<usize>() > compressed_bytes_min();
        // The entries of successive appends are compressed together.
        let (mut entries, mut last_job) = (Vec::new(), None);
        for job in &taken.jobs {
            if let Job::Append { job, records, .. } = job {
                entries.extend(records);
                last_job = Some(*job);
            } else {
                self.put_entries(&std::mem::take(&mut entries), is_long)?;
                last_job = self.put_job(job)?.or(last_job);
            }
        }
        self.put_entries(&entries, is_long)?;
        self.pad();
        Ok(last_job)
    }

    /// Fills the last block, which is written whole anyway: the next write need not repeat it.
    fn pad(&mut self) {
        let gap = (self.end().next_multiple_of(BLOCK_BYTES as u64) - self.end()) as usize;
        if self.buffer.len() >= PADDED_BYTES_MIN && gap >= record_bytes(0) && self.fits(gap) {
            let (position, payload) =
                (LogPosition::default(), &[0; BLOCK_BYTES][record_bytes(0)..gap]);
            self.put_here(&Draft { kind: Kind::Opened, tag: 0, position, payload });
        }
    }

    fn put_job(&mut self, job: &Job) -> io::Result<Option<u64>> {
        match job {
            Job::Append { .. } => unreachable!("`put_batch` collects the entries"),
            Job::Vote { vote, .. } => {
                let position = LogPosition::default();
                self.put(&Draft { kind: Kind::Vote, tag: 0, position, payload: vote })?;
                self.summary.vote = Some(vote.clone());
                Ok(None)
            }
            Job::TruncateAfter { job, keep, .. } => {
                let position = keep.unwrap_or_default();
                let tag = u8::from(keep.is_none());
                self.put(&Draft { kind: Kind::TruncateAfter, tag, position, payload: &[] })?;
                self.summary.truncate_after(*keep);
                self.mark_changes.push(MarkChange::DropAfter(*keep));
                self.active.last_mark = 0;
                Ok(Some(*job))
            }
            Job::Purge { job, upto, .. } => {
                self.put(&Draft { kind: Kind::Purged, tag: 0, position: *upto, payload: &[] })?;
                self.summary.purge(*upto);
                Ok(Some(*job))
            }
            Job::Refused(..) => Ok(None),
        }
    }

    fn put_entries(&mut self, mut entries: &[&LogRecord], is_long_write: bool) -> io::Result<()> {
        // A record may begin a new segment, which then allows compression too.
        let compresses = is_long_write && self.active.allows_compression;
        while compresses
            && let Some(Run { entries, compressed }) = compressed::take_run(&mut entries)
        {
            let Some(payload) = &compressed else {
                entries.iter().try_for_each(|entry| self.put_entry(entry))?;
                continue;
            };
            let (position, last) = (entries[0].position, entries[entries.len() - 1].position);
            self.put_marked(&Draft { kind: Kind::Compressed, tag: 0, position, payload }, last)?;
        }
        entries.iter().try_for_each(|entry| self.put_entry(entry))
    }

    fn put_entry(&mut self, entry: &LogRecord) -> io::Result<()> {
        let (tag, position, payload) = (entry.kind, entry.position, &entry.payload[..]);
        self.put_marked(&Draft { kind: Kind::Entry, tag, position, payload }, position)
    }

    /// Adds a record with the entries from its position up to `last`, and a mark if one is due.
    fn put_marked(&mut self, draft: &Draft<'_>, last: LogPosition) -> io::Result<()> {
        let (index, offset) = (draft.position.index, self.put(draft)?);
        self.summary.last = Some(last);
        self.active.index_max = self.active.index_max.max(Some(last.index));
        let last_mark = self.active.last_mark;
        let distance: u64 = host::limit("log mark distance", MARK_DISTANCE_BYTES, 64..=4096);
        if last_mark == 0 || offset >= last_mark + distance {
            self.active.last_mark = offset;
            let mark = Mark { index, sequence: self.active.sequence, offset };
            self.mark_changes.push(MarkChange::Add(mark));
        }
        Ok(())
    }

    /// Adds a record to the buffer, in a new segment if it does not fit; returns its offset.
    fn put(&mut self, draft: &Draft<'_>) -> io::Result<u64> {
        let size = record_bytes(draft.payload.len());
        if !self.fits(size) {
            self.roll(size)?;
        }
        Ok(self.put_here(draft))
    }

    fn fits(&self, record_bytes: usize) -> bool {
        self.end() + (record_bytes + SEAL_BYTES) as u64 <= self.active.capacity
    }

    fn end(&self) -> u64 {
        self.active.written + self.buffer.len() as u64
    }

    fn put_here(&mut self, draft: &Draft<'_>) -> u64 {
        let offset = self.end();
        let batch = u32::try_from(self.active.written).expect("segments are at most 1 GiB");
        self.checksum = encode(&mut self.buffer, self.active.sequence, self.checksum, batch, draft);
        offset
    }

    fn put_header(&mut self) -> io::Result<()> {
        let payload = self.summary.encode(self.active.sequence);
        self.active.allows_compression = true;
        let position = LogPosition::default();
        if !self.fits(record_bytes(payload.len())) {
            return Err(io::Error::other("the segment is too short for its header"));
        }
        self.put_here(&Draft { kind: Kind::Header, tag: 0, position, payload: &payload });
        Ok(())
    }

    /// Seals the active segment and continues in a spare that fits the record. Nothing is sealed until there is a
    /// spare, so a process that exits on a full disk can resume in the same segment.
    fn roll(&mut self, record: usize) -> io::Result<()> {
        let header = record_bytes(self.summary.encode(0).len());
        let needed = (header + record + SEAL_BYTES) as u64;
        let spare = self.shared.spares.take(needed)?;
        let position = self.summary.last.unwrap_or_default();
        self.put_here(&Draft { kind: Kind::Seal, tag: 0, position, payload: &[] });
        self.retry_while_full(Self::write_and_sync)?;
        self.publish(None);
        self.activate(spare)?;
        self.put_header()?;
        self.want_spare();
        Ok(())
    }

    /// Gives the spare its name as the next segment. The header is synced with what follows it:
    /// until then recovery takes the segment for empty.
    fn activate(&mut self, spare: Spare) -> io::Result<()> {
        assert!(self.buffer.is_empty(), "a segment is synced before the next one begins");
        let sequence = self.active.sequence + 1;
        let first_index = self.summary.last.map_or(0, |last| last.index + 1);
        let path = self.directory.join(segment_name(sequence, first_index));
        self.retry_while_full(|writer| writer.fs.rename(&spare.path, &path))?;
        self.fs.sync_dir(&self.directory)?;
        self.shared.syncs.fetch_add(1, Ordering::Relaxed);
        self.active = Active {
            file: spare.file,
            path,
            sequence,
            capacity: spare.capacity,
            written: 0,
            index_max: None,
            last_mark: 0,
            allows_compression: false,
        };
        self.blocks.clear();
        Ok(())
    }

    /// Makes the first segment of a log, or the one after a seal, before the threads run.
    fn make_segment(&mut self) -> io::Result<()> {
        let header = record_bytes(self.summary.encode(0).len());
        let capacity = FIRST_SEGMENT_BYTES
            .min(self.segment_bytes)
            .max((header + record_bytes(0) + SEAL_BYTES) as u64);
        let path = self.directory.join("first.filling");
        let file = write_zeros(self.fs.as_ref(), &path, capacity, &|| Pace::Hurried)?;
        self.activate(Spare { file, path, capacity })?;
        self.put_header()
    }

    /// Requests the next spare. Segment size grows with the log, so a short log cycles through a few small files
    /// and a long one does not need many.
    fn want_spare(&self) {
        let bytes: u64 = self.shared.view.read().segments.values().map(|it| it.capacity).sum();
        let capacity = (bytes / SEGMENTS_BEFORE_GROWTH).next_power_of_two();
        self.shared.spares.want(capacity.max(FIRST_SEGMENT_BYTES).min(self.segment_bytes));
    }

    /// Can be repeated after a failure. A failed fsync may have dropped the dirty pages, so only repeating the fsync
    /// would prove nothing; but every byte that is not durable is still in the buffer, and is written again.
    fn write_and_sync(&mut self) -> io::Result<()> {
        assert!(self.poison.is_none(), "nothing is written after a failed write or sync");
        let begin = Instant::now();
        if !self.write_blocks()? {
            self.active.file.write_at(&self.buffer, self.active.written)?;
            self.active.file.sync()?;
        }
        self.shared.syncs.fetch_add(1, Ordering::Relaxed);
        let took = begin.elapsed();
        if let Some(observer) = &self.sync_observer {
            observer(took);
        }
        self.shared.spares.refresh_free_space(begin);
        self.blocks.advance(&self.buffer);
        self.active.written += self.buffer.len() as u64;
        // After a long batch, the next one is likely to be long too, and would have to fault the memory in again.
        let was_short = self.buffer.len() < BUFFER_BYTES_KEPT;
        self.buffer.clear();
        if was_short {
            self.buffer.shrink_to(BUFFER_BYTES_KEPT);
        }
        Ok(())
    }

    /// Writes a short buffer with one durable direct write. Returns `false` if that is not possible.
    fn write_blocks(&mut self) -> io::Result<bool> {
        let begin = Blocks::begin_of(self.active.written);
        match self.blocks.with(&self.buffer) {
            Some(blocks) if begin + blocks.len() as u64 <= self.active.capacity => {
                self.active.file.write_durably(blocks, begin)
            }
            _ => Ok(false),
        }
    }

    /// Makes the synced entries readable from disk, and lets them be evicted from memory.
    fn publish(&mut self, last_job: Option<u64>) {
        assert!(self.buffer.is_empty(), "only synced entries may be evicted from memory");
        let mut view = self.shared.view.write();
        let segment = Segment {
            file: self.active.file.clone(),
            path: self.active.path.clone(),
            capacity: self.active.capacity,
            end: self.active.written,
            index_max: self.active.index_max,
        };
        view.segments.insert(self.active.sequence, segment);
        for change in self.mark_changes.drain(..) {
            match change {
                MarkChange::Add(mark) => view.marks.push_back(mark),
                MarkChange::DropAfter(keep) => view.drop_marks_after(keep),
            }
        }
        if let Some(job) = last_job {
            view.synced(job);
        }
    }

    fn recycle(&self, upto: u64) {
        let purged = self.shared.view.write().take_purged(upto);
        let spares = purged.into_iter().map(|segment| Spare {
            file: segment.file,
            path: segment.path,
            capacity: segment.capacity,
        });
        self.shared.spares.retire(spares);
    }
}

fn compressed_bytes_min() -> usize {
    host::limit("log compression bytes", COMPRESSED_BYTES_MIN, 1..=1024)
}

/// A placeholder until the first segment exists. It is never written to.
struct NoFile;

impl File for NoFile {
    fn read_at(&self, _: &mut [u8], _: u64) -> io::Result<usize> {
        Ok(0)
    }

    fn write_at(&self, _: &[u8], _: u64) -> io::Result<()> {
        Err(io::Error::other("no segment is open"))
    }

    fn write_durably(&self, _: &[u8], _: u64) -> io::Result<bool> {
        Ok(false)
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(0)
    }
}
