//! Records of the clusters that a recovery from quorum loss links to this directory's cluster:
//!
//! - The successor was recovered by another member and supersedes this cluster. This directory's data is not part of it,
//!   and the next start sends it a join request.
//! - The parent is the cluster that this member was recovered from. Until this member's first start, the parent's
//!   other members may come back and form a quorum without it.

use std::path::{Path, PathBuf};

use super::DataDir;
use super::archive::ArchivedMember;
use crate::data_dir::error::DataDirError;
use crate::data_dir::identity::{Identity, MembershipStatus};
use crate::data_dir::names::MEMBER;
use crate::data_dir::state::{BootRecord, KnownCluster, MemberFiles, Relation};
use crate::data_dir::switch::Switch;
use crate::data_dir::{layout, sealed};

/// The writes of a member that the cluster which goes on without it lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnsharedWrites {
    /// Both have the writes up to this revision.
    pub after_revision: i64,
    /// An upper bound; 0 in a record of release 0.6.
    pub count: u64,
    /// The Unix second at which the member first found them; `None` in a record of release 0.6.
    pub found_s: Option<u64>,
}

impl UnsharedWrites {
    fn read(files: &MemberFiles) -> Result<Option<Self>, DataDirError> {
        let line = files.boot_record(BootRecord::Diverged)?;
        let Some(after_revision) = line.and_then(|line| line.parse().ok()) else { return Ok(None) };
        let line = files.boot_record(BootRecord::DivergedWrites)?.unwrap_or_default();
        let mut numbers = line.split(' ').map_while(|word| word.parse().ok());
        Ok(Some(Self {
            after_revision,
            count: numbers.next().unwrap_or(0),
            found_s: numbers.next(),
        }))
    }
}

impl DataDir {
    /// What [`Self::record_unshared_writes`] has recorded.
    ///
    /// # Errors
    /// When that cannot be read.
    pub fn unshared_writes(&self) -> Result<Option<UnsharedWrites>, DataDirError> {
        UnsharedWrites::read(&self.files())
    }

