//! The writer's thread: one transaction at a time, off the reply path.

mod cleaning;
pub(super) mod database;
mod free_space;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use host::Instant;
use store::{Change, Revision};

use super::error::BackendError;
use super::files;
use super::incoming::IncomingFiles;
use super::schema::catalogue;
use super::state::pending::{Batch, FlushDone, Work, WriterRequest, weight_of};
use super::state::shared::Shared;
use super::transaction::{Transaction, write_history};
use crate::history::Catalogue;
use crate::position::LogPosition;
use cleaning::Cleaning;
use database::Database;
use free_space::FreeSpace;

/// A commit is synced after this many bytes of records, and the write-ahead file is checkpointed when it holds as many
/// bytes of pages. Kept small, because a raft log write waits for all earlier I/O on the same disk.
const CHECKPOINT_BYTES: u64 = 1 << 20;
/// Pause before the next attempt while the disk is full.
const FULL_RETRY: Duration = Duration::from_millis(500);
/// Nice value of the thread: replies come first.
const NICE: i32 = 5;

pub(super) struct Writer {
    shared: Arc<Shared>,
    database: Database,
    /// The number of the database from which this one was converted, until the first write.
    original: Option<u64>,
    /// Bytes of records that were committed since the last fsync of the write-ahead file.
    unsynced_bytes: u64,
    free_space: FreeSpace,
    cleaning: Cleaning,
}

impl Writer {
    /// Takes over an open database, and syncs what it finds.
    pub fn new(
        shared: Arc<Shared>,
        database: Database,
        original: Option<u64>,
    ) -> Result<Self, BackendError> {
        let (free_space, cleaning) = Default::default();
        let mut writer =
            Self { shared, database, original, unsynced_bytes: 0, free_space, cleaning };
        writer.sync()?;
        writer.note_size()?;
        writer.check_free_space();
        Ok(writer)
    }

    /// Works until the backend is closed or fails.
    pub fn run(mut self) {
        host::thread::set_nice(NICE);
        let outcome = self.work();
        if let Err(error) = &outcome {
            self.shared.fail(error);
        }
        let end = outcome.err().unwrap_or(BackendError::Closed);
        self.shared.queue.end(&end);
        self.cleaning.end_defragmentation(&Err(end));
    }

    fn work(&mut self) -> Result<(), BackendError> {
        loop {
            let due_times = [self.cleaning.due_at, self.free_space.recheck_at];
            let work = self.shared.queue.next(due_times.into_iter().flatten().min());
            self.shared.progress.begin();
            match work {
                Work::Commit(batches) => {
                    if !self.commit(&batches)? {
                        return Ok(());
                    }
                }
                Work::Sync(waiting) => self.sync_for(waiting)?,
                Work::WriterRequest(WriterRequest::Shrink(done)) => self.defragment(done),
                Work::WriterRequest(WriterRequest::Flush(done)) => self.sync_for(vec![done])?,
                Work::WriterRequest(WriterRequest::Install(received, done)) => {
                    let outcome = self.install(received);
                    done(outcome.clone());
                    outcome?;
                }
                Work::Idle => {
                    self.clean(0)?;
                    self.recheck_free_space_if_due()?;
                }
                Work::Close => return self.close(),
            }
            self.shared.progress.complete();
        }
    }

    /// Commits, trying again while the disk is full. False when the backend is closed meanwhile:
    /// the log still holds what was not committed.
    fn commit(&mut self, batches: &[Batch]) -> Result<bool, BackendError> {
        let (mut appended, mut has_freed_space) = (Revision::default(), false);
        loop {
            self.shared.progress.step();
            let begin = Instant::now();
            match self.transaction(batches, appended) {
                Ok(()) => return self.after_commit(batches, begin).map(|()| true),
                Err(BackendError::DiskFull { .. }) => self.refuse_growth(),
                Err(error) => return Err(error),
            }
            // The history files may have rows of these batches now, so nothing else can be committed before them.
            appended = self.database.history.last_revision();
            if !has_freed_space {
                self.shorten_log()?;
                self.shared
                    .progress
                    .step_over(self.shared.reclaimable_bytes.load(Ordering::Relaxed));
                self.database.history.release_space()?;
            } else if self.shared.queue.pause(FULL_RETRY) {
                return Ok(false);
            } else {
                // A waiting sync may let the caller purge the raft log and so free disk space.
                let waiting = self.shared.queue.take_syncs();
                self.sync_for(waiting)?;
            }
            has_freed_space = !has_freed_space;
        }
    }

    /// Updates the writer's state after a transaction that started at `begin`.
    fn after_commit(&mut self, batches: &[Batch], begin: Instant) -> Result<(), BackendError> {
        if let Some(last) = last_row(batches) {
            self.shared.view.write().overlay.drop_through(last);
        }
        let size = weight_of(batches);
        self.shared.queue.committed(size);
        self.unsynced_bytes += size.bytes as u64;
        self.sync_and_checkpoint()?;
        self.note_size()?;
        self.check_free_space();
        if let Some(observer) = &self.shared.commit_observer {
            observer(begin.elapsed());
        }
        // Under load there is no idle moment.
        self.clean(size.bytes)
    }

