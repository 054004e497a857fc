//! Frees the disk space of dead rows, one short step at a time.

use std::ops::Range;

use super::HistoryFiles;
use crate::history::error::{HistoryFilesError, Result};
use crate::history::listed::ListedFile;
use crate::history::rewrite::{Rewrite, RewriteProgress};
use crate::history::selection::{self, Policy};

/// Rows are copied while more than this fraction of all bytes is dead.
const DEAD_DIVISOR: u64 = 3;
/// The same when disk space is low. A compaction would otherwise free nothing on a full disk with less than a third dead.
const DEAD_DIVISOR_LOW_SPACE: u64 = 16;

/// The disk space that a copy must leave free. Without a commit, its sources could never be removed.
const COMMIT_MARGIN_BYTES: u64 = 1 << 20;
/// Removing a longer file counts as much as a step of a copy, because a disk may discard its blocks meanwhile.
const QUICK_REMOVAL_BYTES_MAX: u64 = 8 << 20;

/// What the caller knows about its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanerMode {
    /// There is enough disk space.
    Normal,
    /// The readers that keep dropped files are ended, and files with fewer dead rows are rewritten too.
    LowSpace,
}

/// When the cleaner needs its next step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CleanerStatus {
    /// At once.
    Working,
    /// At once, as far as the caller wants to spend disk time: this step has copied rows or removed a long file.
    UsingDisk,
    /// After a new catalogue is committed and confirmed as durable.
    AwaitsCommit,
    /// After a while: a reader keeps a dropped file.
    AwaitsReader,
    /// After the next append or mark, or in another mode.
    Done,
}

impl HistoryFiles {
    /// Takes one step: removes one file, or copies about the options' `sync_bytes`.
    /// No step changes what a reader finds, except that it may end the reader if disk space is low.
    ///
    /// # Errors
    /// If a read or write fails or a block is damaged. If the disk is too full for a copy, which is then given up.
    pub fn clean(&mut self, mode: CleanerMode) -> Result<CleanerStatus> {
        self.unless_failed(|history| history.clean_step(mode))
    }

    /// Makes the following steps rewrite every present file that has a dead row.
    pub fn defragment(&mut self) {
        self.defragments_below = self.directory.next_number();
    }

    /// Frees the disk space that needs no commit: an unfinished copy, and the dropped files, whose readers are ended.
    ///
    /// # Errors
    /// If a file cannot be removed.
    pub fn release_space(&mut self) -> Result<()> {
        self.unless_failed(|history| {
            if let Some(rewrite) = history.rewrite.take() {
                history.abandon(&rewrite)?;
            }
            while history.directory.remove_unused()?.is_some() || history.end_slowest_reader() {}
            Ok(())
        })
    }

    fn clean_step(&mut self, mode: CleanerMode) -> Result<CleanerStatus> {
        // Asked first: a file whose reader ends during this step must be either removed or waited for.
        let has_reader = self.directory.files_kept_by_readers().next().is_some();
        if let Some(bytes) = self.directory.remove_unused()? {
            let is_quick = bytes <= QUICK_REMOVAL_BYTES_MAX;
            return Ok(if is_quick { CleanerStatus::Working } else { CleanerStatus::UsingDisk });
        }
        if mode == CleanerMode::LowSpace && self.end_slowest_reader() {
            return Ok(CleanerStatus::Working);
        }
        if let Some(rewrite) = self.rewrite.take() {
            return self.continue_rewrite(rewrite);
        }
        let places = self.choose(mode);
        let copy_bytes = places.clone().map(|places| self.copy_bytes(places));
        // Files without live rows share a commit. A copy waits for it, so that only one file is on disk twice.
        if copy_bytes != Some(0) && self.directory.awaits_commit() {
            return Ok(CleanerStatus::AwaitsCommit);
        }
        let Some((places, copy_bytes)) = places.zip(copy_bytes) else {
            self.defragments_below = 0;
            return Ok(if has_reader { CleanerStatus::AwaitsReader } else { CleanerStatus::Done });
        };
        if copy_bytes > 0 {
            self.check_space(copy_bytes)?;
        }
        self.begin_rewrite(places).map(|()| CleanerStatus::Working)
    }

