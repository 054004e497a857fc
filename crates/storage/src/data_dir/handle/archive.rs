//! Archives of removed members' data, kept until the new member is a voter or needs the disk space.
//!
//! An archive is the folder `member` under another name, `member.old-<unix seconds>-<member id>`,
//! inside the data directory; layout.rs says where.

use std::fs;
use std::path::{Path, PathBuf};

use super::DataDir;
use super::archive_space::is_redundant;
use crate::data_dir::error::DataDirError;
use crate::data_dir::layout;
use crate::data_dir::names::{
    ARCHIVE_PREFIX, DATABASE, LOCK, LOG, MEMBER, PARTS, RECOVERING, UNFINISHED, archive_time_s,
    is_archive, is_replaced,
};
use crate::data_dir::state::{IncarnationPurpose, MemberFiles, Note, Relation};
use crate::data_dir::switch::{MemberLock, Switch};

/// Archives that [`DataDir::prune_archives`] keeps.
pub const ARCHIVES_KEPT: usize = 2;

/// Evidence that a directory has held a member or sent a join request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PriorMembership {
    /// The cluster of the last member. `None` if there was only a join request, or the archive's identity is
    /// unreadable.
    pub cluster: Option<u64>,
}

/// Where an archived member has its data.
#[derive(Clone, Debug)]
pub struct ArchivedMember {
    /// The directory of the database.
    pub database: PathBuf,
    /// The directory of the raft log.
    pub log: PathBuf,
    /// `None` if the identity file cannot be read.
    pub cluster_id: Option<u64>,
}

impl ArchivedMember {
    /// `None` unless `path` is a directory `member.old-*` or `member.before-recovery-*`. No process writes to those.
    pub fn at(path: &Path) -> Option<Self> {
        let name = layout::name_of(path);
        let has_archive_name = is_archive(&name) || is_replaced(&name);
        if !path.is_dir() || !has_archive_name {
            return None;
        }
        Some(Self::of_member(path))
    }

    pub(super) fn of_member(path: &Path) -> Self {
        let identity = MemberFiles::at(path).identity().ok().flatten();
        let cluster_id = identity.map(|identity| identity.cluster_id);
        Self { database: path.join(DATABASE), log: path.join(LOG), cluster_id }
    }
}

impl DataDir {
    /// Archives the member's data and releases the directory, which is new when it is next opened. `now_s` is the
    /// time in Unix seconds, used in the archive's name. Names order the archives, so if the clock has not passed
    /// the newest one, the second after that is used.
    ///
    /// # Errors
    /// When it belongs to no member, or cannot be renamed.
    pub fn archive(self, now_s: u64) -> Result<PathBuf, DataDirError> {
        let newest_s =
            self.archives()?.pop().and_then(|path| archive_time_s(path.file_name()?.to_str()?));
        self.archive_at(newest_s.map_or(now_s, |newest_s| now_s.max(newest_s.saturating_add(1))))
    }

    fn archive_at(self, time_s: u64) -> Result<PathBuf, DataDirError> {
        let Some(identity) = self.identity() else {
            return Err(DataDirError::NoIdentity { path: self.path.clone() });
        };
        // Without `member` next to it, an unfinished replacement would look complete and be swapped in.
        layout::remove(&self.path, RECOVERING)?;
        layout::remove(&self.path, UNFINISHED)?;
        let name = format!("{ARCHIVE_PREFIX}{time_s}-{:016x}", identity.member_id.0);
        Switch { archive: Some(name.clone()), install: None }.run(&self.path, MemberLock::Held)?;
        Ok(layout::locate(&self.path, &name))
    }

    /// Deletes the files of a directory that has no member yet, and releases it. Archives, mounts and links stay.
    ///
    /// # Errors
    /// When it has an identity, or a file cannot be deleted.
    pub fn clear(self) -> Result<(), DataDirError> {
        if self.identity().is_some() {
            return Err(DataDirError::HasIdentity { path: self.path.clone() });
        }
        let member = self.path.join(MEMBER);
        for name in layout::movable(&member)? {
            let entry = member.join(&name);
            if PARTS.contains(&name.as_str()) && layout::is_fixed(&entry) {
                let names = layout::movable(&entry)?;
                names.iter().try_for_each(|name| layout::remove_tree(&entry.join(name)))?;
            } else {
                layout::remove_tree(&entry)?;
            }
        }
        if layout::is_plain(&self.path) {
            layout::remove_tree(&member.join(LOCK))?;
            // NFS keeps a deleted file while it is open. A `member` without data is harmless.
            drop(self);
            let _ = fs::remove_dir(&member);
        }
        Ok(())
    }

