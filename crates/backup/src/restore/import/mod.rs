//! Converts the data directory of a stopped etcd, shut down cleanly or not, to a Quorate data directory in place.

mod error;

use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};

use raft::{
    MemberInfo, RestoredMember, restored_cluster_id, restored_membership, restored_position,
};
use storage::{DataDir, LogPosition, StagedDir};
use store::{MemberAttributes, MemberId};

pub use error::ImportError;
use error::MultiMember;

use crate::etcd_dir::{EtcdData, EtcdDirError, lock, restored, v2_check};
use crate::format::free_space;
use crate::format::read::BackupFile;
use crate::format::records::StoredMember;
use crate::format::source::Source;
use crate::format::v2::V2Summary;
use crate::restore::disk_space;
use crate::restore::error::RestoreError;
use crate::restore::fill::{InitialState, fill};

/// `quoratectl takeover` creates this file in `member` once it has permanently stopped all other members. Of two voters,
/// each has every acknowledged write in its WAL.
pub(crate) const SURVIVOR: &str = "survivor";
/// `quoratectl takeover --undo` creates this file in `member` when it restores the data of the only member.
const HAS_SERVED: &str = "has-served";

/// An etcd data directory, holding the same lock that a running etcd takes.
pub struct EtcdDir {
    path: PathBuf,
    database: BackupFile,
    data: EtcdData,
    own: StoredMember,
    /// All members, including `own`, in the same order on each of them.
    members: Vec<StoredMember>,
    /// Whether this member continues a cluster that was serving, as opposed to a restored one.
    has_served: bool,
    /// Whether etcd's `snapshot restore` has made the directory, and no etcd has written to it since.
    is_restored: bool,
    version: Option<String>,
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
    /// What was not imported and remains only in `kept`, one line each.
    pub warnings: Vec<String>,
}

impl EtcdDir {
    /// Checks whether `path` is an etcd data directory, without changing it. `wal_dir` is searched if the WAL is not
    /// inside `path`. `peer_urls` is used if the member has not recorded its own.
    ///
    /// # Errors
    /// When it is an etcd data directory that cannot be imported: etcd is running, it has run there with other
    /// members, or the data is corrupt.
    pub fn find(
        path: &Path,
        wal_dir: Option<&Path>,
        peer_urls: &[String],
    ) -> Result<Option<Self>, ImportError> {
        let member = path.join("member");
        let database = member.join("snap/db");
        if !DataDir::holds_etcd_data(path) {
            return Ok(None);
        }
        let lock = lock(path, &database)?;
        let database = BackupFile::open(&database)?;
        let data = EtcdData::read(&member, wal_dir, &database)?;
        let mut data = data.ok_or_else(|| EtcdDirError::NoLog(path.to_owned()))?;
        let own = own(&database, &data, peer_urls)?;
        let restored = restored::members(&data.log);
        let is_restored = restored.is_some();
        let restored = restored.filter(|members| members.len() > 1);
        let voters = data.members.values().filter(|it| !it.is_learner).count();
        let is_survivor = voters == 2 && !own.is_learner && member.join(SURVIVOR).exists();
        let has_served =
            restored.is_none() && (data.log.has_run || member.join(HAS_SERVED).exists());
        if data.members.len() > 1 && restored.is_none() && !is_survivor {
            let wal_flag = wal_dir.map(|it| format!(" --etcd-wal-dir {}", it.display()));
            return Err(ImportError::MultiMember(Box::new(MultiMember {
                path: path.to_owned(),
                wal_flag: wal_flag.unwrap_or_default(),
                name: own.name,
                url: own.peer_urls.join(","),
                members: data.members.len(),
                end: data.end(),
            })));
        }
        if !data.members.is_empty() && !data.members.contains_key(&data.log.member) {
            return Err(ImportError::Removed(path.to_owned()));
        }
        // Here and not in the import, so that `quorate check` reports it too.
        let free_bytes = free_space::bytes_free(path)?.saturating_sub(data.log.pending_bytes());
        if let Some(shortage) =
            disk_space::shortage(&Source::open(&database, None)?, path, free_bytes)?
        {
            return Err(RestoreError::from(shortage).into());
        }
        data.warnings.extend(data.v2.finish());
        let version = database.storage_version()?.or(database.cluster_version()?);
        let members =
            restored.unwrap_or_else(|| vec![StoredMember { id: data.log.member, ..own.clone() }]);
        // After etcdctl 3.4's restore, the database still lists the members of the snapshot's cluster.
        let own =
            members.iter().find(|member| member.id == data.log.member).cloned().unwrap_or(own);
        let path = path.to_owned();
        Ok(Some(Self {
            path,
            database,
            data,
            own,
            members,
            has_served,
            is_restored,
            version,
            _lock: lock,
        }))
    }

    /// The ID of the member that the directory belongs to.
    pub fn member_id(&self) -> MemberId {
        MemberId(self.data.log.member)
    }

    /// The IDs, names and peer URLs of all members. There are several only in a restored cluster that has never run.
    pub fn members(&self) -> Vec<MemberInfo> {
        let info = |member: &StoredMember| MemberInfo {
            id: MemberId(member.id),
            name: member.name.clone(),
            peer_urls: member.peer_urls.clone(),
            ..MemberInfo::default()
        };
        self.members.iter().map(info).collect()
    }

