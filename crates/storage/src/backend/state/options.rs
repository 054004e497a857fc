//! How the database is opened, and the callbacks that it calls.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::pending::Batching;
use crate::backend::error::BackendError;
use crate::log::LowSpaceObserver;

/// Receives the duration of each transaction, on the writer's thread. Must be quick.
pub type CommitObserver = Arc<dyn Fn(Duration) + Send + Sync>;

/// Receives the error that has stopped the database permanently.
pub type FailureObserver = Arc<dyn Fn(&BackendError) + Send + Sync>;

/// How the database is opened.
#[derive(Clone)]
pub struct BackendOptions {
    /// The directory of the database files; made when missing.
    pub path: PathBuf,
    /// Called once when the database fails permanently or a reader finds damage. The process must then exit.
    pub on_fatal: Option<FailureObserver>,
    /// Called for every transaction, including its fsync and checkpoint if one was due.
    pub commit_observer: Option<CommitObserver>,
    /// When enqueued batches are committed.
    pub batching: Batching,
    /// Called when disk space is low, so that the caller can free space outside the database.
    pub on_short: Option<LowSpaceObserver>,
}

impl BackendOptions {
    /// A database in the directory `path`.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            on_fatal: None,
            commit_observer: None,
            batching: Batching::default(),
            on_short: None,
        }
    }
}
