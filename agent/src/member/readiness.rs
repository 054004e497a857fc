//! Whether a write through this member commits: the one answer behind `/readyz`, `/health`, gRPC health and
//! `etcdctl endpoint health`.

use std::fmt;

use api::Error;
use api::etcdserverpb::RangeRequest;
use bytes::Bytes;
use prost::Message;
use raft::{Condition, VotingStatus};

use super::{Member, quorum_space};

/// How an encoded `RangeRequest` for the key that `etcdctl endpoint health` reads begins.
const HEALTH_KEY_FIELD: &[u8] = b"\x0a\x06health";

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
pub async fn check(member: &Member) -> Result<(), NotReady> {
    let outcome = check_apart_from_disk_space(member).await;
    check_disk_space(member)?;
    outcome
}

/// Checks that this member and a quorum have the disk space for a write.
///
/// # Errors
/// [`NotReady::DiskFull`] or [`NotReady::QuorumDiskFull`].
pub fn check_disk_space(member: &Member) -> Result<(), NotReady> {
    if !member.disk_has_space() {
        return Err(NotReady::DiskFull);
    }
    if !quorum_space::is_available(member) {
        return Err(NotReady::QuorumDiskFull);
    }
    Ok(())
}

/// As [`check`], but a member with a full disk passes while it serves reads and deletions, which it does if no other
/// member can do better.
///
/// # Errors
/// As [`check`], except those of [`check_disk_space`].
pub async fn check_apart_from_disk_space(member: &Member) -> Result<(), NotReady> {
    check_condition(member, member.node.condition())?;
    // The rest of a full disk is kept for deletions.
    if !member.disk_has_space() {
        return Ok(());
    }
    // A learner takes no writes, and a member whose client ports are closed must not propose any yet.
    if member.voting_status() == VotingStatus::Voter && member.is_open() {
        if !member.has_leader() {
            return Err(NotReady::NoCommit(Error::NoLeader));
        }
        if let Err(error) = member.node.check_commit().await {
            check_condition(member, member.node.condition())?;
            return Err(NotReady::NoCommit(error));
        }
    }
    check_condition(member, member.node.check_disks().await)
}

/// Why this member cannot keep up with the cluster, if that is known without a write. A linearizable read would then
/// only wait for its timeout.
pub fn known_impairment(member: &Member) -> Option<NotReady> {
    impairment(member.node.condition())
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

fn check_condition(member: &Member, condition: Condition) -> Result<(), NotReady> {
    if let Some(reason) = impairment(condition) {
        return Err(reason);
    }
    if member.node.is_shedding() {
        return Err(NotReady::Shedding);
    }
    Ok(())
}

/// Whether an encoded `RangeRequest` is the one by which etcd's tools check an endpoint: a linearizable read of the
/// key `health`.
pub fn is_health_check(raw: &Bytes) -> bool {
    if !raw.starts_with(HEALTH_KEY_FIELD) {
        return false;
    }
    let Ok(request) = RangeRequest::decode(raw.clone()) else { return false };
    !request.serializable && request.range_end.is_empty()
}

/// Fails the read of [`is_health_check`] unless a write would commit. Call it before the permission check, because
/// etcdctl takes "permission denied" for health.
///
/// # Errors
/// The error that a write would get.
pub async fn admit_health_check(member: &Member) -> Result<(), Error> {
    // As in etcd, the read waits for an election.
    if member.voting_status() == VotingStatus::Voter && !member.has_leader() {
        member.read_index().await?;
    }
    match check(member).await {
        Ok(()) => Ok(()),
        Err(NotReady::DiskFull | NotReady::QuorumDiskFull) => Err(Error::NoSpace),
        Err(NotReady::NoCommit(error)) => Err(error),
        Err(reason) => Err(Error::Unavailable(reason.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_linearizable_read_of_the_key_health_is_a_health_check() {
        let is_check = |key: &'static str, range_end: &'static str, serializable| {
            let (key, range_end) = (key.into(), range_end.into());
            let request = RangeRequest { key, range_end, serializable, ..RangeRequest::default() };
            is_health_check(&request.encode_to_vec().into())
        };
        assert!(is_check("health", "", false));
        assert!(!is_check("health", "", true));
        assert!(!is_check("health", "healti", false));
        assert!(!is_check("healthy", "", false));
    }
}
