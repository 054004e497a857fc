//! Converts the data directory of a stopped etcd, shut down cleanly or not, to a Quorate data directory in place.
//!
//! - [`mod@log`], [`segment`], [`messages`]: read etcd's WAL, which may have entries that its database lacks
//! - [`v2`]: detects v2 keys, which are not imported
//! - [`commands`], [`mod@replay`]: apply the pending WAL entries with Quorate's store
//! - this module: detects the directory and runs the steps of the import

mod commands;
mod error;
mod log;
mod messages;
mod replay;
mod segment;
#[cfg(test)]
mod tests;
mod v2;
mod v2_check;

use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};

use raft::{RestoredMember, restored_membership};
use rustix::fs::FlockOperation;
use rustix::io::Errno;
use storage::StagedDir;
use store::{MemberAttributes, MemberId};

pub use error::ImportError;
use log::EtcdLog;
use replay::replay;

use crate::disk_space;
use crate::error::RestoreError;
use crate::fill::{InitialState, fill};
use crate::read::BackupFile;
use crate::records::StoredMember;
use crate::source::Source;

/// An etcd data directory, holding the same lock that a running etcd takes.
pub struct EtcdDir {
    path: PathBuf,
    database: BackupFile,
    log: EtcdLog,
    own: StoredMember,
    version: Option<String>,
    has_v2_keys: bool,
    _lock: File,
}

/// The result of an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Imported {
    /// Where etcd's original data was archived.
    pub kept: PathBuf,
    /// The member's initial revision, equal to etcd's last.
    pub revision: i64,
    /// Entries of etcd's log that its database did not have.
    pub replayed: usize,
    /// etcd had v2 keys. They were not imported and remain only in `kept`.
    pub lacks_v2_keys: bool,
}

impl EtcdDir {
    /// Checks whether `path` is an etcd data directory, without changing it. `wal_dir` is searched if the WAL is not
    /// inside `path`. `peer_urls` is used if the member has not recorded its own.
    ///
    /// # Errors
    /// When it is an etcd data directory that cannot be imported: etcd is running, the cluster has other members, or
    /// the data is corrupt.
    pub fn find(
        path: &Path,
        wal_dir: Option<&Path>,
        peer_urls: &[String],
    ) -> Result<Option<Self>, ImportError> {
        let member = path.join("member");
        let snapshots = member.join("snap");
        let database = snapshots.join("db");
        if member.join("identity").exists() || !database.exists() {
            return Ok(None);
        }
        let lock = lock(path, &database)?;
        let database = BackupFile::open(&database)?;
        let mut segments = log::segments(&member.join("wal"))?;
        if let Some(wal_dir) = wal_dir.filter(|_| segments.is_empty()) {
            segments = log::segments(wal_dir)?;
        }
        if segments.is_empty() {
            return Err(ImportError::NoLog(path.to_owned()));
        }
        let log = EtcdLog::read(segments, database.applied_index()?, &snapshots)?;
        let own = own(&database, &log, peer_urls)?;
        if log.members.len() > 1 {
            return Err(ImportError::MultiMember {
                path: path.to_owned(),
                name: own.name,
                url: own.peer_urls.join(","),
                members: log.members.len(),
            });
        }
        let version = database.storage_version()?.or(database.cluster_version()?);
        let has_v2_keys = log.has_v2_writes
            || v2::snapshot_has_keys(&snapshots)
                .map_err(|error| ImportError::io("reading", &snapshots, error))?;
        let path = path.to_owned();
        Ok(Some(Self { path, database, log, own, version, has_v2_keys, _lock: lock }))
    }

    /// Builds a Quorate data directory with the same name, IDs, URLs and revisions next to etcd's data, then swaps the
    /// two. `wal_dir` is for the new WAL. `now_s` (Unix seconds) goes into the name under which etcd's data is
    /// archived. Blocks.
    ///
    /// # Errors
    /// When the import fails, which leaves the directory unchanged.
    pub fn import(self, wal_dir: Option<&Path>, now_s: u64) -> Result<Imported, ImportError> {
        let free_bytes = disk_space::bytes_free(&self.path)?;
        let free_bytes = free_bytes.saturating_sub(self.log.pending_bytes());
        let source = Source::open(&self.database, None)?;
        disk_space::check(&source, &self.path, free_bytes)?.map_err(RestoreError::from)?;
        let staged = StagedDir::begin(&self.path)?;
        let id = MemberId(self.log.member);
        let member = RestoredMember {
            id,
            peer_urls: self.own.peer_urls.clone(),
            incarnation: Some(staged.incarnation()?),
        };
        let attributes = MemberAttributes {
            member: id,
            name: self.own.name.clone(),
            client_urls: self.own.client_urls.clone(),
        };
        let replayed = self.log.pending();
        let initial_state = InitialState {
            membership: restored_membership(&[member]),
            members: &[attributes],
            bump: None,
            // Replay needs the alarms, because they were active when etcd applied the pending entries.
            has_alarms: replayed > 0,
        };
        let directory = staged.database_directory();
        let mut revision =
            fill(&Source::open(&self.database, None)?, &directory, &initial_state)?.revision;
        if replayed > 0 {
            revision = replay(&self.log, &directory)?;
        }
        staged.identify(self.log.cluster, id, wal_dir)?;
        let kept = staged.replace_etcd_member(now_s)?;
        Ok(Imported { kept, revision, replayed, lacks_v2_keys: self.has_v2_keys })
    }

    /// Whether [`Self::resume`] has something to do. Changes nothing.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn is_interrupted(path: &Path) -> Result<bool, ImportError> {
        Ok(StagedDir::waits(path)?)
    }

    /// Completes an import that was interrupted after the new data was built and etcd's data was archived. Returns
    /// whether there was such an import.
    ///
    /// # Errors
    /// When the directory cannot be read or changed.
    pub fn resume(path: &Path) -> Result<bool, ImportError> {
        Ok(StagedDir::resume(path)?)
    }
}

impl fmt::Display for EtcdDir {
    /// `member m1 (8e9e05c52164694d) of etcd 3.5.0, 376 MB`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let version = self.version.as_deref().unwrap_or("3");
        let mb = self.database.database_bytes().div_ceil(1_000_000);
        write!(f, "member {} ({:x}) of etcd {version}, {mb} MB", self.own.name, self.log.member)
    }
}

/// Takes the lock that a running etcd has on its database.
fn lock(path: &Path, database: &Path) -> Result<File, ImportError> {
    let file = File::open(database).map_err(|error| ImportError::io("opening", database, error))?;
    match rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(file),
        Err(Errno::WOULDBLOCK) => Err(ImportError::Running(path.to_owned())),
        Err(error) => Err(ImportError::io("locking", database, error.into())),
    }
}

/// This member's name and URLs: from the database if present, otherwise from the WAL.
fn own(
    database: &BackupFile,
    log: &EtcdLog,
    peer_urls: &[String],
) -> Result<StoredMember, ImportError> {
    let stored = database.members()?.into_iter().find(|member| member.id == log.member);
    let mut own = stored.or_else(|| log.members.get(&log.member).cloned()).unwrap_or_default();
    if own.peer_urls.is_empty() {
        own.peer_urls = peer_urls.to_vec();
    }
    Ok(own)
}
