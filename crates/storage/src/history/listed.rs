//! A file with the rows and marks that it had at one moment.

use std::io;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use host::files::Fs;
use store::Revision;

use super::catalogue::{Catalogue, CatalogueEntry, DeadRows};
use super::error::{HistoryFilesError, Result};
use super::file::{ReadMode, RowFile};
use super::footer::{FooterEntry, RowSummary};
use super::index::Index;
use super::rows::{HistoryRow, RowBlock, RowHeaders};
use super::selection::FileUsage;

const MALFORMED_FOOTER: &str = "the footer is malformed";

/// An open file with its catalogue entry. A clone keeps the file on disk, and sees no later append or mark.
#[derive(Clone)]
pub(super) struct ListedFile {
    pub file: Arc<RowFile>,
    pub entry: CatalogueEntry,
    /// The dead rows' share of `entry.rows_bytes`.
    dead_bytes: u64,
}

/// A block with at least one live row. It keeps no file open.
pub(crate) struct LiveBlock {
    pub(super) offset: u64,
    block: RowBlock,
    first_row: usize,
    dead: DeadRows,
}

/// Opens and checks all files of the catalogue, and changes nothing. Of a sealed file it reads only the footer.
pub(super) fn open_all(
    fs: &dyn Fs,
    directory: &Path,
    catalogue: &Catalogue,
) -> Result<Vec<ListedFile>> {
    let mut files: Vec<ListedFile> = Vec::new();
    for entry in &catalogue.files {
        let listed = ListedFile::open(fs, directory, entry)?;
        if files.last().is_some_and(|previous| previous.entry.last >= entry.first) {
            return Err(listed.file.corrupt(0, "its revisions do not follow the previous file's"));
        }
        files.push(listed);
    }
    Ok(files)
}

/// Reads the block with the first live row in `from..=to`. Reads nothing if there is no such row.
pub(super) fn read_live_block(
    files: &[ListedFile],
    from: Revision,
    to: Revision,
    mode: ReadMode,
) -> Result<Option<LiveBlock>> {
    let later = &files[files.partition_point(|listed| listed.entry.last < from)..];
    for listed in later.iter().take_while(|listed| listed.entry.first <= to) {
        let CatalogueEntry { last, dead, .. } = &listed.entry;
        let found = listed.file.index.read().first_live(from, to.min(*last), dead);
        if let Some(row) = found {
            return listed.read(row.block, mode).map(Some);
        }
    }
    Ok(None)
}

impl ListedFile {
    /// Lists the rows that were just written to `file`, all of them live.
    pub fn new(file: Arc<RowFile>) -> Self {
        let first = file.index.read().first();
        let entry = CatalogueEntry {
            number: file.number,
            first,
            last: first,
            rows_bytes: 0,
            footer_bytes: 0,
            dead: DeadRows::default(),
        };
        let mut listed = Self { file, entry, dead_bytes: 0 };
        listed.include_appended_rows();
        listed
    }

