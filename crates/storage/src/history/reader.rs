//! Reads the history from any thread, while rows are appended, marked and cleaned.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use host::files::{self, Fs};
use parking_lot::Mutex;
use store::{Record, Revision};

use super::catalogue::Catalogue;
use super::error::{HistoryFilesError, Result};
use super::file::ReadMode;
use super::footer::RowSummary;
use super::listed::{self, ListedFile, LiveBlock};
use super::rows::HistoryRow;

/// The newest state of the history, with every row that was appended, synced or not. Cloning shares it.
#[derive(Clone)]
pub struct SharedHistory(Arc<Mutex<FileLists>>);

/// The history as it was at one moment. It keeps the files of that moment on disk, so drop it soon.
pub struct HistoryReader(ReaderFiles);

enum ReaderFiles {
    /// The list is in [`FileLists::readers`], so that the cleaner can take it away.
    Lent {
        shared: SharedHistory,
        id: u64,
    },
    Owned(Arc<[ListedFile]>),
}

/// The lock is held only to clone or replace a list.
struct FileLists {
    newest: Arc<[ListedFile]>,
    /// By sequence number: the list of the last committed catalogue, and that of the one that is being committed.
    catalogued: BTreeMap<u64, Arc<[ListedFile]>>,
    /// The list of each reader that the cleaner may end, the oldest reader first.
    readers: BTreeMap<u64, Arc<[ListedFile]>>,
    next_id: u64,
}

impl SharedHistory {
    /// Opens the history in a directory that no process writes, and changes nothing.
    ///
    /// # Errors
    /// If a file of the catalogue cannot be read, or is missing, short or damaged.
    pub fn open_read_only(directory: &Path, catalogue: &Catalogue) -> Result<Self> {
        Self::open_read_only_in(files::current().as_ref(), directory, catalogue)
    }

    pub(crate) fn open_read_only_in(
        fs: &dyn Fs,
        directory: &Path,
        catalogue: &Catalogue,
    ) -> Result<Self> {
        Ok(Self::new(&listed::open_all(fs, directory, catalogue)?, catalogue.sequence))
    }

    pub(super) fn new(files: &[ListedFile], sequence: u64) -> Self {
        let newest: Arc<[ListedFile]> = files.into();
        let catalogued = BTreeMap::from([(sequence, newest.clone())]);
        let lists = FileLists { newest, catalogued, readers: BTreeMap::new(), next_id: 0 };
        Self(Arc::new(Mutex::new(lists)))
    }

    /// The record of one row; `None` if there is no such row, or it is marked. Blocks.
    ///
    /// # Errors
    /// If its block cannot be read or is damaged.
    pub fn load(&self, revision: Revision) -> Result<Option<Record>> {
        let files = self.0.lock().newest.clone();
        load(&files, revision, ReadMode::Waiting)
    }

    /// As [`Self::load`], but also `None` if the row's block is not in the page cache or cannot be read. Does not block.
    pub fn load_cached(&self, revision: Revision) -> Option<Record> {
        let files = self.0.lock().newest.clone();
        load(&files, revision, ReadMode::CachedOnly).ok()?
    }

    /// The block with the first unmarked row from `first` to the end of the main revision `to`. Blocks.
    pub(crate) fn first_block(&self, first: Revision, to: i64) -> Result<Option<LiveBlock>> {
        let files = self.0.lock().newest.clone();
        listed::read_live_block(&files, first, Revision::new(to, i64::MAX), ReadMode::Waiting)
    }

    /// A reader that sees no later append or mark. The cleaner cannot end it, so use it only briefly. Does no I/O.
    pub fn reader(&self) -> HistoryReader {
        HistoryReader(ReaderFiles::Owned(self.0.lock().newest.clone()))
    }

    /// A reader of exactly the rows of one catalogue, which the cleaner ends if disk space is low. `None` if a later catalogue
    /// has been committed. Does no I/O.
    pub fn reader_of(&self, sequence: u64) -> Option<HistoryReader> {
        let mut lists = self.0.lock();
        let (id, files) = (lists.next_id, lists.catalogued.get(&sequence)?.clone());
        lists.next_id += 1;
        lists.readers.insert(id, files);
        Some(HistoryReader(ReaderFiles::Lent { shared: self.clone(), id }))
    }

    /// Keeps the list of a new catalogue, in place of one whose commit has failed.
    pub(super) fn stage(&self, sequence: u64, files: &[ListedFile]) {
        let files: Arc<[ListedFile]> = files.into();
        let mut lists = self.0.lock();
        if lists.catalogued.len() > 1 {
            lists.catalogued.pop_last();
        }
        lists.catalogued.insert(sequence, files);
    }

    pub(super) fn forget_before(&self, sequence: u64) {
        let catalogued = &mut self.0.lock().catalogued;
        while catalogued.len() > 1 && catalogued.keys().nth(1) <= Some(&sequence) {
            catalogued.pop_first();
        }
    }