    /// The newest archive, if it holds the data from before a recovery and nothing has replaced them: the
    /// directory has no member, or one of the recovered cluster that has never received its membership.
    ///
    /// # Errors
    /// When the directory or the archive cannot be read.
    pub fn unreplaced_archive(&self) -> Result<Option<PathBuf>, DataDirError> {
        let Some(newest) = self.archives()?.pop() else { return Ok(None) };
        let archived = MemberFiles::at(&newest);
        let Some(successor_cluster) = archived.related_cluster(Relation::Successor)? else {
            return Ok(None);
        };
        // A member writes this note once it has received its membership.
        let has_data = |files: &MemberFiles| files.has_note(Note::Peers);
        if let Some(identity) = self.identity() {
            let is_of_other_cluster = identity.cluster_id != successor_cluster.cluster;
            if is_of_other_cluster || has_data(&self.files())? {
                return Ok(None);
            }
        }
        if !has_data(&archived)? {
            return Ok(None);
        }
        Ok(Some(newest))
    }

    /// Makes `archive` the member again and gives the directory up. A member that is there becomes the oldest
    /// archive, so a crash in between leaves `archive` the newest.
    ///
    /// # Errors
    /// When a folder cannot be renamed.
    pub fn restore_archive(self, archive: &Path) -> Result<(), DataDirError> {
        let path = self.path.clone();
        if self.identity().is_some() {
            self.archive_at(0)?;
        } else {
            self.clear()?;
        }
        Switch { archive: None, install: Some(layout::name_of(archive)) }
            .run(&path, MemberLock::NotHeld)
    }

    /// The archives, oldest first.
    ///
    /// # Errors
    /// When the directory cannot be listed.
    pub fn archives(&self) -> Result<Vec<PathBuf>, DataDirError> {
        layout::archives(&self.path)
    }

    /// The directory's history: `None` if it has never held a member or sent a join request. A directory with a
    /// history must not bootstrap a cluster.
    ///
    /// # Errors
    /// When the directory or the newest archive cannot be read.
    pub fn past(&self) -> Result<Option<PriorMembership>, DataDirError> {
        if let Some(newest) = self.archives()?.pop() {
            let cluster = match MemberFiles::at(&newest).identity() {
                Ok(identity) => identity.map(|identity| identity.cluster_id),
                // Only the existence of the archive matters.
                Err(DataDirError::Damaged { .. } | DataDirError::Newer { .. }) => None,
                Err(error) => return Err(error),
            };
            return Ok(Some(PriorMembership { cluster }));
        }
        if self.files().incarnation(IncarnationPurpose::Claim)?.is_some() {
            return Ok(Some(PriorMembership { cluster: None }));
        }
        Ok(None)
    }

    /// Deletes all archives but [`ARCHIVES_KEPT`], and all members that a recovery has replaced but the newest. The
    /// newest archive stays, for [`Self::past`]. Of the others, those that may hold the only copy of a write go last.
    /// Call this only once the current member is a voter.
    ///
    /// # Errors
    /// When one cannot be deleted.
    pub fn prune_archives(&self) -> Result<(), DataDirError> {
        let mut archives = self.archives()?;
        let surplus = archives.len().saturating_sub(ARCHIVES_KEPT);
        archives.pop();
        if let Some(identity) = self.identity() {
            let may_be_only_copy = |archive: &PathBuf| !is_redundant(archive, identity.cluster_id);
            archives.sort_by_cached_key(may_be_only_copy);
        }
        for archive in &archives[..surplus] {
            layout::remove(&self.path, &layout::name_of(archive))?;
            tracing::info!(archive = %archive.display(), "deleted an old archive");
        }
        self.prune_replaced()
    }
}
