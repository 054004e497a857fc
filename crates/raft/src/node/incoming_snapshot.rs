//! Receives a snapshot from the leader and hands it to raft.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use host::task::blocking;
use openraft::raft::AppendEntriesRequest;
use storage::{BackendError, SnapshotWriter};
use store::MemberId;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::consensus::Shared;
use crate::model::types::{SnapshotMeta, Vote};
use crate::peer::message as wire;
use crate::peer::snapshot_space::RETRY_AFTER;
use crate::peer::transfer::{Transfer, TransferProgress};
use crate::state_machine::{Snapshot, SnapshotData};

/// The longest wait for the next chunk. A sender that loses power does not close its connection.
const SILENCE_MAX: Duration = Duration::from_secs(120);

/// A snapshot being received. It holds a second database and a second store.
pub(super) struct IncomingSnapshot {
    shared: Arc<Shared>,
    vote: Vote,
    meta: SnapshotMeta,
    writer: SnapshotWriter,
    transfer: Transfer,
    /// Changes when a later transfer begins.
    later: watch::Receiver<u64>,
}

impl IncomingSnapshot {
    /// Handles the first frame of a transfer from the member `from`.
    pub fn begin(shared: Arc<Shared>, from: u64, mut payload: Bytes) -> io::Result<Self> {
        let (vote, meta, bytes_expected) =
            wire::take_snapshot_begin(&mut payload).map_err(io::Error::other)?;
        let last = meta.last_log_id;
        let as_append = AppendEntriesRequest {
            vote,
            prev_log_id: last,
            leader_commit: last,
            entries: Vec::new(),
        };
        if shared.local.overwrites_applied(from, &as_append) {
            return Err(io::Error::other("the snapshot contradicts an applied entry"));
        }
        let directory = shared.local.machine.backend.directory();
        let free_bytes = blocking(|| host::files::free_bytes(directory));
        if !shared.snapshot_space.admits(bytes_expected, free_bytes, Instant::now()) {
            shared.report_snapshot_shortage();
            return Err(io::Error::other("not enough disk space for the snapshot"));
        }
        let later = shared.install_lock.begin_transfer(vote.leader_id().term);
        let later =
            later.ok_or_else(|| io::Error::other("a newer leader is sending a snapshot"))?;
        let writer = blocking(|| shared.local.machine.receive())?;
        let index = meta.last_log_id.map_or(0, |id| id.index);
        let received = &shared.local.traffic(from).snapshots_received;
        let transfer = received.begin(MemberId(from), index, Some(bytes_expected));
        Ok(Self { shared, vote, meta, writer, transfer, later })
    }

    /// Returns when the next chunk is no longer worth the memory and disk space that waiting for it takes.
    pub async fn abandoned(&mut self) -> io::Error {
        match tokio::time::timeout(SILENCE_MAX, self.later.changed()).await {
            Ok(_) => io::Error::other("a newer snapshot transfer has begun"),
            Err(_) => io::Error::new(io::ErrorKind::TimedOut, "the snapshot's sender is silent"),
        }
    }

    /// Stores and indexes the next chunk.
    pub fn write(&mut self, chunk: &[u8]) -> io::Result<()> {
        self.transfer.advance(chunk.len());
        let written = blocking(|| {
            // Before every chunk, because reads refill the cache.
            self.shared.local.machine.store.shrink_cache();
            self.writer.write(chunk)
        });
        written.map_err(|error| self.failed(error))
    }

    fn failed(&self, error: BackendError) -> io::Error {
        let TransferProgress { bytes, bytes_expected, .. } = self.transfer.progress();
        if let BackendError::DiskFull { path } = &error
            && self.shared.snapshot_space.ran_out(Instant::now())
        {
            tracing::error!(
                path = %path.display(), bytes, bytes_expected, retry_after_s = RETRY_AFTER.as_secs(),
                "not enough disk space for the leader's snapshot; free disk space or enlarge the volume"
            );
        }
        if matches!(error, BackendError::DiskFull { .. }) {
            self.shared.report_snapshot_shortage();
        }
        io::Error::other(error)
    }

    /// Installs the snapshot and returns this member's vote. The installation goes on if the connection ends meanwhile.
    pub async fn install(mut self) -> io::Result<Vote> {
        self.transfer.installing();
        blocking(|| self.writer.finish()).map_err(|error| self.failed(error))?;
        host::step("snapshot received").await;
        let Self { shared, vote, meta, writer, transfer, .. } = self;
        let snapshot = Snapshot { meta, snapshot: SnapshotData::Incoming(Box::new(writer)) };
        let installing = host::task::spawn(async move {
            shared.install_lock.install(&shared.raft, vote, snapshot).await
        });
        let vote = installing.await.map_err(io::Error::other)??;
        transfer.done();
        host::step("snapshot installed");
        Ok(vote)
    }
}
