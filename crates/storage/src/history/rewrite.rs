//! Copies the live rows of neighbouring files into one new file, in steps.

use std::ops::Range;
use std::sync::Arc;

use store::Revision;

use super::directory::Directory;
use super::error::Result;
use super::file::{ReadMode, RowFile};
use super::file_writer::FileWriter;
use super::listed::{self, ListedFile, LiveBlock};
use super::options::HistoryOptions;

pub(super) struct Rewrite {
    /// The places of the sources in the writer's list. They stay valid, because appends change only the list's end.
    pub places: Range<usize>,
    /// The files with the marks that they had at the beginning.
    sources: Vec<ListedFile>,
    /// The live rows before this revision have been copied.
    next: Revision,
    /// Created for the first live row.
    output: Option<FileWriter>,
}

pub(super) enum RewriteProgress {
    Unfinished,
    /// The sealed and synced copy; `None` if no row was live.
    Finished(Option<ListedFile>),
}

impl Rewrite {
    /// No rows may be appended to the files at `places` any more.
    pub fn new(files: &[ListedFile], places: Range<usize>) -> Self {
        let sources = files[places.clone()].to_vec();
        Self { places, sources, next: Revision::default(), output: None }
    }

    /// Copies the rows of one fsync, or completes the copy. `files` is the writer's current list.
    pub fn step(
        &mut self,
        files: &[ListedFile],
        directory: &mut Directory,
        options: &HistoryOptions,
    ) -> Result<RewriteProgress> {
        let blocks = self.read_blocks(options.sync_bytes as u64)?;
        let Some(last) = blocks.last() else {
            return self.finish(files).map(RewriteProgress::Finished);
        };
        let output = match &mut self.output {
            Some(output) => output,
            none => none.insert(FileWriter::new(directory.create()?, options)),
        };
        output.append(blocks.iter().flat_map(LiveBlock::rows), Revision::default())?;
        self.next = last.next_revision();
        Ok(RewriteProgress::Unfinished)
    }

    fn read_blocks(&self, step_bytes: u64) -> Result<Vec<LiveBlock>> {
        let (mut blocks, mut next, mut bytes) = (Vec::new(), self.next, 0);
        while bytes < step_bytes
            && let Some(block) = listed::read_live_block(
                &self.sources,
                next,
                Revision::new(i64::MAX, 0),
                ReadMode::Waiting,
            )?
        {
            next = block.next_revision();
            bytes += block.plain_bytes();
            blocks.push(block);
        }
        Ok(blocks)
    }

    fn finish(&mut self, files: &[ListedFile]) -> Result<Option<ListedFile>> {
        let live_rows: usize = self.sources.iter().map(ListedFile::live_rows).sum();
        let Some(output) = &mut self.output else {
            assert_eq!(live_rows, 0, "files are dropped without a copy only if all rows are dead");
            return Ok(None);
        };
        let mut copy = ListedFile::new(output.file.clone());
        assert_eq!(copy.live_rows(), live_rows, "the copy has every live row");
        copy.entry.footer_bytes = output.seal()?;
        for (now, then) in files[self.places.clone()].iter().zip(&self.sources) {
            assert_eq!(now.entry.number, then.entry.number, "the sources keep their places");
            for revision in now.marked_since(then) {
                copy.mark(revision);
            }
        }
        Ok(Some(copy))
    }

    /// The copy so far.
    pub fn output(&self) -> Option<&Arc<RowFile>> {
        self.output.as_ref().map(|output| &output.file)
    }
}
