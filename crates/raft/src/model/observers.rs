//! Callbacks that receive disk latencies.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// Receives a duration on the thread that did the I/O. Must be quick and never block.
pub type Observer = Arc<dyn Fn(Duration) + Send + Sync>;

/// The observers of one node; each may be absent.
#[derive(Clone, Default)]
pub struct Observers {
    /// Called for every fsync of the raft log. Client writes wait for this fsync.
    pub log_synced: Option<Observer>,
    /// Called for every database transaction, including its fsync and checkpoint if one was due. Responses to
    /// clients do not wait for these transactions.
    pub database_committed: Option<Observer>,
}

impl fmt::Debug for Observers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observers")
    }
}
