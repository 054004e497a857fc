//! Snapshots: a position and a handle; bytes flow only when a follower asks.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use host::task::{blocking, spawn_blocking};
use openraft::storage::RaftSnapshotBuilder;
use storage::{FlushDone, LogPosition, SnapshotReader, SnapshotWriter};
use tokio::sync::oneshot;

use super::compact::PendingRowDeletions;
use super::membership::ClusterMembership;
use super::state::MachineState;
use crate::log::from_position;
use crate::model::codec::Wire;
use crate::model::types::{SnapshotMeta, TypeConfig};
use crate::state_machine::Snapshot;

/// A snapshot on the sending or the receiving side.
pub(crate) enum SnapshotData {
    /// A view that the sender opens itself, with [`MachineState::open_for_transfer`].
    Deferred(Arc<MachineState>),
    /// The frozen view of a local snapshot. Only its position matters: the log may be purged up to it.
    Outgoing(Box<SnapshotReader>),
    /// A complete, verified database received from the leader.
    Incoming(Box<SnapshotWriter>),
}

/// Makes the state durable up to a position, so that the log before it is no longer needed.
pub(crate) struct SnapshotBuilder(pub(super) Arc<MachineState>);

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> Result<Snapshot, io::Error> {
        let (meta, reader) = self.0.open_for_transfer().await?;
        host::step("snapshot built").await;
        Ok(Snapshot { meta, snapshot: SnapshotData::Outgoing(Box::new(reader)) })
    }
}

impl MachineState {
    /// Makes everything applied durable and returns the position reached.
    pub(crate) async fn flush(&self) -> io::Result<Option<LogPosition>> {
        self.position_of(|done| self.backend.flush(done)).await
    }

    /// Makes the database's committed transactions durable, even on a full disk, and returns the position reached.
    async fn sync(&self) -> io::Result<Option<LogPosition>> {
        self.position_of(|done| self.backend.sync(done)).await
    }

    async fn position_of(&self, ask: impl FnOnce(FlushDone)) -> io::Result<Option<LogPosition>> {
        let (sender, receiver) = oneshot::channel();
        ask(Box::new(move |result| {
            let _ = sender.send(result);
        }));
        match receiver.await {
            Ok(result) => result.map_err(io::Error::other),
            Err(_) => Err(io::Error::other("the database thread has stopped")),
        }
    }

    /// A snapshot for a follower; `None` before anything is durable. openraft applies no entries during this call, so
    /// the view is opened later, and may then be ahead of the returned position. The follower skips the entries in
    /// between. The leader keeps them in its log for the follower, as far as its disk allows.
    pub(super) fn current_snapshot(self: &Arc<Self>) -> io::Result<Option<Snapshot>> {
        let Some(durable) = self.backend.durable() else { return Ok(None) };
        let meta = SnapshotMeta {
            last_log_id: Some(from_position(durable)),
            last_membership: stored_membership(self.backend.membership())?.stored,
        };
        Ok(Some(Snapshot { meta, snapshot: SnapshotData::Deferred(self.clone()) }))
    }

    /// A frozen view for a follower, with its position.
    ///
    /// The log may be purged up to the view's position, so the whole view must be durable. The second sync covers
    /// transactions committed between the first sync and opening the view.
    pub(crate) async fn open_for_transfer(&self) -> io::Result<(SnapshotMeta, SnapshotReader)> {
        let synced = self.flush_or_sync().await?;
        let backend = self.backend.clone();
        let reader = spawn_blocking(move || backend.snapshot()).await?;
        let reader = reader.map_err(io::Error::other)?;
        if reader.position() > synced {
            self.sync().await?;
        }
        Ok((meta_of(&reader)?, reader))
    }

    async fn flush_or_sync(&self) -> io::Result<Option<LogPosition>> {
        match tokio::time::timeout(FLUSH_TIMEOUT, self.flush()).await {
            Ok(outcome) => outcome,
            Err(_) => self.sync().await,
        }
    }