    /// Durably records the member's unshared writes. The record moves into the archive.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn record_unshared_writes(&self, writes: UnsharedWrites) -> Result<(), DataDirError> {
        let found_s = writes.found_s.map(|time_s| time_s.to_string()).unwrap_or_default();
        self.set_boot_record(
            BootRecord::DivergedWrites,
            Some(&format!("{} {found_s}", writes.count)),
        )?;
        self.set_boot_record(BootRecord::Diverged, Some(&writes.after_revision.to_string()))
    }

    /// Durably records that `successor_cluster` supersedes this directory's cluster, or the one that it was going to bootstrap.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn record_successor(&self, successor_cluster: &KnownCluster) -> Result<(), DataDirError> {
        self.files().write_related_cluster(Relation::Successor, successor_cluster)?;
        sealed::sync_directory(&self.path)
    }

    /// Makes the member's directory usable again, once its cluster runs in its successor's place.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn forget_successor(&self) -> Result<(), DataDirError> {
        if self.boot_record(BootRecord::Diverged)?.is_some() {
            self.set_boot_record(BootRecord::Diverged, None)?;
        }
        let is_rolled_back = self.boot_record(BootRecord::RolledBack)?.is_some();
        if let Some(identity) = self.identity.lock().as_mut()
            && !is_rolled_back
        {
            let reinstated = Identity { standing: MembershipStatus::Member, ..*identity };
            self.update_identity(identity, reinstated)?;
        }
        self.files().remove_related_cluster(Relation::Successor)?;
        if self.boot_record(BootRecord::AwaitsRestore)?.is_some() {
            self.set_boot_record(BootRecord::AwaitsRestore, None)?;
        }
        Ok(())
    }

    /// The current member of a data directory, or else its newest archive, that has [`BootRecord::Diverged`]: its
    /// directory, its files and the recorded writes. Takes no lock, because no process writes to such a member.
    ///
    /// # Errors
    /// When the directory or a record cannot be read.
    pub fn diverged_member(
        path: &Path,
    ) -> Result<Option<(PathBuf, ArchivedMember, UnsharedWrites)>, DataDirError> {
        let mut members = layout::archives(path)?;
        members.push(path.join(MEMBER));
        for member in members.into_iter().rev() {
            if let Some(writes) = UnsharedWrites::read(&MemberFiles::at(&member))? {
                let files = ArchivedMember::of_member(&member);
                return Ok(Some((member, files, writes)));
            }
        }
        Ok(None)
    }

    /// The cluster that supersedes this directory's, until that cluster has granted it a membership.
    ///
    /// # Errors
    /// When that cannot be read.
    pub fn successor_cluster(&self) -> Result<Option<KnownCluster>, DataDirError> {
        let identity = self.identity();
        let mut recorded = self.files().related_cluster(Relation::Successor)?;
        let newest_archive = self.archives()?.pop();
        if recorded.is_none()
            && identity.is_none()
            && let Some(archive) = newest_archive
        {
            recorded = MemberFiles::at(&archive).related_cluster(Relation::Successor)?;
        }
        let Some(successor) = recorded else { return Ok(None) };
        let has_joined = identity.is_some_and(|identity| identity.cluster_id == successor.cluster);
        if has_joined {
            return Ok(None);
        }
        Ok(Some(successor))
    }

    /// The cluster that the member of a data directory was recovered from, with one address of each other
    /// member, until [`Self::forget_parent`]. Like [`Self::open`], first finishes an interrupted change of member,
    /// which may bring the record. Otherwise takes no lock.
    ///
    /// # Errors
    /// When the record cannot be read, or the change of member cannot be finished.
    pub fn parent(path: &Path) -> Result<Option<KnownCluster>, DataDirError> {
        Switch::resume(path)?;
        MemberFiles::current(path).related_cluster(Relation::Parent)
    }

    /// Deletes the parent record. The recovered cluster then prevails, even if members of the old one come back.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn forget_parent(path: &Path) -> Result<(), DataDirError> {
        MemberFiles::current(path).remove_related_cluster(Relation::Parent)
    }
}

#[cfg(test)]
mod tests {
    use store::MemberId;

    use super::*;

    #[test]
    fn successor_cluster_is_remembered_until_the_member_joins_it() {
        let place = tempfile::tempdir().unwrap();
        let open = || DataDir::open(place.path()).unwrap();
        let successor_cluster = KnownCluster {
            cluster: 8,
            peer_urls: vec!["http://a:1".to_owned(), "unix:///b c".into()],
        };
        open().create_identity(7, MemberId(1)).unwrap();
        assert_eq!(open().successor_cluster().unwrap(), None);
        open().record_successor(&successor_cluster).unwrap();
        open().retire(MembershipStatus::Removed).unwrap();
        assert_eq!(open().successor_cluster().unwrap(), Some(successor_cluster.clone()));
        // The archive still names the successor.
        open().archive(100).unwrap();
        assert_eq!(open().successor_cluster().unwrap(), Some(successor_cluster));
        open().create_identity(8, MemberId(2)).unwrap();
        assert_eq!(open().successor_cluster().unwrap(), None);
        // A member that is removed from the successor must not rejoin automatically.
        open().retire(MembershipStatus::Removed).unwrap();
        assert_eq!(open().successor_cluster().unwrap(), None);
    }

    #[test]
    fn empty_directory_can_record_a_successor_cluster() {
        let place = tempfile::tempdir().unwrap();
        let successor_cluster = KnownCluster { cluster: 8, peer_urls: Vec::new() };
        DataDir::open(place.path()).unwrap().record_successor(&successor_cluster).unwrap();
        let directory = DataDir::open(place.path()).unwrap();
        assert_eq!(directory.successor_cluster().unwrap(), Some(successor_cluster));
        directory.create_identity(8, MemberId(2)).unwrap();
        assert_eq!(directory.successor_cluster().unwrap(), None);
    }
}
