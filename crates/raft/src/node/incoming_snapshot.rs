//! Receives a snapshot from the leader and hands it to raft.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use host::task::blocking;
use storage::SnapshotWriter;
use store::MemberId;

use crate::consensus::Shared;
use crate::log::to_position;
use crate::model::types::{LogId, SnapshotMeta, Vote};
use crate::peer::LaterTransfers;
use crate::peer::message as wire;
use crate::peer::transfer::Transfer;
use crate::state_machine::{Snapshot, SnapshotData};

/// A snapshot being received. It holds a second database and a second store.
pub(super) struct IncomingSnapshot {
    shared: Arc<Shared>,
    vote: Vote,
    meta: SnapshotMeta,
    writer: SnapshotWriter,
    transfer: Transfer,
    pub later: LaterTransfers,
}

impl IncomingSnapshot {
    /// Handles the first frame of a transfer from the member `from`.
    pub fn begin(shared: Arc<Shared>, from: u64, mut payload: Bytes) -> io::Result<Self> {
        let (vote, meta, bytes_expected) =
            wire::take_snapshot_begin(&mut payload).map_err(io::Error::other)?;
        let later = shared.gate.begin_transfer(vote.leader_id().term);
        let writer = blocking(|| shared.local.machine.receive())?;
        let index = meta.last_log_id.map_or(0, |id| id.index);
        let received = &shared.local.traffic(from).snapshots_received;
        let transfer = received.begin(MemberId(from), index, bytes_expected);
        Ok(Self { shared, vote, meta, writer, transfer, later })
    }

    /// Stores and indexes the next chunk.
    pub fn write(&mut self, chunk: &[u8]) -> io::Result<()> {
        blocking(|| {
            // Before every chunk, because reads refill the cache.
            self.shared.local.machine.store.shrink_cache();
            self.writer.write(chunk).map_err(io::Error::other)
        })?;
        self.transfer.advance(chunk.len());
        Ok(())
    }

    /// Installs the snapshot and returns this member's vote. The installation goes on if the connection ends meanwhile.
    pub async fn install(self) -> io::Result<Vote> {
        let Self { shared, vote, meta, mut writer, mut transfer, .. } = self;
        transfer.installing();
        blocking(|| writer.finish()).map_err(io::Error::other)?;
        let snapshot = Snapshot { meta, snapshot: SnapshotData::Incoming(Box::new(writer)) };
        let installing = tokio::spawn(async move {
            let is_held = |last: LogId| {
                let found = blocking(|| shared.log.position_of(last.index));
                matches!(found, Ok(Some(position)) if position == to_position(last))
            };
            shared.gate.install(&shared.raft, vote, snapshot, is_held).await
        });
        let vote = installing.await.map_err(io::Error::other)??;
        transfer.done();
        Ok(vote)
    }
}