    /// Starts to receive a snapshot. Blocks.
    pub(crate) fn receive(&self) -> io::Result<SnapshotWriter> {
        let value_bytes_max = self.store.incoming_cache_bytes();
        let options = store::Options { value_bytes_max, ..self.store_options.clone() };
        let mut writer = self.backend.receive(options).map_err(io::Error::other)?;
        let index_bytes_max = self.store.incoming_index_bytes();
        writer.limit_index(index_bytes_max);
        Ok(writer)
    }

    /// Replaces the whole state by what the leader sent.
    pub(super) async fn install(
        &self,
        meta: &SnapshotMeta,
        snapshot: SnapshotData,
    ) -> io::Result<()> {
        let writer = match snapshot {
            SnapshotData::Incoming(writer) => *writer,
            SnapshotData::Outgoing(reader) => blocking(|| self.copy(*reader))?,
            SnapshotData::Deferred(source) => {
                let (_, reader) = source.open_for_transfer().await?;
                blocking(|| self.copy(reader))?
            }
        };
        let mut removals = blocking(|| self.changing.lock());
        *removals = PendingRowDeletions::default();
        let replacement = blocking(|| self.store.begin_replacement());
        let loaded = blocking(|| {
            if writer.is_indexed() {
                return self.backend.install(writer).map(Some);
            }
            self.backend.install_unindexed(writer).map(|()| None)
        });
        let loaded = loaded.map_err(io::Error::other)?;
        *self.membership.write() = stored_membership(self.backend.membership())?;
        self.waiters.may_be_in_snapshot();
        match loaded {
            Some(loaded) => self.store.replace(loaded),
            None => blocking(|| self.reload()),
        }
        drop(replacement);
        self.derive_restrictions();
        self.hooks.replaced();
        if let Some(last) = meta.last_log_id {
            self.advance(last);
        }
        host::step("store replaced");
        self.membership_applied.notify_one();
        self.lineage_to_tend.notify_one();
        Ok(())
    }

    /// Loads an installed snapshot whose index did not fit beside the old one.
    ///
    /// # Panics
    /// If the database cannot be read. The old state is gone by then, so no reader may run again.
    fn reload(&self) {
        tracing::warn!(
            "two key indexes do not fit into memory; pausing this member to load the snapshot"
        );
        self.store.reload(|options| {
            let loaded = self.backend.load(options);
            loaded.unwrap_or_else(|error| panic!("cannot load the installed snapshot: {error}"))
        });
    }

    /// Copies a snapshot locally, as the peer protocol does between two members.
    fn copy(&self, mut reader: SnapshotReader) -> io::Result<SnapshotWriter> {
        let mut writer = self.receive()?;
        while let Some(chunk) = reader.next_chunk(COPY_CHUNK_BYTES).map_err(io::Error::other)? {
            writer.write(&chunk).map_err(io::Error::other)?;
        }
        writer.finish().map_err(io::Error::other)?;
        Ok(writer)
    }
}

/// How long a snapshot waits for queued database writes. On a full disk those entries must stay in the log, and
/// purging the rest of the log may be the only way to free disk space.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

const COPY_CHUNK_BYTES: usize = 1 << 20;

/// The position and membership a frozen view stands for.
fn meta_of(reader: &SnapshotReader) -> io::Result<SnapshotMeta> {
    Ok(SnapshotMeta {
        last_log_id: reader.position().map(from_position),
        last_membership: stored_membership(reader.membership())?.stored,
    })
}

/// Reads the blob stored beside the applied position.
pub(crate) fn stored_membership(blob: Option<bytes::Bytes>) -> io::Result<ClusterMembership> {
    blob.map_or_else(
        || Ok(ClusterMembership::default()),
        |mut bytes| ClusterMembership::parse(&mut bytes).map_err(io::Error::other),
    )
}
