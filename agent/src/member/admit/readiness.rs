//! Whether a write through this member commits: the one answer behind `/readyz`, `/health`, gRPC health and
//! `etcdctl endpoint health`.

use std::fmt;

use api::Error;
use raft::Condition;

use crate::member::admit::quorum_space;
use crate::member::model::core::Core;

/// Why a write through this member would fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotReady {
    /// The raft log or the database cannot grow.
    DiskFull,
    /// Every quorum needs another voter whose disk is full.
    QuorumDiskFull,
    /// The raft log's disk completes no writes.
    LogStalled,
    /// The database's disk completes no writes.
    DatabaseStalled,
    /// The member is several seconds behind its peers.
    Lagging,
    /// The member refuses the calls that need the cluster.
    Shedding,
    /// An entry that changes nothing has failed with this error.
    NoCommit(Error),
}

impl fmt::Display for NotReady {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DiskFull => f.write_str("the disk is full"),
            Self::QuorumDiskFull => f.write_str("the quorum needs a voter whose disk is full"),
            Self::LogStalled => f.write_str("the disk of the raft log is stalled"),
            Self::DatabaseStalled => f.write_str("the disk of the database is stalled"),
            Self::Lagging => f.write_str("this member lags behind the others"),
            Self::Shedding => f.write_str("this member sends its clients to the other members"),
            Self::NoCommit(error) => write!(f, "writes do not commit: {error}"),
        }
    }
}

/// Checks that a write through this member commits. Takes milliseconds on a healthy member, and several seconds when
/// it is the first write to meet a hanging disk.
///
/// # Errors
/// The first reason found.
pub async fn check(core: &Core) -> Result<(), NotReady> {
    let outcome = check_apart_from_disk_space(core).await;
    check_disk_space(core)?;
    outcome
}

/// Checks that this member and a quorum have the disk space for a write.
///
/// # Errors
/// [`NotReady::DiskFull`] or [`NotReady::QuorumDiskFull`].
pub fn check_disk_space(core: &Core) -> Result<(), NotReady> {
    if !core.disk_has_space() {
        return Err(NotReady::DiskFull);
    }
    if !quorum_space::is_available(core) {
        return Err(NotReady::QuorumDiskFull);
    }
    Ok(())
}

/// As [`check`], but a member with a full disk passes while it serves reads and deletions, which it does if no other
/// member can do better.
///
/// # Errors
/// As [`check`], except those of [`check_disk_space`].
pub async fn check_apart_from_disk_space(core: &Core) -> Result<(), NotReady> {
    check_condition(core, core.node.condition())?;
    // The rest of a full disk is kept for deletions.
    if !core.disk_has_space() {
        return Ok(());
    }
    // A learner takes no writes, and a member whose client ports are closed must not propose any yet.
    if core.voting_status().serves_all() && core.is_open() {
        if !core.has_leader() {
            return Err(NotReady::NoCommit(Error::NoLeader));
        }
        if let Err(error) = core.node.check_commit().await {
            check_condition(core, core.node.condition())?;
            return Err(NotReady::NoCommit(error));
        }
    }
    check_condition(core, core.node.check_disks().await)
}

/// Why this member cannot keep up with the cluster, if that is known without a write. A linearizable read would then
/// only wait for its timeout.
pub fn known_impairment(core: &Core) -> Option<NotReady> {
    impairment(core.node.condition())
}

fn impairment(condition: Condition) -> Option<NotReady> {
    if condition.is_log_stalled {
        return Some(NotReady::LogStalled);
    }
    if condition.is_database_stalled {
        return Some(NotReady::DatabaseStalled);
    }
    if condition.is_lagging {
        return Some(NotReady::Lagging);
    }
    None
}

fn check_condition(core: &Core, condition: Condition) -> Result<(), NotReady> {
    if let Some(reason) = impairment(condition) {
        return Err(reason);
    }
    if core.node.is_shedding() {
        return Err(NotReady::Shedding);
    }
    Ok(())
}

/// Fails the read of `etcdctl endpoint health` unless a write would commit. Call it before the permission check, because
/// etcdctl takes "permission denied" for health.
///
/// # Errors
/// The error that a write would get.
pub async fn admit_health_check(core: &Core) -> Result<(), Error> {
    // As in etcd, the read waits for an election.
    if core.voting_status().serves_all() && !core.has_leader() {
        core.read_index().await?;
    }
    match check(core).await {
        Ok(()) => Ok(()),
        Err(NotReady::DiskFull | NotReady::QuorumDiskFull) => Err(Error::NoSpace),
        Err(NotReady::NoCommit(error)) => Err(error),
        Err(reason) => Err(Error::Unavailable(reason.to_string())),
    }
}