    fn check_space(&self, copy_bytes: u64) -> Result<()> {
        if copy_bytes + COMMIT_MARGIN_BYTES > self.directory.free_bytes() {
            return Err(HistoryFilesError::DiskFull { path: self.options.directory.clone() });
        }
        Ok(())
    }

    fn end_slowest_reader(&self) -> bool {
        let mut kept = self.directory.files_kept_by_readers();
        kept.any(|number| self.shared.end_oldest_reader_of(number))
    }

    fn is_last_active(&self) -> bool {
        let last = self.active.as_ref().zip(self.files.last());
        last.is_some_and(|(active, last)| active.file.number == last.entry.number)
    }

    /// The places of the files to rewrite next.
    fn choose(&self, mode: CleanerMode) -> Option<Range<usize>> {
        let dead_divisor =
            if mode == CleanerMode::LowSpace { DEAD_DIVISOR_LOW_SPACE } else { DEAD_DIVISOR };
        let (file_bytes, is_last_active) = (self.file_bytes(), self.is_last_active());
        let policy = Policy { dead_divisor, file_bytes, is_last_active };
        let usage: Vec<_> = self.files.iter().map(ListedFile::usage).collect();
        selection::choose(&usage, policy).or_else(|| {
            let is_fragmented = |listed: &ListedFile| {
                listed.entry.number < self.defragments_below && listed.usage().dead_bytes > 0
            };
            let place = self.files.iter().position(is_fragmented)?;
            Some(selection::with_small_neighbours(&usage, place, policy))
        })
    }

    /// About the length of a copy of these files; 0 if they have no live row.
    fn copy_bytes(&self, places: Range<usize>) -> u64 {
        let live = self.files[places].iter().filter(|listed| listed.live_rows() > 0);
        live.map(|listed| listed.usage().live_bytes().max(1) + listed.entry.footer_bytes).sum()
    }

    fn begin_rewrite(&mut self, places: Range<usize>) -> Result<()> {
        if self.is_last_active()
            && places.end == self.files.len()
            && let Some(mut active) = self.active.take()
        {
            // The file gets no footer, because it is about to be dropped and the disk may be full. A catalogue may still list it.
            active.sync()?;
        }
        self.rewrite = Some(Rewrite::new(&self.files, places));
        Ok(())
    }

    fn continue_rewrite(&mut self, mut rewrite: Rewrite) -> Result<CleanerStatus> {
        match rewrite.step(&self.files, &mut self.directory, &self.options) {
            Ok(RewriteProgress::Unfinished) => {
                self.rewrite = Some(rewrite);
                Ok(CleanerStatus::UsingDisk)
            }
            Ok(RewriteProgress::Finished(copy)) => {
                // Other writes may have taken the margin meanwhile.
                if copy.is_some()
                    && let Err(error) = self.check_space(0)
                {
                    return self.abandon(&rewrite).and(Err(error));
                }
                self.replace_sources(rewrite, copy);
                Ok(CleanerStatus::Working)
            }
            Err(error) => self.abandon(&rewrite).and(Err(error)),
        }
    }

    /// The next catalogue has both this change and every mark on which it rests.
    fn replace_sources(&mut self, rewrite: Rewrite, copy: Option<ListedFile>) {
        for source in self.files.splice(rewrite.places, copy) {
            self.directory.drop_file(source.file, self.sequence + 1);
        }
        self.shared.publish(&self.files);
    }

    fn abandon(&self, rewrite: &Rewrite) -> Result<()> {
        rewrite.output().map_or(Ok(()), |copy| self.directory.remove(&copy.path))
    }
}
