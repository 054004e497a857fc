//! The queue of jobs for the log's thread.

use std::collections::VecDeque;
use std::io;

use bytes::Bytes;
use host::thread::Condvar;
use parking_lot::Mutex;

use super::{Done, LogRecord};
use crate::position::LogPosition;

/// One call, in the order of the calls.
pub(super) enum Job {
    Append {
        job: u64,
        records: Vec<LogRecord>,
        done: Done,
    },
    Vote {
        vote: Bytes,
        done: Done,
    },
    TruncateAfter {
        job: u64,
        keep: Option<LogPosition>,
        done: Done,
    },
    Purge {
        job: u64,
        upto: LogPosition,
        done: Done,
    },
    /// A rejected call. Nothing is written, and its callback gets the error in queue order.
    Refused(io::Error, Done),
}

impl Job {
    /// The length of the entries that the job appends.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Append { records, .. } => records.iter().map(|record| record.payload.len()).sum(),
            _ => 0,
        }
    }
}

/// Calls that wait. The raft layer bounds their size, because blocking its task here would cost it its leadership.
#[derive(Default)]
pub(super) struct Queue {
    state: Mutex<State>,
    filled: Condvar,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Job>,
    committed: Option<LogPosition>,
    closing: bool,
    /// The thread has ended.
    closed: bool,
}

/// The work that is written and synced together.
#[derive(Default)]
pub(super) struct JobBatch {
    pub jobs: Vec<Job>,
    pub committed: Option<LogPosition>,
}

impl Queue {
    /// Adds a call for the thread and wakes it; after the end of the thread it fails at once.
    pub fn push(&self, job: Job) {
        let mut state = self.state.lock();
        if state.closed {
            drop(state);
            let error = io::Error::new(io::ErrorKind::BrokenPipe, "the raft log is closed");
            return job.finish(Err(error));
        }
        state.jobs.push_back(job);
        drop(state);
        self.filled.notify_one();
    }

    /// Keeps the newest committed position for the next batch; wakes nobody.
    pub fn set_committed(&self, position: LogPosition) {
        let mut state = self.state.lock();
        state.committed = state.committed.max(Some(position));
    }

    /// Waits for calls; false once the queue is closed and empty.
    pub fn wait(&self) -> bool {
        let mut state = self.state.lock();
        while state.jobs.is_empty() && !state.closing {
            self.filled.wait(&mut state);
        }
        state.closed = state.jobs.is_empty() && state.committed.is_none();
        !state.closed
    }

    /// Takes the next batch.
    pub fn take(&self) -> JobBatch {
        let mut state = self.state.lock();
        let mut taken = JobBatch { jobs: Vec::with_capacity(state.jobs.len()), committed: None };
        taken.committed = state.committed.take();
        let mut bytes = 0;
        while let Some(job) = state.jobs.pop_front() {
            bytes += job.bytes();
            taken.jobs.push(job);
            // A single larger job is not split.
            if bytes > host::memory::Buffer::LogBatch.bytes() {
                break;
            }
        }
        taken
    }

    /// Lets the thread end once everything is written.
    pub fn close(&self) {
        self.state.lock().closing = true;
        self.filled.notify_one();
    }
}

impl Job {
    /// Calls the job's callback with the outcome.
    pub fn finish(self, outcome: io::Result<()>) {
        match self {
            Self::Append { done, .. }
            | Self::Vote { done, .. }
            | Self::TruncateAfter { done, .. }
            | Self::Purge { done, .. } => done(outcome),
            Self::Refused(error, done) => done(outcome.and(Err(error))),
        }
    }
}
