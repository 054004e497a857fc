//! Records of the clusters that a recovery from quorum loss links to this directory's cluster:
//!
//! - The successor was recovered by another member and supersedes this cluster. This directory's data is not part of it,
//!   and the next start sends it a join request.
//! - The parent is the cluster that this member was recovered from. Until this member's first start, the parent's
//!   other members may come back and form a quorum without it.

use std::fs;
use std::io;
use std::path::Path;

use super::{DataDir, DataDirError, MEMBER, Switch, sealed};

/// The successor's file.
pub(super) const SUCCESSOR: &str = "heir";

/// The parent's file, removed at the first start.
pub(super) const PARENT: &str = "parent";

/// Addresses that are kept; a cluster has a few.
const PEER_URLS_MAX: usize = 64;

/// A cluster and where its members were reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownCluster {
    /// The cluster ID.
    pub cluster: u64,
    /// Addresses of members.
    pub peer_urls: Vec<String>,
}

impl KnownCluster {
    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().skip(1);
        let cluster = u64::from_str_radix(lines.next()?.strip_prefix("cluster ")?, 16).ok()?;
        let peer_urls = lines.map(|line| line.strip_prefix("peer ").map(str::to_owned));
        Some(Self { cluster, peer_urls: peer_urls.collect::<Option<_>>()? })
    }
}

fn title(file: &str) -> String {
    format!("quorate {file} 1")
}

pub(super) fn write(member: &Path, file: &str, known: &KnownCluster) -> Result<(), DataDirError> {
    let urls = known.peer_urls.iter().take(PEER_URLS_MAX).map(|url| format!("peer {url}\n"));
    let urls: String = urls.collect();
    let text = format!("{}\ncluster {:016x}\n{urls}", title(file), known.cluster);
    sealed::write(&member.join(file), &text)
}

pub(super) fn read(member: &Path, file: &str) -> Result<Option<KnownCluster>, DataDirError> {
    let path = member.join(file);
    let Some(text) = sealed::read(&path)? else { return Ok(None) };
    if text.lines().next() != Some(&title(file)) {
        return Err(DataDirError::Newer { path });
    }
    let reason = "the cluster ID is missing or invalid".to_owned();
    KnownCluster::parse(&text).map(Some).ok_or(DataDirError::Damaged { path, reason })
}

impl DataDir {
    /// Durably records that `successor_cluster` supersedes this directory's cluster, or the one that it was going to bootstrap.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn record_successor(&self, successor_cluster: &KnownCluster) -> Result<(), DataDirError> {
        write(&self.path.join(MEMBER), SUCCESSOR, successor_cluster)?;
        sealed::sync_directory(&self.path)
    }

    /// The cluster that supersedes this directory's, until that cluster has granted it a membership.
    ///
    /// # Errors
    /// When that cannot be read.
    pub fn successor_cluster(&self) -> Result<Option<KnownCluster>, DataDirError> {
        let identity = self.identity();
        let successor_cluster =
            match (read(&self.path.join(MEMBER), SUCCESSOR)?, self.archives()?.pop()) {
                (None, Some(newest)) if identity.is_none() => read(&newest, SUCCESSOR)?,
                (successor_cluster, _) => successor_cluster,
            };
        Ok(successor_cluster.filter(|successor_cluster| {
            identity.is_none_or(|identity| identity.cluster_id != successor_cluster.cluster)
        }))
    }

    /// The cluster that the member of a data directory was recovered from, with one address of each other
    /// member, until [`Self::forget_parent`]. Like [`Self::open`], first finishes an interrupted change of member,
    /// which may bring the record. Otherwise takes no lock.
    ///
    /// # Errors
    /// When the record cannot be read, or the change of member cannot be finished.
    pub fn parent(path: &Path) -> Result<Option<KnownCluster>, DataDirError> {
        Switch::resume(path)?;
        read(&path.join(MEMBER), PARENT)
    }

    /// Deletes the parent record. The recovered cluster then prevails, even if members of the old one come back.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn forget_parent(path: &Path) -> Result<(), DataDirError> {
        let parent = path.join(MEMBER).join(PARENT);
        match fs::remove_file(&parent) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(DataDirError::io("removing", &parent, &error))
            }
            _ => sealed::sync_directory(&path.join(MEMBER)),
        }
    }
}

#[cfg(test)]
mod tests {
    use store::MemberId;

    use super::super::MembershipStatus;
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
