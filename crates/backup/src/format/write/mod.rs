//! Writes a member's state into the buckets of an etcd database. Creates every bucket that etcd does, even if empty.

#[cfg(test)]
mod tests;

use std::io::{self, Cursor, Seek, Write};

use api::ETCD_CLUSTER_VERSION;
use bolt::{BucketWriter, Finished, Sequential, Writer};
use prost::Message;
use raft::FrozenState;
use storage::{BackendError, ExportedRow};
use store::{LeaseId, Revision};
use thiserror::Error;

use crate::format::records::{self, Lease};
use crate::format::v2::{self, V2Scope};

/// The highest cluster version recorded in the file. etcd 3.5 and later read it and refuse to start if they are older.
/// Newer releases raise it, as after an upgrade.
const CLUSTER_VERSION_MAX: &str = "3.5.0";

/// The auth revision of a store whose users and roles have never changed.
const AUTH_REVISION_FIRST: u64 = 1;

/// The most memory for keeping every bucket but the keys between two passes. Larger buckets are read again, so their
/// transaction stays open during the first pass, and SQLite's WAL grows.
const BEGINNING_BYTES_MAX: usize = 64 << 20;

/// Every bucket but the keys, in memory.
type Beginning = Writer<Cursor<Box<[u8]>>>;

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
/// A state can be written only once.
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
    write_pass(state, scope, Pass::Last, None, sink)
}

/// What [`stream`] needs to know of a file before it sends the first byte.
pub struct Outline {
    /// `None` if it exceeds [`BEGINNING_BYTES_MAX`].
    beginning: Option<Beginning>,
    file: bolt::Outline,
}

impl Outline {
    /// The size of the file.
    pub fn size_bytes(&self) -> u64 {
        self.file.size_bytes()
    }
}

/// Reads the whole state to find the outline that [`stream`] needs. `discard` can abort that with an error. Blocks.
///
/// # Errors
/// As [`write()`].
pub fn outline(
    state: &FrozenState,
    scope: &V2Scope,
    discard: impl Write,
) -> Result<Outline, WriteError> {
    outline_within(BEGINNING_BYTES_MAX, state, scope, discard)
}

fn outline_within(
    memory_bytes: usize,
    state: &FrozenState,
    scope: &V2Scope,
    discard: impl Write,
) -> Result<Outline, WriteError> {
    let beginning = beginning_within(memory_bytes, state, scope)?;
    if beginning.is_some() {
        state.rows.release_tables()?;
    }
    let sink = Sequential::first_pass(discard);
    let finished = write_pass(state, scope, Pass::First, beginning.as_ref(), sink)?;
    Ok(Outline { beginning, file: finished.sink.into_outline() })
}

/// Writes every bucket but the keys into memory; `None` if they do not fit.
fn beginning_within(
    memory_bytes: usize,
    state: &FrozenState,
    scope: &V2Scope,
) -> Result<Option<Beginning>, WriteError> {
    match begin(state, scope, Cursor::new(vec![0; memory_bytes].into_boxed_slice())) {
        Ok(beginning) => Ok(Some(beginning)),
        Err(WriteError::Form(bolt::WriteError::Io(error)))
            if error.kind() == io::ErrorKind::WriteZero =>
        {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// As [`write_for`], into a sink that cannot seek.
///
/// # Errors
/// As [`write()`]; also if `outline` is not that of this state and scope. The sink's content is then invalid.
pub fn stream(
    state: &FrozenState,
    scope: &V2Scope,
    outline: &Outline,
    sink: impl Write,
) -> Result<(), WriteError> {
    let sink = Sequential::second_pass(sink, &outline.file);
    let finished = write_pass(state, scope, Pass::Last, outline.beginning.as_ref(), sink)?;
    if finished.sink.into_outline() != outline.file {
        let error = io::Error::other("the state changed between two passes");
        return Err(bolt::WriteError::Io(error).into());
    }
    Ok(())
}

/// Whether the keys will be read again.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    First,
    /// Releases the keys as it goes.
    Last,
}

fn write_pass<W: Write + Seek>(
    state: &FrozenState,
    scope: &V2Scope,
    pass: Pass,
    beginning: Option<&Beginning>,
    sink: W,
) -> Result<Finished<W>, WriteError> {
    let mut file = match beginning {
        Some(beginning) => beginning.continue_in(sink)?,
        None => begin(state, scope, sink)?,
    };
    if pass == Pass::Last {
        // The keys take longest. An open transaction would stop SQLite's checkpoints for all that time.
        state.rows.release_tables()?;
    }
    if scope.is_v2_only {
        fill(&mut file, "key", |_| Ok(()))?;
    } else {
        fill(&mut file, "key", |bucket| keys(state, pass, bucket))?;
    }
    Ok(file.finish()?)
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
    pass: Pass,
    bucket: &mut BucketWriter<'_, W>,
) -> Result<(), WriteError> {
    let put = |row: ExportedRow<'_>| -> Result<(), WriteError> {
        Ok(records::row(&row, |key, value| bucket.put(key, value))?)
    };
    match pass {
        Pass::First => state.rows.preview_rows(put),
        Pass::Last => state.rows.each_row(put),
    }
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
