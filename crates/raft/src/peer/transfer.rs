//! Snapshot transfers between members: counters for the metrics, progress for status and retention, log lines.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use store::MemberId;
use tokio::time::Instant;

use crate::model::durations::{DurationCounts, DurationHistogram};

/// Upper bound of the first bucket of durations, as in etcd; the last is 51 s.
const DURATION_FIRST: Duration = Duration::from_millis(100);
const DURATION_BOUNDS: usize = 10;

/// Time between two log lines about the progress of one transfer.
const PROGRESS_LOG_PERIOD: Duration = Duration::from_secs(10);

/// The snapshots exchanged with one peer in one direction since this process started.
#[derive(Clone, Debug, PartialEq)]
pub struct TransferStats {
    /// Transfers whose snapshot was installed.
    pub succeeded: u64,
    /// Transfers that ended before their snapshot was installed.
    pub failed: u64,
    /// Transfers in progress.
    pub under_way: u64,
    /// Durations of the successful transfers.
    pub took: DurationCounts,
    /// The newest transfer, in progress or not.
    pub newest: Option<TransferProgress>,
}

/// The progress of one snapshot transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransferProgress {
    /// The last log index that the snapshot covers.
    pub index: u64,
    /// Bytes transferred so far.
    pub bytes: u64,
    /// The size of the sender's database, which approximates the total. `None` for a catch-up from the raft log.
    pub bytes_expected: Option<u64>,
    /// All bytes have arrived and the receiver is switching to them.
    pub is_installing: bool,
}

/// Collects [`TransferStats`].
#[derive(Debug)]
pub(crate) struct Transfers {
    /// For the log: "sending" or "receiving".
    direction: &'static str,
    begun: AtomicU64,
    failed: AtomicU64,
    took: DurationHistogram,
    newest: Mutex<Option<TransferProgress>>,
    /// The newest transfer that ended has failed. Retries of a failing transfer are logged only when they last.
    is_failing: Mutex<bool>,
}

impl Transfers {
    pub(crate) fn new(direction: &'static str) -> Arc<Self> {
        Arc::new(Self {
            direction,
            begun: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            took: DurationHistogram::new(DURATION_FIRST, DURATION_BOUNDS),
            newest: Mutex::new(None),
            is_failing: Mutex::new(false),
        })
    }

    /// Starts to track the transfer of a snapshot up to log index `index`.
    pub(crate) fn begin(
        self: &Arc<Self>,
        peer: MemberId,
        index: u64,
        bytes_expected: Option<u64>,
    ) -> Transfer {
        let progress = TransferProgress { index, bytes: 0, bytes_expected, is_installing: false };
        *self.newest.lock() = Some(progress);
        self.begun.fetch_add(1, Relaxed);
        let is_logged = !*self.is_failing.lock();
        if is_logged {
            tracing::info!(%peer, index, bytes_expected, "started {} a snapshot", self.direction);
        }
        let now = Instant::now();
        Transfer {
            all: self.clone(),
            peer,
            progress,
            began: now,
            logged: now,
            is_logged,
            is_done: false,
        }
    }

    pub(crate) fn stats(&self) -> TransferStats {
        // Read before `begun`, so that a transfer that ends meanwhile is not subtracted without being added.
        let (failed, took) = (self.failed.load(Relaxed), self.took.counts());
        let succeeded = took.count();
        let under_way = self.begun.load(Relaxed).saturating_sub(failed + succeeded);
        TransferStats { succeeded, failed, under_way, took, newest: *self.newest.lock() }
    }
}

/// A transfer in progress. Dropping it before [`Transfer::done`] counts as a failure.
pub(crate) struct Transfer {
    all: Arc<Transfers>,
    peer: MemberId,
    progress: TransferProgress,
    began: Instant,
    logged: Instant,
    /// The log has a line about this transfer, so it also gets one about its failure.
    is_logged: bool,
    is_done: bool,
}

impl Transfer {
    /// Counts one more chunk.
    pub(crate) fn advance(&mut self, chunk_bytes: usize) {
        self.progress.bytes += chunk_bytes as u64;
        *self.all.newest.lock() = Some(self.progress);
        if self.logged.elapsed() >= PROGRESS_LOG_PERIOD {
            (self.logged, self.is_logged) = (Instant::now(), true);
            let TransferProgress { index, bytes, bytes_expected, .. } = self.progress;
            let (peer, direction) = (self.peer, self.all.direction);
            tracing::info!(%peer, index, bytes, bytes_expected, "still {direction} a snapshot");
        }
    }

    pub(crate) fn progress(&self) -> TransferProgress {
        self.progress
    }

    /// Records that the last chunk has been transferred.
    pub(crate) fn installing(&mut self) {
        self.progress.is_installing = true;
        *self.all.newest.lock() = Some(self.progress);
    }

    /// Records that the receiver has installed the snapshot.
    pub(crate) fn done(mut self) {
        self.is_done = true;
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        let (peer, direction, took) = (self.peer, self.all.direction, self.began.elapsed());
        let TransferProgress { index, bytes, .. } = self.progress;
        let took_ms = took.as_millis() as u64;
        *self.all.is_failing.lock() = !self.is_done;
        if self.is_done {
            self.all.took.observe(took);
            tracing::info!(%peer, index, bytes, took_ms, "finished {direction} a snapshot");
            return;
        }
        self.all.failed.fetch_add(1, Relaxed);
        if self.is_logged {
            tracing::warn!(
                %peer, index, bytes, took_ms,
                "stopped {direction} a snapshot before it was installed; the leader retries. If this \
                 repeats, check the network and the receiver's disk space"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_is_in_progress_until_it_is_done_or_dropped() {
        let all = Transfers::new("sending");
        let counts = || (all.stats().succeeded, all.stats().failed, all.stats().under_way);
        let first = all.begin(MemberId(1), 7, None);
        let mut second = all.begin(MemberId(1), 9, Some(100));
        first.done();
        second.advance(30);
        second.advance(40);
        assert_eq!(counts(), (1, 0, 1));
        let progress = TransferProgress {
            index: 9,
            bytes: 70,
            bytes_expected: Some(100),
            is_installing: false,
        };
        assert_eq!(all.stats().newest, Some(progress));
        drop(second);
        assert_eq!(counts(), (1, 1, 0));
    }
}
