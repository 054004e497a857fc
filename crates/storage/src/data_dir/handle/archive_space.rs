//! Disk space that earlier members take, and giving it to a new member that would not fit otherwise.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use host::files::free_bytes;

use super::DataDir;
use crate::backend::files::is_history;
use crate::data_dir::error::DataDirError;
use crate::data_dir::names::{MEMBER, PARTS};
use crate::data_dir::state::{BootRecord, MemberFiles};
use crate::data_dir::{layout, log_location};

/// The disk of the database, as a new member of one cluster would find it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskSpace {
    /// Free bytes.
    pub free_bytes: u64,
    /// What [`DataDir::empty_archives`] could free, once the current member is archived too.
    pub redundant_bytes: u64,
    /// The size of the largest member directory counted in `redundant_bytes`.
    pub former_bytes: u64,
}

impl DataDir {
    /// Measures the disk for a new member of `cluster`.
    ///
    /// # Errors
    /// When the directory cannot be listed.
    pub fn disk_space(&self, cluster: u64) -> Result<DiskSpace, DataDirError> {
        let members = self.archives()?.into_iter().chain([self.path.join(MEMBER)]);
        let disk = layout::database_disk(&self.path);
        let sizes: Vec<u64> = members
            .filter(|member| is_redundant(member, cluster))
            .map(|member| data_bytes(&self.path, &member, &disk))
            .collect();
        Ok(DiskSpace {
            free_bytes: free_bytes(&disk),
            redundant_bytes: sizes.iter().sum(),
            former_bytes: sizes.iter().copied().max().unwrap_or_default(),
        })
    }

    /// Deletes the log and the database of redundant archives in `path`, oldest first, until `wanted_bytes` are
    /// free; returns the bytes deleted. To be called only when a quorum of `cluster` has admitted the new
    /// member. An archive keeps its identity, so the directory still never bootstraps a cluster.
    ///
    /// # Errors
    /// When an archive cannot be listed or deleted.
    pub fn empty_archives(
        path: &Path,
        cluster: u64,
        wanted_bytes: u64,
    ) -> Result<u64, DataDirError> {
        let (archives, disk) = (layout::archives(path)?, layout::database_disk(path));
        let mut deleted = 0;
        for archive in archives.iter().filter(|archive| is_redundant(archive, cluster)) {
            if free_bytes(&disk) >= wanted_bytes {
                break;
            }
            deleted += data_bytes(path, archive, &disk);
            layout::remove_parts(path, &layout::name_of(archive))?;
        }
        Ok(deleted)
    }
}

/// Whether a quorum of `cluster` has every acknowledged write of this member. A member of a cluster before a
/// recovery may hold writes that nobody else has, and so may one whose disk was rolled back or whose history forked.
pub(super) fn is_redundant(member: &Path, cluster: u64) -> bool {
    let files = MemberFiles::at(member);
    let Ok(Some(identity)) = files.identity() else { return false };
    if identity.cluster_id != cluster {
        return false;
    }
    let marks = [BootRecord::RolledBack, BootRecord::Forked, BootRecord::Diverged];
    marks.into_iter().all(|mark| files.lacks_boot_record(mark))
}

/// The size of the database and the log, as far as they are on the file system of `disk`. An archive does not
/// count what it shares with the current member of the data directory `path`.
fn data_bytes(path: &Path, member: &Path, disk: &Path) -> u64 {
    let device = |path: &Path| fs::metadata(path).ok().map(|found| found.dev());
    let folders = PARTS.map(|name| member.join(name));
    let here = folders
        .iter()
        .filter(|folder| !log_location::is_dedicated(folder) && device(folder) == device(disk));
    let own = here.filter(|folder| member == path.join(MEMBER) || !layout::is_live(path, folder));
    let entries = own.flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
    // Other directories in a fixed `snap` belong to archives.
    let with_history = entries.flat_map(|entry| {
        let is_history = is_history(&layout::name_of(&entry));
        let inner = is_history.then(|| fs::read_dir(&entry)).into_iter().flatten().flatten();
        inner.flatten().map(|file| file.path()).chain([entry])
    });
    let files = with_history.filter_map(|entry| fs::symlink_metadata(entry).ok());
    files.filter(fs::Metadata::is_file).map(|file| file.len()).sum()
}

#[cfg(test)]
mod tests {
    use store::MemberId;

    use super::*;
    use crate::data_dir::names::DATABASE;

    #[test]
    fn only_redundant_archives_are_emptied_and_only_when_disk_space_is_low() {
        let place = tempfile::tempdir().unwrap();
        let open = || DataDir::open(place.path()).unwrap();
        let archives = [
            (1, 6, None),
            (2, 7, Some(BootRecord::RolledBack)),
            (3, 7, Some(BootRecord::Forked)),
            (4, 7, None),
        ]
        .map(|(id, cluster, record)| {
            let directory = open();
            directory.create_identity(cluster, MemberId(id)).unwrap();
            fs::create_dir(directory.database_directory()).unwrap();
            fs::write(directory.database_directory().join("1.db"), [0; 100]).unwrap();
            if let Some(record) = record {
                directory.set_boot_record(record, Some("1 1")).unwrap();
            }
            directory.archive(id).unwrap()
        });
        assert_eq!(open().disk_space(7).unwrap().redundant_bytes, 100);
        assert_eq!(DataDir::empty_archives(place.path(), 7, 0).unwrap(), 0);
        assert_eq!(DataDir::empty_archives(place.path(), 7, u64::MAX).unwrap(), 100);
        assert_eq!(archives.map(|it| it.join(DATABASE).exists()), [true, true, true, false]);
        assert_eq!(open().past().unwrap().and_then(|past| past.cluster), Some(7));
    }
}