    pub(super) fn publish(&self, files: &[ListedFile]) {
        let files: Arc<[ListedFile]> = files.into();
        self.0.lock().newest = files;
    }

    /// Ends the oldest reader that keeps the file `number`. Returns whether there was one.
    pub(super) fn end_oldest_reader_of(&self, number: u64) -> bool {
        let keeps = |files: &[ListedFile]| files.iter().any(|listed| listed.entry.number == number);
        let mut lists = self.0.lock();
        let oldest = lists.readers.iter().find(|(_, files)| keeps(files)).map(|(id, _)| *id);
        oldest.and_then(|id| lists.readers.remove(&id)).is_some()
    }
}

impl HistoryReader {
    /// Makes this a reader that the cleaner cannot end.
    ///
    /// # Errors
    /// If the cleaner has already ended it.
    pub fn into_lasting(self) -> Result<Self> {
        Ok(Self(ReaderFiles::Owned(self.files()?)))
    }

    /// The revision of the last row, marked or not.
    ///
    /// # Errors
    /// If the cleaner has ended this reader.
    pub fn last_revision(&self) -> Result<Option<Revision>> {
        Ok(self.files()?.last().map(|listed| listed.entry.last))
    }

    /// The record of one row; `None` if there was no such row, or it was marked. Blocks.
    ///
    /// # Errors
    /// If its block cannot be read or is damaged, or the cleaner has ended this reader.
    pub fn load(&self, revision: Revision) -> Result<Option<Record>> {
        load(&self.files()?, revision, ReadMode::Waiting)
    }

    /// Visits the unmarked rows from `first` to the end of the main revision `to`, in order, until told to stop. Blocks.
    /// `visit` may read the history, and may wait: it does not keep the cleaner from ending this reader.
    ///
    /// # Errors
    /// As [`Self::load`].
    pub fn scan(
        &self,
        first: Revision,
        to: i64,
        visit: &mut dyn FnMut(HistoryRow<'_>) -> ControlFlow<()>,
    ) -> Result<()> {
        self.scan_range(first, Revision::new(to, i64::MAX), visit).map(drop)
    }

    fn scan_range(
        &self,
        first: Revision,
        last: Revision,
        visit: &mut dyn FnMut(HistoryRow<'_>) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>> {
        let mut next = first;
        loop {
            let block = listed::read_live_block(&self.files()?, next, last, ReadMode::Waiting)?;
            let Some(block) = block else { return Ok(ControlFlow::Continue(())) };
            let mut rows = block.rows().filter(|(revision, ..)| (first..=last).contains(revision));
            if rows.try_for_each(&mut *visit).is_break() {
                return Ok(ControlFlow::Break(()));
            }
            next = block.next_revision();
        }
    }

    /// Visits all unmarked rows in order, until told to stop. Of a sealed file it reads only the footer, which has no values.
    ///
    /// # Errors
    /// As [`Self::load`].
    pub fn summaries(
        &self,
        visit: &mut dyn FnMut(RowSummary<'_>) -> ControlFlow<()>,
    ) -> Result<()> {
        let count = self.files()?.len();
        for place in 0..count {
            let listed = self.files()?[place].clone();
            let flow = if listed.entry.is_sealed() {
                listed.visit_footer(visit)?
            } else {
                self.scan_range(listed.entry.first, listed.entry.last, &mut |row| {
                    let (revision, kind, record) = row;
                    visit(RowSummary { revision, kind, record, skipped_bytes: 0 })
                })?
            };
            if flow.is_break() {
                break;
            }
        }
        Ok(())
    }

    fn files(&self) -> Result<Arc<[ListedFile]>> {
        match &self.0 {
            ReaderFiles::Owned(files) => Ok(files.clone()),
            ReaderFiles::Lent { shared, id } => {
                shared.0.lock().readers.get(id).cloned().ok_or(HistoryFilesError::ReaderEnded)
            }
        }
    }
}

impl Drop for HistoryReader {
    fn drop(&mut self) {
        if let ReaderFiles::Lent { shared, id } = &self.0 {
            let files = shared.0.lock().readers.remove(id);
            // After the writer is gone this can close files, which must not happen under the lock.
            drop(files);
        }
    }
}

fn load(files: &[ListedFile], revision: Revision, mode: ReadMode) -> Result<Option<Record>> {
    let Some(block) = listed::read_live_block(files, revision, revision, mode)? else {
        return Ok(None);
    };
    let row = block.rows().find(|(found, ..)| *found == revision);
    let (.., record) = row.expect("the block's headers are those of the index");
    Record::from_encoded(record).map(Some).map_err(|_| {
        let listed = &files[files.partition_point(|listed| listed.entry.last < revision)];
        listed.file.corrupt(block.offset, "a record is not an encoded KeyValue")
    })
}
