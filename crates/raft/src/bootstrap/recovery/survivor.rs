//! Reads the data of a stopped member without changing it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use storage::{
    Backend, BootRecord, DataDir, DataDirError, Identity, LogError, LogPosition, LogRecord,
    MembershipStatus, StoredLog, StoredState,
};
use store::{MemberAttributes, MemberId};

use super::RecoverError;
use crate::bootstrap::config::Config;
use crate::log::from_position;
use crate::model::codec::{DecodeError, ENTRY_MEMBERSHIP, Wire};
use crate::model::member_info::{MemberInfo, listed};
use crate::model::types::{Membership, StoredMembership};
use crate::state_machine::{ClusterMembership, stored_membership};

/// Maximum bytes read from the log at once.
pub(super) const READ_BYTES_MAX: u64 = 4 << 20;

/// The data directory of a member that can be recovered. It stays locked while this value exists.
pub struct Survivor {
    pub(super) path: PathBuf,
    pub(super) directory: Arc<DataDir>,
    pub(super) identity: Identity,
    pub(super) log: StoredLog,
    pub(super) database: StoredState,
    /// The newest membership in the log.
    pub(super) membership: ClusterMembership,
    /// The voters that the recovered cluster needs before it serves clients.
    pub(crate) quarantine: Option<usize>,
    /// The first revision that an automatic recovery has recorded in the witness or the backup store.
    pub(crate) reserved_revision: Option<i64>,
}

/// A summary of a survivor's data, for the operator.
#[derive(Clone, Debug)]
pub struct SurvivorSummary {
    /// The cluster ID.
    pub cluster: u64,
    /// The member.
    pub member: MemberInfo,
    /// Term and index of the last entry in its log: of several survivors, the one with the greatest has
    /// everything that the others have.
    pub last: LogPosition,
    /// The last index that the member knew to be committed.
    pub committed_index: u64,
    /// The revision of the database.
    pub revision: i64,
    /// The index of the last v2 write in the database, or 0.
    pub v2_index: u64,
    /// Entries of the log that the database does not have yet.
    pub entries_after_database: u64,
    /// When the member last wrote to its log.
    pub written_at: Option<SystemTime>,
    /// The other members.
    pub others: Vec<MemberInfo>,
}

impl Survivor {
    /// Opens the data directory of `config` for inspection.
    ///
    /// # Errors
    /// When a process uses it, it cannot be read, or there is nothing in it to recover.
    pub fn open(config: &Config) -> Result<Self, RecoverError> {
        let path = config.data_dir.clone();
        let found = DataDir::inspect(&path, config.disk.log_dir.as_deref())?;
        Self::of(Arc::new(found.ok_or(RecoverError::NoMember { path })?))
    }

    /// As [`Self::open`], for a directory that this process has locked and whose log and database are closed.
    pub(crate) fn of(directory: Arc<DataDir>) -> Result<Self, RecoverError> {
        let path = directory.path().to_owned();
        let Some(identity) = directory.identity() else {
            return Err(RecoverError::NoMember { path });
        };
        let is_recovered_cluster_silent =
            directory.boot_record(BootRecord::SuccessorSilent)?.is_some();
        if let Some(successor_cluster) = directory.successor_cluster()?
            && !is_recovered_cluster_silent
        {
            return Err(RecoverError::AlreadyRecovered { cluster: successor_cluster.cluster });
        }
        if identity.standing != MembershipStatus::Member
            && !is_recovered_cluster_silent
            && directory.boot_record(BootRecord::RolledBack)?.is_none()
        {
            return Err(RecoverError::Removed { path });
        }
        if !identity.has_log {
            return Err(RecoverError::Empty { path });
        }
        let log = StoredLog::open(directory.log_directory())?;
        let database = Backend::look(&directory.database_directory())?.unwrap_or_default();
        if let Some(purged) = log.state().purged
            && database.position.is_none_or(|held| held.index < purged.index)
        {
            let (path, held) = (directory.database_directory(), database.position);
            return Err(DataDirError::DatabaseBehind { path, purged, held }.into());
        }
        let membership = newest_membership(
            stored_membership(database.membership.clone())?,
            database.position,
            &database.members,
            |from, to| log.read(from, to, READ_BYTES_MAX),
        )?;
        if membership.has_tombstone(identity.member_id.0) {
            return Err(RecoverError::Removed { path });
        }
        if membership.stored.nodes().next().is_none() {
            return Err(RecoverError::Empty { path });
        }
        Ok(Self {
            path,
            directory,
            identity,
            log,
            database,
            membership,
            quarantine: None,
            reserved_revision: None,
        })
    }

    /// The member's last entry, in its log or only in the database. The index decides, because `--force-new-cluster`
    /// of releases before 0.5 could append an entry of a newer term to a log that ends before the database.
    pub(super) fn last(&self) -> LogPosition {
        match (self.log.state().last, self.database.position) {
            (Some(log), Some(database)) if log.index > database.index => log,
            (_, Some(database)) => database,
            (log, None) => log.expect("the membership came from a log entry"),
        }
    }

    /// Summarizes the survivor's data.
    pub fn findings(&self) -> SurvivorSummary {
        let own = self.identity.member_id;
        let members = listed(&self.membership.stored, &self.database.members);
        let (own, others): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|member| member.id == own);
        let last = self.last();
        let applied = self.database.position.map_or(0, |position| position.index);
        let committed = self.log.state().committed.map_or(0, |position| position.index);
        SurvivorSummary {
            cluster: self.identity.cluster_id,
            member: own.into_iter().next().unwrap_or_else(|| MemberInfo {
                id: self.identity.member_id,
                ..MemberInfo::default()
            }),
            last,
            committed_index: committed.max(applied).min(last.index),
            revision: self.database.revision,
            v2_index: self.database.v2_index,
            entries_after_database: last.index.saturating_sub(applied),
            written_at: self.log.written_at(),
            others,
        }
    }
}

/// The effective membership: the last one in the log, committed or not. `known` is the database's membership at
/// position `applied`.
pub(super) fn newest_membership(
    mut known: ClusterMembership,
    applied: Option<LogPosition>,
    named: &[MemberAttributes],
    read: impl Fn(u64, u64) -> Result<Vec<LogRecord>, LogError>,
) -> Result<ClusterMembership, RecoverError> {
    let name_of = |id: MemberId| {
        named.iter().find(|member| member.member == id).map(|member| member.name.clone())
    };
    let mut next = applied.map_or(0, |position| position.index + 1);
    loop {
        let records = read(next, u64::MAX)?;
        let Some(last) = records.last() else { return Ok(known) };
        next = last.position.index + 1;
        for record in records.into_iter().filter(|record| record.kind == ENTRY_MEMBERSHIP) {
            let membership = parse(&record).map_err(std::io::Error::other)?;
            let log_id = from_position(record.position);
            known.advance(StoredMembership::new(Some(log_id), membership), name_of);
        }
    }
}

fn parse(record: &LogRecord) -> Result<Membership, DecodeError> {
    Membership::parse(&mut record.payload.clone())
}
