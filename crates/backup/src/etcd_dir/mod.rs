//! The data directory of an etcd that was stopped, in order or by force, made into one of ours in its place.
//!
//! - [`mod@log`], [`segment`], [`messages`]: etcd's log, which may have what its database does not have yet
//! - [`v2`]: whether there were keys that are left out
//! - [`commands`], [`mod@replay`]: those entries, applied by our store
//! - here: finding the directory, and the steps of the import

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

use crate::error::RestoreError;
use crate::fill::{Beginning, fill};
use crate::read::BackupFile;
use crate::records::StoredMember;
use crate::room;
use crate::source::Source;

/// The data of an etcd member, locked as a running etcd locks them.
pub struct EtcdDir {
    path: PathBuf,
    database: BackupFile,
    log: EtcdLog,
    own: StoredMember,
    version: Option<String>,
    has_v2_keys: bool,
    _lock: File,
}

/// What came of an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Imported {
    /// Where etcd's data are now.
    pub kept: PathBuf,
    /// The revision the member begins with: the one at which etcd ended.
    pub revision: i64,
    /// Entries of etcd's log that its database did not have.
    pub replayed: usize,
    /// There were keys of the v2 API, which are only in what is kept.
    pub lacks_v2_keys: bool,
}

impl EtcdDir {
    /// Looks whether a data directory is that of an etcd member, and changes nothing. `wal_dir` is where its
    /// log may be if it is not in there; `peer_urls` are for a member that has not written down its own.
    ///
    /// # Errors
    /// When it is one and cannot be imported: its etcd runs, it has others beside it, something is damaged.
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
            return Err(ImportError::Several {
                path: path.to_owned(),
                name: own.name,
                url: own.peer_urls.join(","),
                members: log.members.len(),
            });
        }
        let version = database.storage_version()?.or(database.cluster_version()?);
        let has_v2_keys = log.has_v2_writes
            || v2::are_in(&snapshots)
                .map_err(|error| ImportError::io("reading", &snapshots, error))?;
        let path = path.to_owned();
        Ok(Some(Self { path, database, log, own, version, has_v2_keys, _lock: lock }))
    }

    /// Makes a member of ours out of it, with the same name, ids, URLs and revisions, beside it, and then
    /// lets the two change places. `wal_dir` is for the new log; `now_s` the time, seconds since 1970, for
    /// the name under which etcd's data are kept. Blocks.
    ///
    /// # Errors
    /// The directory is as it was then.
    pub fn import(self, wal_dir: Option<&Path>, now_s: u64) -> Result<Imported, ImportError> {
        let free_bytes = room::bytes_free(&self.path)?;
        let free_bytes = free_bytes.saturating_sub(self.log.pending_bytes());
        let source = Source::open(&self.database, None)?;
        room::check(&source, &self.path, free_bytes)?.map_err(RestoreError::from)?;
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
        let beginning = Beginning {
            membership: restored_membership(&[member]),
            members: &[attributes],
            bump: None,
            // What the log has was done while they stood.
            has_alarms: replayed > 0,
        };
        let directory = staged.database_directory();
        let mut revision =
            fill(&Source::open(&self.database, None)?, &directory, &beginning)?.revision;
        if replayed > 0 {
            revision = replay(&self.log, &directory)?;
        }
        staged.identify(self.log.cluster, id, wal_dir)?;
        let kept = staged.put_in_place_of_etcd(now_s)?;
        Ok(Imported { kept, revision, replayed, lacks_v2_keys: self.has_v2_keys })
    }

    /// Whether [`Self::resume`] has something to do. Changes nothing.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn is_interrupted(path: &Path) -> Result<bool, ImportError> {
        Ok(StagedDir::waits(path)?)
    }

    /// Ends an import that was interrupted when all was made and etcd's data were aside. Whether there was one.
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

/// What this member is called and where it is reached: its database knows best, then its log.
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
