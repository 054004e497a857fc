//! Runs the cleaner of the history files between commits, and defragments on request.

use std::time::Duration;

use host::Instant;
use store::Revision;

use super::{FULL_RETRY, Writer};
use crate::backend::error::BackendError;
use crate::backend::state::pending::FlushDone;
use crate::history::{CleanerMode, CleanerStatus};
use crate::position::LogPosition;

/// A commit gives the cleaner one copying step, and another for each of these bytes. A step copies about twice as much, and
/// frees at least half of what it copies, so the cleaner keeps up with any load.
const BYTES_PER_COPY: usize = 512 << 10;

/// The most steps of any kind before the writer looks at its queue again.
const STEPS_MAX: usize = 64;

/// Time between two looks at a dropped file that a reader keeps.
const READER_RECHECK: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Cleaning {
    /// When the cleaner needs a step even if nothing is committed.
    pub due_at: Option<Instant>,
    /// The requests for a defragmentation.
    waiting: Vec<FlushDone>,
}

impl Cleaning {
    /// Completes all pending requests with `outcome`.
    pub fn end_defragmentation(&mut self, outcome: &Result<Option<LogPosition>, BackendError>) {
        for done in self.waiting.drain(..) {
            done(outcome.clone());
        }
    }
}

impl Writer {
    pub(super) fn defragment(&mut self, done: FlushDone) {
        self.database.history.defragment();
        self.cleaning.waiting.push(done);
        self.cleaning.due_at = Some(Instant::now());
    }

    /// Takes as many steps as make up for `committed_bytes` of new records, and schedules the next one.
    pub(super) fn clean(&mut self, committed_bytes: usize) -> Result<(), BackendError> {
        let outcome = self.take_steps(1 + committed_bytes / BYTES_PER_COPY);
        self.note_size()?;
        let pause = match outcome {
            Ok(CleanerStatus::Done) => None,
            Ok(CleanerStatus::AwaitsReader) => Some(READER_RECHECK),
            Ok(_) => {
                self.cleaning.due_at = Some(Instant::now());
                return Ok(());
            }
            Err(error @ BackendError::DiskFull { .. }) => {
                self.cleaning.end_defragmentation(&Err(error));
                Some(FULL_RETRY)
            }
            Err(error) => return Err(error),
        };
        self.cleaning.due_at = pause.map(|pause| Instant::now() + pause);
        if !self.cleaning.waiting.is_empty() {
            self.shorten_log()?;
            self.cleaning.end_defragmentation(&Ok(self.database.position));
        }
        Ok(())
    }

    /// Returns the status of the last step.
    fn take_steps(&mut self, mut copies_left: usize) -> Result<CleanerStatus, BackendError> {
        let mode =
            if self.free_space.is_short() { CleanerMode::LowSpace } else { CleanerMode::Normal };
        for _ in 0..STEPS_MAX {
            self.shared.progress.step();
            match self.database.history.clean(mode)? {
                CleanerStatus::Working => {}
                CleanerStatus::UsingDisk if copies_left > 1 => copies_left -= 1,
                CleanerStatus::AwaitsCommit => {
                    self.transaction(&[], Revision::default())?;
                    self.sync()?;
                    self.sync_and_checkpoint()?;
                }
                status => return Ok(status),
            }
        }
        Ok(CleanerStatus::Working)
    }
}