    fn open(fs: &dyn Fs, directory: &Path, entry: &CatalogueEntry) -> Result<Self> {
        let path = directory.join(entry.file_name());
        let file = match fs.open_buffered(&path) {
            Ok(handle) => RowFile::new(entry.number, path, handle)?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let reason = "the file is missing";
                return Err(HistoryFilesError::Corrupt { path, offset: 0, reason });
            }
            Err(error) => return Err(HistoryFilesError::io("opening", &path, error)),
        };
        if file.disk_bytes() < entry.bytes() {
            return Err(
                file.corrupt(file.disk_bytes(), "the file is shorter than the catalogue says")
            );
        }
        let mut index =
            if entry.is_sealed() { index_footer(&file, entry)? } else { index_rows(&file, entry)? };
        let (mut dead_rows, mut dead_bytes) = (0, 0);
        for row in index.rows_from(0).filter(|row| entry.dead.contains(row.number)) {
            dead_rows += 1;
            dead_bytes += index.stored_bytes_of(row);
        }
        let found = (index.first(), index.end().last, index.end().stored_bytes, dead_rows);
        let expected = (entry.first, entry.last, entry.rows_bytes, entry.dead.count());
        if found != expected || entry.rows_bytes == 0 {
            return Err(file.corrupt(0, "the file does not match the catalogue"));
        }
        index.shrink_to_fit();
        *file.index.write() = index;
        Ok(Self { file: Arc::new(file), entry: entry.clone(), dead_bytes })
    }

    pub fn include_appended_rows(&mut self) {
        let end = self.file.index.read().end();
        (self.entry.last, self.entry.rows_bytes) = (end.last, end.stored_bytes);
    }

    /// Does nothing if the file has no live row of this revision.
    pub fn mark(&mut self, revision: Revision) {
        let index = self.file.index.read();
        if let Some(row) = index.first_live(revision, revision, &self.entry.dead) {
            self.entry.dead.insert(row.number);
            self.dead_bytes += index.stored_bytes_of(row);
        }
    }

    /// The rows that are dead here, and live in an earlier clone.
    pub fn marked_since(&self, earlier: &Self) -> Vec<Revision> {
        let (now, then) = (&self.entry.dead, &earlier.entry.dead);
        if now == then {
            return Vec::new();
        }
        let index = self.file.index.read();
        let marked =
            index.rows_from(0).filter(|row| now.contains(row.number) && !then.contains(row.number));
        marked.map(|row| row.header.revision).collect()
    }

    /// Valid only while nothing has been appended since this clone was made.
    pub fn live_rows(&self) -> usize {
        self.file.index.read().end().rows - self.entry.dead.count()
    }

    pub fn usage(&self) -> FileUsage {
        let bytes = self.entry.rows_bytes;
        FileUsage { bytes, dead_bytes: self.dead_bytes.min(bytes) }
    }

    fn read(&self, block: usize, mode: ReadMode) -> Result<LiveBlock> {
        let place = self.file.index.read().block(block);
        let rows = self.file.read_rows(block, self.entry.rows_bytes, mode)?;
        let dead = self.entry.dead.clone();
        Ok(LiveBlock {
            offset: place.offset,
            block: rows,
            first_row: place.first_row as usize,
            dead,
        })
    }

    /// Visits the live rows of a sealed file, and reads only its footer.
    pub fn visit_footer(
        &self,
        visit: &mut dyn FnMut(RowSummary<'_>) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>> {
        let mut number = 0;
        for block in self.file.blocks(self.entry.rows_bytes..self.entry.bytes()) {
            let block = block?;
            let malformed = || self.file.corrupt(block.offset, MALFORMED_FOOTER);
            let mut payload = &block.payload[..];
            while !payload.is_empty() {
                let mut described = FooterEntry::take(&mut payload).ok_or_else(malformed)?;
                for header in RowHeaders::new(described.headers) {
                    let summary = described.take_summary(header).ok_or_else(malformed)?;
                    if !self.entry.dead.contains(number) && visit(summary).is_break() {
                        return Ok(ControlFlow::Break(()));
                    }
                    number += 1;
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

fn index_footer(file: &RowFile, entry: &CatalogueEntry) -> Result<Index> {
    let mut index = Index::default();
    for block in file.blocks(entry.rows_bytes..entry.bytes()) {
        let block = block?;
        let mut payload = &block.payload[..];
        while !payload.is_empty() {
            FooterEntry::take(&mut payload)
                .and_then(|described| index.push(described.stored_bytes, described.headers))
                .ok_or_else(|| file.corrupt(block.offset, MALFORMED_FOOTER))?;
        }
    }
    Ok(index)
}

fn index_rows(file: &RowFile, entry: &CatalogueEntry) -> Result<Index> {
    let mut index = Index::default();
    for block in file.blocks(0..entry.rows_bytes) {
        let block = block?;
        index
            .push(block.stored_bytes, &file.parse_rows(&block)?.headers)
            .ok_or_else(|| file.corrupt(block.offset, "the rows are out of order"))?;
    }
    Ok(index)
}

impl LiveBlock {
    /// All live rows, also those outside the range that was asked for.
    pub fn rows(&self) -> impl Iterator<Item = HistoryRow<'_>> {
        let numbered = (self.first_row..).zip(self.block.rows());
        numbered.filter(|(number, _)| !self.dead.contains(*number)).map(|(_, row)| row)
    }

    /// The lowest revision that a later block can have.
    pub fn next_revision(&self) -> Revision {
        let last = self.block.extent.last;
        Revision::new(last.main, last.sub + 1)
    }

    /// The length of the headers and records, dead or not.
    pub fn plain_bytes(&self) -> u64 {
        self.block.headers.len() as u64 + self.block.extent.record_bytes
    }
}
