//! The state that the callers and the writer thread share, and how the database fails.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};

use super::options::{CommitObserver, FailureObserver};
use super::pending::{Queue, View};
use super::progress::ProgressCounters;
use crate::backend::error::BackendError;
use crate::backend::files;
use crate::log::LowSpaceObserver;
use crate::position::LogPosition;

/// Minimum reserved free space, in bytes. After a shortage, this much again must be free before writes resume, so
/// that the next ones are not rejected again.
pub(crate) const RESERVE_BYTES_MIN: u64 = 4 << 20;
/// A deletion writes a row per key, and the cleaner copies a history file, so this fraction of the database's size is also
/// reserved. The total is capped at `RESERVE_BYTES_MAX`.
const DATABASE_DIVISOR: u64 = 8;
const RESERVE_BYTES_MAX: u64 = 128 << 20;

/// The state of the writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// Writes are succeeding.
    Good,
    /// The disk is full, or has only the space reserved for deletions. Failed writes are retried twice a second,
    /// and `enqueue` blocks once the queue is full. The raft log still holds everything.
    DiskFull,
    /// Stopped permanently, for the given reason.
    Failed(String),
}

/// State shared by the callers and the writer thread.
pub(crate) struct Shared {
    pub view: RwLock<View>,
    pub queue: Queue,
    pub state: Mutex<WriterStatus>,
    pub progress: ProgressCounters,
    pub directory: PathBuf,
    pub on_fatal: Option<FailureObserver>,
    pub commit_observer: Option<CommitObserver>,
    pub on_short: Option<LowSpaceObserver>,
    /// The tables and the history files, as of the writer's last step.
    pub allocated_bytes: AtomicU64,
    /// The part of `allocated_bytes` that holds compacted rows.
    pub reclaimable_bytes: AtomicU64,
    /// Free disk space at the writer's last check.
    pub free_space_bytes: AtomicU64,
    /// Numbers the databases that are being received.
    pub incoming: AtomicU64,
    /// The load has not verified every value, and the next load would not either.
    pub skips_values: AtomicBool,
    /// Simulates a small disk in tests.
    #[cfg(test)]
    pub rejects_commits: AtomicBool,
    #[cfg(test)]
    pub free_bytes: AtomicU64,
}

pub(crate) struct WriterStatus {
    pub durable: Option<LogPosition>,
    pub membership: Option<Bytes>,
    pub health: Health,
}

impl Shared {
    /// The reserved free space. Below it, writes that grow the database are rejected.
    pub fn reserve_bytes(&self) -> u64 {
        let part = self.allocated_bytes.load(Ordering::Relaxed) / DATABASE_DIVISOR;
        (RESERVE_BYTES_MIN + part).min(RESERVE_BYTES_MAX)
    }

    /// Sets the health. Returns false if the database has already failed, which is permanent.
    pub fn set_health(&self, health: Health) -> bool {
        let mut state = self.state.lock();
        let is_open = !matches!(state.health, Health::Failed(_));
        if is_open {
            state.health = health;
        }
        is_open
    }

    pub fn fail(&self, error: &BackendError) {
        if !self.set_health(Health::Failed(error.to_string())) {
            return;
        }
        if self.skips_values.load(Ordering::Relaxed)
            && matches!(error, BackendError::Corrupt { .. })
        {
            files::mark_damaged(&self.directory);
        }
        if let Some(on_fatal) = &self.on_fatal {
            on_fatal(error);
        }
    }
}

/// Lets a reader of one generation stop the member when it finds damage.
pub(crate) struct CorruptionReport {
    pub shared: Weak<Shared>,
    pub generation: u64,
}

impl CorruptionReport {
    /// Reports `error` if it is damage, and returns it. Errors of a generation that a snapshot has replaced are not
    /// reported: its files are being removed and say nothing about the active database.
    pub fn pass(&self, error: BackendError) -> BackendError {
        let is_in_force =
            |shared: &Arc<Shared>| shared.view.read().generation.number == self.generation;
        if let BackendError::Corrupt { .. } = error
            && let Some(shared) = self.shared.upgrade().filter(is_in_force)
        {
            shared.fail(&error);
        }
        error
    }
}
