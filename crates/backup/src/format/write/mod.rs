//! Writes a member's state into the buckets of an etcd database. Creates every bucket that etcd does, even if empty.

#[cfg(test)]
mod tests;

use std::io::{self, Seek, Write};

use api::ETCD_CLUSTER_VERSION;
use bolt::{BucketWriter, Finished, Outline, Sequential, Writer};
use prost::Message;
use raft::FrozenState;
use storage::BackendError;
use store::{LeaseId, Revision, RowLength};
use thiserror::Error;

use crate::format::records::{self, Lease};
use crate::format::v2::{self, V2Scope};

/// The highest cluster version recorded in the file. etcd 3.5 and later read it and refuse to start if they are older.
/// Newer releases raise it, as after an upgrade.
const CLUSTER_VERSION_MAX: &str = "3.5.0";

/// The auth revision of a store whose users and roles have never changed.
const AUTH_REVISION_FIRST: u64 = 1;

/// The state cannot be written.
#[derive(Debug, Error)]
pub enum WriteError {
    /// The database cannot be read.
    #[error(transparent)]
    Database(#[from] BackendError),
    /// The data exceeds a limit of the bbolt format, or writing to the sink failed.
    #[error(transparent)]
    Form(#[from] bolt::WriteError),
}

/// The storage version of a store: what the cluster has agreed on, as in etcd.
pub fn storage_version(cluster: Option<&str>) -> String {
    cluster.unwrap_or(ETCD_CLUSTER_VERSION).to_owned()
}

/// Writes the whole state as a database file of etcd, with all v2 data: for the local operator. Blocks.
///
/// # Errors
/// When writing to the sink fails, the database cannot be read, or something does not fit the format.
pub fn write<W: Write + Seek>(state: &FrozenState, sink: W) -> Result<Finished<W>, WriteError> {
    write_for(state, &V2Scope { is_v2_root: true, ..V2Scope::default() }, sink)
}

/// As [`write()`], for a client that has asked for `scope`.
///
/// # Errors
/// As [`write()`].
pub fn write_for<W: Write + Seek>(
    state: &FrozenState,
    scope: &V2Scope,
    sink: W,
) -> Result<Finished<W>, WriteError> {
    let mut file = begin(state, scope, sink)?;
    // The keys take longest. An open transaction would stop SQLite's checkpoints for all that time.
    state.rows.release_tables()?;
    fill(&mut file, "key", |bucket| if scope.is_v2_only { Ok(()) } else { keys(state, bucket) })?;
    Ok(file.finish()?)
}

/// Finds the outline that [`stream`] needs. Reads the small tables, but no key: `rows` has the lengths of those in
/// `scope`. Blocks.
///
/// # Errors
/// As [`write()`].
pub fn outline(
    state: &FrozenState,
    scope: &V2Scope,
    rows: &[RowLength],
) -> Result<Outline, WriteError> {
    let mut file = begin(state, scope, io::empty())?;
    fill(&mut file, "key", |bucket| {
        for row in rows {
            records::row_length(*row, |key, value_bytes| bucket.reserve(key, value_bytes))?;
        }
        Ok(())
    })?;
    Ok(file.finish()?.outline)
}

/// As [`write_for`], into a sink that cannot seek.
///
/// # Errors
/// As [`write()`]; also if `outline` is not that of this state and scope. The sink's content is then invalid.
pub fn stream(
    state: &FrozenState,
    scope: &V2Scope,
    outline: Outline,
    sink: impl Write,
) -> Result<(), WriteError> {
    write_for(state, scope, Sequential::new(sink, outline)).map(drop)
}

/// Begins a file with every bucket but the keys.
fn begin<W: Write + Seek>(
    state: &FrozenState,
    scope: &V2Scope,
    sink: W,
) -> Result<Writer<W>, WriteError> {
    let mut file = Writer::new(sink).map_err(bolt::WriteError::Io)?;
    fill(&mut file, v2::BUCKET, |bucket| v2::write(&state.rows, scope, bucket))?;
    if !scope.is_v2_only {
        fill(&mut file, "lease", |bucket| leases(state, bucket))?;
        fill(&mut file, "alarm", |bucket| alarms(state, bucket))?;
        fill(&mut file, "auth", |bucket| auth(state, bucket))?;
        fill(&mut file, "authUsers", |bucket| {
            state.rows.each_user(|name, user| Ok(bucket.put(name.as_bytes(), user)?))
        })?;
        fill(&mut file, "authRoles", |bucket| {
            state.rows.each_role(|name, role| Ok(bucket.put(name.as_bytes(), role)?))
        })?;
        fill(&mut file, "cluster", |bucket| cluster(state, bucket))?;
        fill(&mut file, "members", |bucket| members(state, bucket))?;
        fill(&mut file, "members_removed", |bucket| removed(state, bucket))?;
    }
    fill(&mut file, "meta", |bucket| meta(state, bucket))?;
    Ok(file)
}

fn fill<W: Write + Seek>(
    file: &mut Writer<W>,
    name: &str,
    fill: impl FnOnce(&mut BucketWriter<'_, W>) -> Result<(), WriteError>,
) -> Result<(), WriteError> {
    let mut bucket = file.bucket(name.as_bytes())?;
    fill(&mut bucket)?;
    Ok(bucket.finish()?)
}

fn keys<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    state.rows.each_row(|row| Ok(records::row(&row, |key, value| bucket.put(key, value))?))
}

/// Writes every lease with its full TTL, because etcd also restarts the TTL.
fn leases<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    state.rows.each_lease(|LeaseId(id), ttl_s| {
        let lease = Lease { id, ttl_s, remaining_ttl_s: 0 };
        Ok(bucket.put(&id.to_be_bytes(), &lease.encode_to_vec())?)
    })
}

fn alarms<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let alarms = state.rows.alarms()?;
    let mut keys: Vec<_> = alarms.iter().map(Message::encode_to_vec).collect();
    keys.sort_unstable();
    keys.iter().try_for_each(|key| Ok(bucket.put(key, &[])?))
}

