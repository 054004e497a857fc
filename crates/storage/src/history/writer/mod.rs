//! The one handle that changes the history.

mod cleaner;

use std::sync::Arc;

pub use cleaner::{CleanerMode, CleanerStatus};
use host::files::{self, Fs};
use store::Revision;

use super::catalogue::Catalogue;
use super::directory::Directory;
use super::encoded::EncodedRows;
use super::error::{HistoryFilesError, Result};
use super::file_writer::FileWriter;
use super::listed::{self, ListedFile};
use super::options::HistoryOptions;
use super::reader::SharedHistory;
use super::rewrite::Rewrite;
use super::rows::HistoryRow;

/// The writer of the history. It has no thread of its own, and its calls block.
///
/// For each transaction, the caller [appends](Self::append) and [marks](Self::mark) rows, [syncs](Self::sync), and commits the
/// catalogue with its position. It confirms the [commit](Self::confirm_committed) and later its [fsync](Self::confirm_durable), and
/// [cleans](Self::clean) between transactions.
pub struct HistoryFiles {
    options: HistoryOptions,
    /// In revision order. Each has rows.
    files: Vec<ListedFile>,
    /// The file that takes new rows. Once it has some, it is the last of `files`.
    active: Option<FileWriter>,
    /// The newest revision, even if the cleaner has dropped its row.
    last: Revision,
    /// The sequence number of the newest catalogue.
    sequence: u64,
    shared: SharedHistory,
    directory: Directory,
    rewrite: Option<Rewrite>,
    /// Files with a lower number are rewritten if they have any dead row.
    defragments_below: u64,
    /// The message of the first I/O error. The page cache's state is then unknown, so a successful retry would prove nothing.
    failure: Option<String>,
}

impl HistoryFiles {
    /// Opens the history that `catalogue` describes, and removes all other files of rows from the directory. The catalogue must
    /// be the last one committed, and that commit must be synced.
    ///
    /// # Errors
    /// If the directory cannot be used. If a listed file is missing, short or damaged; nothing is changed then.
    pub fn open(options: HistoryOptions, catalogue: &Catalogue) -> Result<Self> {
        Self::open_in(files::current(), options, catalogue)
    }

    pub(crate) fn open_in(
        fs: Arc<dyn Fs>,
        options: HistoryOptions,
        catalogue: &Catalogue,
    ) -> Result<Self> {
        assert!(
            (1..=options.file_bytes_max).contains(&options.file_bytes_min),
            "files have a size"
        );
        assert!(options.sync_bytes > 0, "an fsync covers some bytes");
        let files = listed::open_all(fs.as_ref(), &options.directory, catalogue)?;
        let active = match files.last() {
            Some(last) if !last.entry.is_sealed() => {
                Some(FileWriter::resume(&last.file, &options)?)
            }
            _ => None,
        };
        Ok(Self {
            last: files.last().map(|last| last.entry.last).unwrap_or_default(),
            sequence: catalogue.sequence,
            shared: SharedHistory::new(&files, catalogue.sequence),
            directory: Directory::open(fs, &options.directory, catalogue)?,
            defragments_below: 0,
            rewrite: None,
            failure: None,
            options,
            files,
            active,
        })
    }

    /// The handle for reads. It stays usable after the writer is dropped.
    pub fn shared(&self) -> &SharedHistory {
        &self.shared
    }

    /// The revision of the newest row that was appended; 0.0 if none is known.
    pub fn last_revision(&self) -> Revision {
        self.last
    }

