//! Reads an archived member, which may have the only copy of the writes that a recovery has left behind.

use std::io;
use std::path::Path;

use futures::FutureExt;
use lineage::HexId;
use storage::{ArchivedMember, Backend, DataDirError, StoredLog};
use store::MemberId;

use super::RecoverError;
use super::rebuild::{apply_log, load, wait};
use crate::state_machine::{SnapshotLineage, stored_membership};

/// The cache for values. The replay reads few of them.
const VALUE_BYTES_MAX: u64 = 64 << 20;

/// The cluster of an archived member; `None` if its identity is lost. Blocks.
///
/// # Errors
/// When the database cannot be read.
pub fn archive_lineage(archive: &ArchivedMember) -> Result<Option<SnapshotLineage>, RecoverError> {
    let Some(cluster_id) = archive.cluster_id.map(HexId) else { return Ok(None) };
    let stored = Backend::look(&archive.database)?.unwrap_or_default();
    let record = stored_membership(stored.membership)?.lineage.record.lasting();
    Ok(Some(SnapshotLineage { cluster_id, record }))
}

/// Copies the archive's database to the empty directory `copy`, and applies every entry of its raft log, as a recovery
/// does. The archive is not changed. Blocks.
///
/// # Errors
/// When the log or the database is missing, incomplete or damaged, or the copy cannot be written.
pub fn replay_archive(archive: &ArchivedMember, copy: &Path) -> Result<(), RecoverError> {
    let log = StoredLog::open(archive.log.clone())?;
    Backend::copy(&archive.database, copy)?;
    let options = store::Options { value_bytes_max: VALUE_BYTES_MAX, ..store::Options::default() };
    // The member ID only selects the proposals that a client waits for, and there is no client.
    let machine = load(copy, MemberId(0), options)?;
    let (backend, held) = (&machine.backend, machine.backend.position());
    // Fail on a full disk instead of waiting for free space.
    backend.drain();
    if let Some(purged) = log.state().purged
        && held.is_none_or(|held| held.index < purged.index)
    {
        let path = archive.database.clone();
        return Err(DataDirError::DatabaseBehind { path, purged, held }.into());
    }
    apply_log(&log, held, u64::MAX, &machine)
        .now_or_never()
        .expect("applying yields only in a simulation")?;
    wait(|done| {
        backend.flush(Box::new(|flushed| done(flushed.map(drop).map_err(io::Error::other))))
    })?;
    backend.close();
    Ok(())
}