    /// Commits `batches`, whose rows up to `appended` are in the history files, with every change by the cleaner.
    fn transaction(&mut self, batches: &[Batch], appended: Revision) -> Result<(), BackendError> {
        self.remove_original()?;
        let history = &mut self.database.history;
        write_history(history, batches, appended, &self.shared.progress)?;
        self.shared.progress.step();
        let listed = history.sync()?;
        host::step("history synced");
        #[cfg(test)]
        self.shared.check_accepts_commits()?;
        self.database.check_commit_fits()?;
        let written = self.write_tables(batches, &listed);
        self.database.position = written.map_err(|error| self.database.undo(&error))?;
        self.database.history.confirm_committed(&listed);
        self.database.catalogue = listed;
        if let Some(membership) = batches.iter().rev().find_map(|batch| batch.membership.clone()) {
            self.shared.state.lock().membership = Some(membership);
        }
        host::step("database committed");
        Ok(())
    }

    /// Returns the new position.
    fn write_tables(
        &self,
        batches: &[Batch],
        listed: &Catalogue,
    ) -> rusqlite::Result<Option<LogPosition>> {
        let Self { database, shared, .. } = self;
        let mut transaction =
            Transaction::begin(&database.tables, &shared.progress, database.position)?;
        for batch in batches {
            shared.progress.step();
            batch.changes.iter().try_for_each(|change| transaction.apply(change))?;
            transaction.finish(batch)?;
        }
        catalogue::write(&database.tables, &database.catalogue, listed)?;
        transaction.commit(database.truncatable_bytes())
    }

    /// Makes a converted database the one that a start finds.
    fn remove_original(&mut self) -> Result<(), BackendError> {
        let Some(number) = self.original.take() else { return Ok(()) };
        let directory = &self.shared.directory;
        self.shared.progress.step_over(files::state_bytes(directory, number));
        files::remove_state(directory, number)
    }

    fn sync_and_checkpoint(&mut self) -> Result<(), BackendError> {
        let bytes_max =
            host::limit("database checkpoint bytes", CHECKPOINT_BYTES, 131_072..=524_288);
        if self.database.bytes_to_checkpoint() >= bytes_max {
            self.sync()?;
            self.checkpoint()
        } else if self.unsynced_bytes >= bytes_max {
            self.sync()
        } else {
            Ok(())
        }
    }

    /// Makes what is committed durable.
    fn sync(&mut self) -> Result<(), BackendError> {
        self.shared.progress.step();
        self.database.sync()?;
        self.unsynced_bytes = 0;
        self.shared.state.lock().durable = self.database.position;
        Ok(())
    }

    fn sync_for(&mut self, waiting: Vec<FlushDone>) -> Result<(), BackendError> {
        if waiting.is_empty() {
            return Ok(());
        }
        let outcome = self.sync();
        waiting.into_iter().for_each(|done| done(outcome.clone().map(|()| self.database.position)));
        outcome
    }

    fn checkpoint(&mut self) -> Result<(), BackendError> {
        // After a long read, one checkpoint copies all that was written meanwhile.
        self.shared.progress.step_over(self.database.wal_bytes());
        match self.database.checkpoint() {
            Err(BackendError::DiskFull { .. }) => {
                self.refuse_growth();
                Ok(())
            }
            outcome => outcome,
        }
    }

    /// Checkpoints and truncates the write-ahead file. If the database cannot grow, the remaining pages stay there.
    fn shorten_log(&mut self) -> Result<(), BackendError> {
        self.sync()?;
        self.shared.progress.step_over(self.database.wal_bytes());
        match self.database.truncate_wal() {
            Err(BackendError::DiskFull { .. }) => Ok(()),
            outcome => outcome,
        }
    }

    fn note_size(&self) -> Result<(), BackendError> {
        let history = &self.database.history;
        let (history_bytes, live_bytes) = (history.bytes_on_disk(), history.live_bytes());
        let bytes = self.database.tables_bytes()? + history_bytes;
        self.shared.allocated_bytes.store(bytes, Ordering::Relaxed);
        self.shared.reclaimable_bytes.store(history_bytes - live_bytes, Ordering::Relaxed);
        Ok(())
    }

    /// Activates a received database. All earlier batches are committed by now, and the snapshot supersedes them.
    fn install(&mut self, received: IncomingFiles) -> Result<(), BackendError> {
        self.remove_original()?;
        let old_bytes = self.shared.allocated_bytes.load(Ordering::Relaxed);
        let old_number = self.database.number;
        received.activate(old_number + 1)?;
        self.shared.progress.step_over(files::state_bytes(&self.shared.directory, old_number + 1));
        let database = Database::open(&self.shared.directory, old_number + 1)?;
        let (generation, membership) = (database.generation(), database.membership()?);
        let old_generation = {
            let mut view = self.shared.view.write();
            view.overlay.clear();
            std::mem::replace(&mut view.generation, generation)
        };
        self.shared.queue.discard();
        self.database = database;
        drop(old_generation);
        self.note_size()?;
        self.shared.state.lock().membership = membership;
        self.sync()?;
        self.shared.progress.step_over(old_bytes);
        assert!(old_number != self.database.number, "the active database is never removed");
        files::remove_state(&self.shared.directory, old_number)
    }

    fn close(&mut self) -> Result<(), BackendError> {
        if self.original.is_some() {
            // The next start would convert the original again, and the previous release does not remove history files.
            return files::remove_state(&self.shared.directory, self.database.number);
        }
        // SQLite checkpoints only when the last connection closes, and an idle reader may outlive the writer. The
        // database of a stopped member must be complete without its write-ahead file.
        self.sync()?;
        self.checkpoint()
    }
}

fn last_row(batches: &[Batch]) -> Option<Revision> {
    batches.iter().flat_map(|batch| &batch.changes).rev().find_map(Change::last_revision)
}