    /// Appends all rows or none. They are readable when this returns. They go into one file, so append a few MiB at a time.
    ///
    /// # Errors
    /// If a row is malformed or does not follow the previous one, or a write fails.
    pub fn append<'a>(&mut self, rows: impl IntoIterator<Item = HistoryRow<'a>>) -> Result<()> {
        let mut rows = rows.into_iter().peekable();
        self.unless_failed(|history| match rows.peek() {
            Some(_) => history.append_with(|active, last| active.append(rows, last)),
            None => Ok(()),
        })
    }

    /// As [`Self::append`], for rows that another thread has encoded.
    pub(crate) fn append_encoded(&mut self, rows: EncodedRows) -> Result<()> {
        self.unless_failed(|history| match rows.first {
            Some(_) => history.append_with(|active, last| active.append_encoded(rows, last)),
            None => Ok(()),
        })
    }

    /// `append` adds at least one row after the given revision.
    fn append_with(
        &mut self,
        append: impl FnOnce(&mut FileWriter, Revision) -> Result<()>,
    ) -> Result<()> {
        self.seal_if_full(self.file_bytes())?;
        let active = match &mut self.active {
            Some(active) => active,
            none => none.insert(FileWriter::new(self.directory.create()?, &self.options)),
        };
        append(active, self.last)?;
        self.last = active.file.index.read().end().last;
        match self.files.last_mut() {
            Some(last) if last.entry.number == active.file.number => last.include_appended_rows(),
            _ => self.files.push(ListedFile::new(active.file.clone())),
        }
        self.shared.publish(&self.files);
        Ok(())
    }

    fn seal_if_full(&mut self, file_bytes: u64) -> Result<()> {
        if let Some(active) = &mut self.active
            && active.is_full(file_bytes)
        {
            let last = self.files.last_mut().expect("a full file has rows");
            assert_eq!(last.entry.number, active.file.number, "the active file is the last one");
            last.entry.footer_bytes = active.seal()?;
            self.active = None;
        }
        Ok(())
    }

    /// Marks compacted rows as dead, which hides them from new readers. Ignores a revision without a live row. Does no I/O.
    ///
    /// Every catalogue has all earlier marks, so mark a key's tombstone no earlier than its other rows. A call may change the
    /// entry of every file, so mark many rows at once.
    pub fn mark(&mut self, revisions: &[Revision]) {
        for revision in revisions {
            let place = self.files.partition_point(|listed| listed.entry.last < *revision);
            if let Some(listed) = self.files.get_mut(place) {
                listed.mark(*revision);
            }
        }
        self.shared.publish(&self.files);
    }

    /// Syncs all rows and file names, and returns the catalogue of every append and mark so far. A catalogue that could not be
    /// committed may be replaced by a later one.
    ///
    /// # Errors
    /// If an fsync fails, even for lack of disk space.
    pub fn sync(&mut self) -> Result<Catalogue> {
        self.unless_failed(|history| {
            if let Some(active) = &mut history.active {
                active.sync()?;
            }
            history.directory.sync_names()
        })?;
        self.sequence += 1;
        self.shared.stage(self.sequence, &self.files);
        let files = self.files.iter().map(|listed| listed.entry.clone()).collect();
        Ok(Catalogue { sequence: self.sequence, files })
    }

    /// Notes that no new reader will ask for an earlier catalogue than this one. Does no I/O.
    pub fn confirm_committed(&mut self, catalogue: &Catalogue) {
        assert!(catalogue.sequence <= self.sequence, "the catalogue is one of this writer's");
        self.shared.forget_before(catalogue.sequence);
    }

    /// Notes that no start can find an earlier catalogue than this one, so the files that it has dropped may be removed.
    /// Does no I/O.
    pub fn confirm_durable(&mut self, catalogue: &Catalogue) {
        self.confirm_committed(catalogue);
        self.directory.set_durable(catalogue.sequence);
    }

    /// The length of all files, including those that are dropped but not removed.
    pub fn bytes_on_disk(&self) -> u64 {
        let copy = self.rewrite.as_ref().and_then(Rewrite::output);
        let copy_bytes = copy.map_or(0, |copy| copy.disk_bytes());
        self.listed_bytes() + copy_bytes + self.directory.dropped_bytes()
    }

    /// The part of [`Self::bytes_on_disk`] that would remain after a defragmentation.
    pub fn live_bytes(&self) -> u64 {
        let live = |listed: &ListedFile| listed.usage().live_bytes() + listed.entry.footer_bytes;
        self.files.iter().map(live).sum()
    }

    fn listed_bytes(&self) -> u64 {
        self.files.iter().map(|listed| listed.entry.bytes()).sum()
    }

    fn file_bytes(&self) -> u64 {
        self.options.file_bytes(self.listed_bytes())
    }

    fn unless_failed<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if let Some(failure) = &self.failure {
            return Err(HistoryFilesError::Poisoned(failure.clone()));
        }
        let outcome = work(self);
        if let Err(error @ HistoryFilesError::Io { .. }) = &outcome {
            self.failure = Some(error.to_string());
        }
        outcome
    }
}