    /// What an import would leave out, one line each.
    pub fn warnings(&self) -> &[String] {
        &self.data.warnings
    }

    /// Continues etcd's v2 index even if no v2 key was ever written, because clients may be waiting for the first one.
    /// The cluster then counts as a user of the v2 API.
    pub fn keep_v2_index(&mut self) {
        let data = &mut self.data;
        if self.has_served && data.v2.tree.index() < data.v2_index {
            data.v2.tree.restart_history(data.v2_index.next());
        }
    }

    /// Builds a Quorate data directory with the same name, IDs, URLs and revisions next to etcd's data, then swaps the
    /// two. `wal_dir` is for the new WAL. `now_s` (Unix seconds) goes into the name under which etcd's data is
    /// archived. Terms and indexes continue from etcd's. A restored directory gets a new cluster ID instead: etcd derives
    /// the ID of the snapshot's cluster again, which has had higher revisions. Blocks.
    ///
    /// A member that has served gets `client_urls`, so that its first start does not wait for more voters. The URLs in
    /// etcd's database do not show that: 3.5 omits them, and a restore by 3.4 keeps those of the old cluster.
    ///
    /// # Errors
    /// When the import fails, which leaves the directory unchanged.
    pub fn import(
        mut self,
        wal_dir: Option<&Path>,
        client_urls: &[String],
        now_s: u64,
    ) -> Result<Imported, ImportError> {
        let mut source = Source::open(&self.database, None)?;
        source.v2 = std::mem::take(&mut self.data.v2);
        let staged = StagedDir::begin(&self.path)?;
        let ids: Vec<MemberId> = self.members.iter().map(|member| MemberId(member.id)).collect();
        // Several members must start with the same membership, and do not know each other's incarnations yet.
        let incarnation = if ids.len() == 1 { Some(staged.incarnation()?) } else { None };
        let (cluster, position) = match incarnation {
            Some(_) if !self.is_restored => (self.data.log.cluster, self.next_position()?),
            Some(incarnation) => (restored_cluster_id(&ids, &incarnation.0), restored_position()),
            None => (restored_cluster_id(&ids, &restored::checksum(&source)?), restored_position()),
        };
        let members = self.members.iter().map(|member| RestoredMember {
            id: MemberId(member.id),
            peer_urls: member.peer_urls.clone(),
            incarnation,
        });
        let attributes = self.members.iter().map(|member| MemberAttributes {
            member: MemberId(member.id),
            name: member.name.clone(),
            client_urls: if self.has_served { client_urls.to_vec() } else { Vec::new() },
        });
        let (members, attributes): (Vec<_>, Vec<_>) = (members.collect(), attributes.collect());
        let replayed = self.data.log.pending();
        let initial_state = InitialState {
            position,
            membership: &|_| restored_membership(&members, position, lineage::Record::default()),
            members: &attributes,
            // Replay needs the alarms, because they were active when etcd applied the pending entries.
            has_alarms: replayed > 0,
        };
        let directory = staged.database_directory();
        let mut revision = fill(&source, &directory, &initial_state)?.revision;
        if replayed > 0 {
            revision = self.data.replay(&directory)?.revision;
        }
        staged.identify(cluster, self.member_id(), wal_dir)?;
        let kept = staged.replace_etcd_member(now_s)?;
        Ok(Imported { kept, revision, replayed, warnings: self.data.warnings })
    }

    /// A log position beyond every term and index that etcd has reported to a client.
    fn next_position(&self) -> Result<LogPosition, ImportError> {
        let (log, applied) = (&self.data.log, self.database.applied_index()?.unwrap_or(0));
        let (_, last_index) = log.end;
        let index = last_index.max(log.snapshot.index).max(applied);
        Ok(LogPosition { term: log.term, index: index.saturating_add(1) })
    }

    /// Whether the newest snapshot of a stopped etcd has keys of the v2 API, or its log writes some.
    ///
    /// # Errors
    /// When its etcd runs, or something is missing or damaged.
    pub fn has_v2_keys(path: &Path, wal_dir: Option<&Path>) -> Result<bool, ImportError> {
        Ok(v2_check::has_v2_keys(path, wal_dir)?)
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
        let (id, v2) = (self.data.log.member, V2Summary::of(&self.data.v2.tree));
        write!(f, "member {} ({id:x}) of etcd {version}, {mb} MB{v2}", self.own.name)?;
        match self.members.len() {
            1 => Ok(()),
            count => write!(f, ", restored as one of {count} members"),
        }
    }
}

/// This member's name and URLs. The WAL has the newest peer URLs, and the database has the rest if etcd has run.
fn own(
    database: &BackupFile,
    data: &EtcdData,
    peer_urls: &[String],
) -> Result<StoredMember, ImportError> {
    let logged = data.members.get(&data.log.member).cloned().unwrap_or_default();
    let stored = database.members()?.into_iter().find(|member| member.id == data.log.member);
    let mut own = stored.unwrap_or_else(|| logged.clone());
    if !logged.peer_urls.is_empty() {
        own.peer_urls = logged.peer_urls;
    } else if own.peer_urls.is_empty() {
        own.peer_urls = peer_urls.to_vec();
    }
    Ok(own)
}