fn auth<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let auth = state.rows.auth()?;
    if let Some(enabled) = auth.enabled {
        bucket.put(b"authEnabled", &[u8::from(enabled)])?;
    }
    let revision = auth.revision.unwrap_or(AUTH_REVISION_FIRST);
    Ok(bucket.put(b"authRevision", &revision.to_be_bytes())?)
}

fn cluster<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let Some(version) = state.rows.cluster_version()? else { return Ok(()) };
    let version = records::cluster_version(&version, CLUSTER_VERSION_MAX);
    Ok(bucket.put(b"clusterVersion", version.as_bytes())?)
}

fn members<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let pairs = state.members.iter();
    let pairs = pairs.map(|member| (records::member_key(member.id), records::member_value(member)));
    let mut pairs: Vec<_> = pairs.collect();
    pairs.sort_unstable();
    pairs.iter().try_for_each(|(key, value)| Ok(bucket.put(key.as_bytes(), value)?))
}

fn removed<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let mut keys: Vec<_> = state.removed.iter().map(|id| records::member_key(*id)).collect();
    keys.sort_unstable();
    keys.iter().try_for_each(|key| Ok(bucket.put(key.as_bytes(), b"removed")?))
}

/// Writes the raft position, the membership, the lineage and the compaction revision. The file contains no compacted rows, so the
/// compaction is recorded as both scheduled and finished.
fn meta<W: Write + Seek>(
    state: &FrozenState,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let position = state.rows.position().unwrap_or_default();
    bucket.put(b"confState", &records::conf_state(&state.members))?;
    bucket.put(b"consistent_index", &position.index.to_be_bytes())?;
    let compacted = state.rows.compacted_revision();
    let compacted = compacted.map(|compacted| records::revision(Revision::new(compacted, 0)));
    // In the order of the keys.
    if let Some(compacted) = &compacted {
        bucket.put(b"finishedCompactRev", compacted)?;
    }
    if let Some(lineage) = &state.lineage {
        let text = serde_json::to_vec(lineage).expect("numbers and text are JSON");
        bucket.put(records::LINEAGE_KEY, &text)?;
    }
    if let Some(compacted) = &compacted {
        bucket.put(b"scheduledCompactRev", compacted)?;
    }
    let version = storage_version(state.rows.cluster_version()?.as_deref());
    if records::has_storage_version(&version) {
        bucket.put(b"storageVersion", version.as_bytes())?;
    }
    Ok(bucket.put(b"term", &position.term.to_be_bytes())?)
}
