//! Counters that show whether the database's writer advances. Reading them never waits for the disk.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The writer's progress at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriterProgress {
    /// Rises many times within a long transaction, so a value that stands still while the writer is busy means that
    /// one system call has not returned.
    pub steps: u64,
    /// The bytes that the current step may have to copy or free, if that is all it does; otherwise 0.
    pub step_bytes: u64,
    /// The commits, syncs and other requests that the writer has completed.
    pub completed: u64,
    /// The writer is at work, as opposed to waiting for its queue.
    pub is_busy: bool,
}

/// Written by the writer's thread only.
#[derive(Debug, Default)]
pub(crate) struct ProgressCounters {
    steps: AtomicU64,
    step_bytes: AtomicU64,
    completed: AtomicU64,
    is_busy: AtomicBool,
}

impl ProgressCounters {
    pub(crate) fn begin(&self) {
        self.step();
        self.is_busy.store(true, Ordering::Release);
    }

    pub(crate) fn step(&self) {
        self.step_over(0);
    }

    /// Begins a step whose time grows with `bytes`.
    pub(crate) fn step_over(&self, bytes: u64) {
        self.step_bytes.store(bytes, Ordering::Relaxed);
        self.steps.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn complete(&self) {
        self.completed.fetch_add(1, Ordering::Relaxed);
        self.is_busy.store(false, Ordering::Release);
    }

    pub(crate) fn read(&self) -> WriterProgress {
        let is_busy = self.is_busy.load(Ordering::Acquire);
        WriterProgress {
            steps: self.steps.load(Ordering::Relaxed),
            step_bytes: self.step_bytes.load(Ordering::Relaxed),
            completed: self.completed.load(Ordering::Relaxed),
            is_busy,
        }
    }
}
