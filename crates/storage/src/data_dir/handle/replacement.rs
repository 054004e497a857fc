//! Builds the `member` directory of a recovered or restored cluster next to the current one, and swaps it in as a whole.
//!
//! ```text
//! member.recovering                  while it is made; complete when there is no member
//! member.before-recovery-<seconds>   the member that a recovery has replaced
//! ```
//!
//! In a plain layout (layout.rs), an interruption leaves either the old directory unchanged, or both directories complete under other names, which
//! [`DataDir::finish_replacement`] resolves. An unfinished replacement is removed before `member` is renamed for
//! any other reason.

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, lchown};
use std::path::{Path, PathBuf};

use host::files::free_bytes;
use linux::files::{sync_directory, unless_refused};
use store::MemberId;

use super::DataDir;
use crate::backend::Backend;
use crate::data_dir::disk::{self, PRIVATE};
use crate::data_dir::error::DataDirError;
use crate::data_dir::identity::{Identity, MembershipStatus};
use crate::data_dir::incarnation::Incarnation;
use crate::data_dir::names::{
    BACKUP_SCRATCH, DATABASE, LOCK, LOG, MEMBER, PARTS, RECOVERING, REPLACED_PREFIX,
    RESTORE_SCRATCH, replaced_time_s,
};
use crate::data_dir::state::{BootRecord, KnownCluster, MemberFiles, Relation};
use crate::data_dir::switch::{self, MemberLock, Switch};
use crate::data_dir::{layout, log_location, marker};
use crate::log::LogOptions;

/// Disk space for the new log, and for the database's growth while the rest of the old log is applied.
const COPY_HEADROOM_BYTES: u64 = 64 << 20;

/// A replacement `member` directory under construction.
pub struct Replacement {
    path: PathBuf,
    identity: Identity,
    /// The lock file, which becomes the member's lock.
    lock: fs::File,
}

impl Replacement {
    /// The identity of the recovered member.
    pub fn identity(&self) -> Identity {
        self.identity
    }

    /// Writes a boot record that takes effect together with the replacement.
    ///
    /// # Errors
    /// When that cannot be written.
    pub fn set_boot_record(&self, record: BootRecord, line: &str) -> Result<(), DataDirError> {
        MemberFiles::at(&self.path).write_boot_record(record, line)
    }

    /// The options for creating the replacement's raft log.
    pub fn log_options(&self) -> LogOptions {
        LogOptions::new(self.path.join(LOG))
    }

    /// The directory of the replacement's database.
    pub fn database_directory(&self) -> PathBuf {
        self.path.join(DATABASE)
    }
}

impl DataDir {
    /// How many more bytes of disk space a replacement needs; 0 if there is enough.
    pub fn missing_space_bytes(&self, database_bytes: u64) -> u64 {
        let free_bytes = free_bytes(&layout::database_disk(&self.path));
        (database_bytes + COPY_HEADROOM_BYTES).saturating_sub(free_bytes)
    }

    /// Starts a replacement for the same member in another cluster, with a copy of its database and no log.
    /// `peer_urls` has one address of each former peer. Removes any leftovers of an interrupted attempt.
    ///
    /// # Errors
    /// When this directory belongs to no member, or the copy cannot be made.
    pub fn begin_replacement(
        &self,
        cluster_id: u64,
        peer_urls: Vec<String>,
    ) -> Result<Replacement, DataDirError> {
        let Some(own) = self.identity() else {
            return Err(DataDirError::NoIdentity { path: self.path.clone() });
        };
        let log_root = log_location::root(&self.log_directory())?;
        let made = self.stage(cluster_id, own.member_id, log_root.as_deref())?;
        let parent = KnownCluster { cluster: own.cluster_id, peer_urls };
        MemberFiles::at(&made.path).write_related_cluster(Relation::Parent, &parent)?;
        Backend::copy(&self.database_directory(), &made.database_directory())?;
        Ok(made)
    }

    /// A free path to restore a backup to; what an interrupted restore or recovery has left is removed.
    ///
    /// # Errors
    /// When that cannot be removed.
    pub fn clear_scratch(&self) -> Result<PathBuf, DataDirError> {
        layout::remove(&self.path, RECOVERING)?;
        let path = self.scratch();
        layout::remove_tree(&path).map(|()| path)
    }

    fn scratch(&self) -> PathBuf {
        scratch(&self.path, BACKUP_SCRATCH)
    }

    /// A free path in the data directory `path`, to which a snapshot is restored while the member runs or waits. Needs
    /// no lock, because the member itself never uses that path.
    ///
    /// # Errors
    /// When the directory has no `member`, or what an earlier restore has left cannot be removed.
    pub fn clear_restore_scratch(path: &Path) -> Result<PathBuf, DataDirError> {
        let member = path.join(MEMBER);
        fs::metadata(&member).map_err(|error| DataDirError::io("reading", &member, &error))?;
        let scratch = scratch(path, RESTORE_SCRATCH);
        layout::remove_tree(&scratch).map(|()| scratch)
    }

    /// Where the database is after a restore to [`Self::clear_restore_scratch`].
    pub fn restore_scratch_database_directory(path: &Path) -> PathBuf {
        scratch(path, RESTORE_SCRATCH).join(MEMBER).join(DATABASE)
    }

    /// Moves what was restored to [`Self::clear_restore_scratch`] to where [`Self::begin_first_member`] finds it.
    ///
    /// # Errors
    /// When it is missing, or cannot be renamed.
    pub fn adopt_restore_scratch(&self) -> Result<(), DataDirError> {
        let restored = scratch(&self.path, RESTORE_SCRATCH);
        fs::rename(&restored, self.clear_scratch()?)
            .map_err(|error| DataDirError::io("renaming", &restored, &error))
    }

    /// Where the database is after a restore to [`Self::clear_scratch`].
    pub fn scratch_database_directory(&self) -> PathBuf {
        self.scratch().join(MEMBER).join(DATABASE)
    }

    /// Starts the first member of a cluster in this directory. The member gets the database that was restored to
    /// [`Self::clear_scratch`], if any, and no log. `dedicated` is the directory for a log on its own disk, unless a
    /// present member has one.
    ///
    /// # Errors
    /// When this directory cannot be written.
    pub fn begin_first_member(
        &self,
        cluster_id: u64,
        member_id: MemberId,
        dedicated: Option<&Path>,
    ) -> Result<Replacement, DataDirError> {
        let present_root = match self.identity() {
            Some(_) => log_location::root(&self.log_directory())?,
            None => None,
        };
        let log_root =
            present_root.as_deref().or(log_location::unless_default(&self.path, dedicated));
        let made = self.stage(cluster_id, member_id, log_root)?;
        let restored = self.scratch_database_directory();
        if disk::is_there(&restored)? {
            switch::move_contents(&restored, &made.database_directory())?;
            layout::remove_tree(&self.scratch())?;
        }
        Ok(made)
    }

    fn stage(
        &self,
        cluster_id: u64,
        member_id: MemberId,
        log_root: Option<&Path>,
    ) -> Result<Replacement, DataDirError> {
        layout::remove(&self.path, RECOVERING)?;
        let path = layout::make(&self.path, RECOVERING, &PARTS)?;
        let database = path.join(DATABASE);
        fs::DirBuilder::new()
            .recursive(true)
            .mode(PRIVATE)
            .create(&database)
            .map_err(|error| DataDirError::io("making", &database, &error))?;
        let lock = disk::lock(&self.path, &path.join(LOCK))?;
        let identity = identity(cluster_id, member_id, self.draw()?);
        // Write the identity before creating an external log directory, because cleanup finds that through it.
        MemberFiles::at(&path).write_identity(&identity)?;
        if let Some(root) = log_root {
            // The symlink is missing because the log has not been created yet.
            let begins = Identity { has_log: false, ..identity };
            log_location::settle(&path.join(LOG), root, &begins)?;
        }
        Ok(Replacement { path, identity, lock })
    }

    /// Puts the result of [`Self::begin_first_member`] in place, if there is no member, and releases the directory. The
    /// log and the database must be closed.
    ///
    /// # Errors
    /// When something cannot be written or renamed; see [`Self::finish_replacement`].
    pub fn install(self, made: Replacement) -> Result<(), DataDirError> {
        let path = self.path.clone();
        self.settle(&made)?;
        self.clear()?;
        Switch { archive: None, install: Some(RECOVERING.to_owned()) }
            .run(&path, MemberLock::NotHeld)
    }

    fn settle(&self, made: &Replacement) -> Result<(), DataDirError> {
        marker::write(&made.database_directory())?;
        let member = self.path.join(MEMBER);
        let owner =
            fs::metadata(&member).map_err(|error| DataDirError::io("reading", &member, &error))?;
        settle(&made.path, (owner.uid(), owner.gid()))
    }

    /// Swaps in the replacement, whose log and database must be closed, and returns the path of the old directory.
    /// `now_s` is the time in Unix seconds, used in that name. Afterwards `self` describes the old directory and
    /// must only be dropped.
    ///
    /// # Errors
    /// When something cannot be written or renamed; see [`Self::finish_replacement`].
    pub fn replace(&self, made: Replacement, now_s: u64) -> Result<PathBuf, DataDirError> {
        self.settle(&made)?;
        // The newest name stays the highest, also within one second and after the clock was set back.
        let newest_s = self.replaced_at()?.pop();
        let time_s = newest_s.map_or(now_s, |newest_s| now_s.max(newest_s.saturating_add(1)));
        let kept = format!("{REPLACED_PREFIX}{time_s}");
        let install = Some(RECOVERING.to_owned());
        Switch { archive: Some(kept.clone()), install }.run(&self.path, MemberLock::Held)?;
        drop(made.lock);
        Ok(layout::locate(&self.path, &kept))
    }

    /// Deletes the members that recoveries have replaced, except for the newest, which has the data from before the
    /// last recovery.
    pub(super) fn prune_replaced(&self) -> Result<(), DataDirError> {
        let mut times_s = self.replaced_at()?;
        times_s.pop();
        times_s.iter().try_for_each(|time_s| {
            layout::remove(&self.path, &format!("{REPLACED_PREFIX}{time_s}"))
        })
    }

    /// The times in the names of the replaced members, oldest first.
    fn replaced_at(&self) -> Result<Vec<u64>, DataDirError> {
        let names = [disk::names(&self.path)?, disk::names(&self.path.join(MEMBER))?];
        let mut times_s: Vec<u64> =
            names.iter().flatten().filter_map(|name| replaced_time_s(name)).collect();
        times_s.sort_unstable();
        // If `member` is a link, the data directory has a link to each archive in it.
        times_s.dedup();
        Ok(times_s)
    }

    /// Ends a [`Self::replace`] or [`Self::install`] that was interrupted after its first rename; false when none was.
    ///
    /// # Errors
    /// When the folder is in use, or cannot be renamed.
    pub fn finish_replacement(path: &Path) -> Result<bool, DataDirError> {
        if let Some(finished) = Switch::resume(path)? {
            return Ok(finished.installs(RECOVERING));
        }
        let made = path.join(RECOVERING);
        if disk::is_there(&path.join(MEMBER))? || !disk::is_there(&made)? {
            return Ok(false);
        }
        let _lock = disk::lock(path, &made.join(LOCK))?;
        Switch { archive: None, install: Some(RECOVERING.to_owned()) }
            .run(path, MemberLock::NotHeld)?;
        Ok(true)
    }
}

/// The scratch directory `name` of the data directory `path`, on the disk of the database.
fn scratch(path: &Path, name: &str) -> PathBuf {
    let database = path.join(MEMBER).join(DATABASE);
    if layout::is_fixed(&database) { database.join(name) } else { path.join(MEMBER).join(name) }
}

fn identity(cluster_id: u64, member_id: MemberId, incarnation: Incarnation) -> Identity {
    let standing = MembershipStatus::Member;
    Identity { cluster_id, member_id, incarnation, has_log: true, standing }
}

/// Fsyncs everything under `path` and gives it to the old directory's owner, because the operator who runs a
/// recovery is often a different user than the service.
fn settle(path: &Path, owner: (u32, u32)) -> Result<(), DataDirError> {
    let at = |error: io::Error| DataDirError::io("syncing", path, &error);
    let found = fs::symlink_metadata(path).map_err(at)?;
    if (found.uid(), found.gid()) != owner {
        // A mount point often belongs to root, and the service cannot give its files away.
        unless_refused(lchown(path, Some(owner.0), Some(owner.1))).map_err(at)?;
    }
    if found.is_symlink() {
        // The symlink points to the log or the database on another disk.
        return settle(&path.canonicalize().map_err(at)?, owner);
    }
    if found.is_dir() {
        for entry in fs::read_dir(path).map_err(at)? {
            settle(&entry.map_err(at)?.path(), owner)?;
        }
        return sync_directory(path).map_err(at);
    }
    fs::File::open(path).and_then(|file| file.sync_all()).map_err(at)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data_dir::names::IDENTITY;
    use crate::data_dir::sealed;
    use crate::log::Log;

    const OWN: MemberId = MemberId(5);

    /// A member that has run, with its log outside if `root` is given.
    fn member(path: &Path, root: Option<&Path>) -> DataDir {
        let data = DataDir::open(path).unwrap();
        data.create_identity(7, OWN).unwrap();
        data.open_log(root, LogOptions::new("")).unwrap().0.close();
        Backend::open(crate::BackendOptions::new(data.database_directory())).unwrap().close();
        data
    }

    fn replacement(data: &DataDir) -> Replacement {
        let made = data.begin_replacement(8, vec!["http://b:1".to_owned()]).unwrap();
        Log::open(made.log_options()).unwrap().0.close();
        made
    }

    fn names(path: &Path) -> Vec<String> {
        let names = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().file_name());
        let mut names: Vec<_> = names.map(|name| name.into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn recoveries_keep_their_order_whatever_the_clock_says() {
        let place = tempfile::tempdir().unwrap();
        drop(member(place.path(), None));
        for (now_s, named_s) in [(100, 100), (100, 101), (20, 102), (300, 300)] {
            let data = DataDir::open(place.path()).unwrap();
            let kept = data.replace(replacement(&data), now_s).unwrap();
            assert_eq!(kept, place.path().join(format!("member.before-recovery-{named_s}")));
        }
        DataDir::open(place.path()).unwrap().prune_archives().unwrap();
        assert_eq!(names(place.path()), ["member", "member.before-recovery-300"]);
    }

    #[test]
    fn interrupted_first_member_leaves_an_empty_directory() {
        let (place, disk) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let begin = || {
            let data = DataDir::open(place.path()).unwrap();
            let made = data.begin_first_member(8, OWN, Some(disk.path())).unwrap();
            Log::open(made.log_options()).unwrap().0.close();
            (data, made)
        };
        drop(begin());
        assert!(!DataDir::finish_replacement(place.path()).unwrap());
        let data = DataDir::open(place.path()).unwrap();
        data.clear_scratch().unwrap();
        assert_eq!((data.identity(), data.past().unwrap()), (None, None));
        assert_eq!((names(place.path()), names(disk.path())), (vec!["member".to_owned()], vec![]));
        drop(data);

        let (data, made) = begin();
        data.install(made).unwrap();
        let data = DataDir::open(place.path()).unwrap();
        assert_eq!(data.identity().map(|it| it.cluster_id), Some(8));
        data.open_log(Some(disk.path()), LogOptions::new("")).unwrap().0.close();
        assert!(!data.has_lost_log_disk());
        fs::remove_dir_all(disk.path()).unwrap();
        assert!(data.has_lost_log_disk());
        assert!(matches!(data.check_log(), Err(DataDirError::LogDiskMissing { .. })));
    }

    #[test]
    fn replacement_is_installed_and_the_old_directory_is_kept() {
        let (place, disk) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let data = member(place.path(), Some(disk.path()));
        let old = data.identity().unwrap();
        // An abandoned attempt, followed by a new one.
        drop(replacement(&data));
        let made = replacement(&data);
        assert_eq!(names(disk.path()).len(), 2, "the log of the first attempt is gone");
        let kept = data.replace(made, 100).unwrap();
        drop(data);
        assert_eq!(names(place.path()), ["member", "member.before-recovery-100"]);
        assert!(
            sealed::read(&kept.join(IDENTITY))
                .unwrap()
                .unwrap()
                .contains("cluster 0000000000000007")
        );

        let data = DataDir::open(place.path()).unwrap();
        let new = data.identity().unwrap();
        assert_eq!((new.cluster_id, new.member_id), (8, OWN));
        assert_ne!(new.incarnation, old.incarnation);
        let parent = || DataDir::parent(place.path()).unwrap();
        assert_eq!(parent().map(|parent| parent.cluster), Some(7));
        DataDir::forget_parent(place.path()).unwrap();
        assert_eq!(parent(), None);
        data.open_log(Some(disk.path()), LogOptions::new("")).unwrap().0.close();
        // The kept directory counts as neither an archive nor foreign data: a later member starts next to it.
        data.archive(200).unwrap();
        assert_eq!(DataDir::open(place.path()).unwrap().past().unwrap().unwrap().cluster, Some(8));
    }

    #[test]
    fn interrupted_replacement_blocks_startup_until_it_is_finished() {
        let place = tempfile::tempdir().unwrap();
        let data = member(place.path(), None);
        let made = replacement(&data);
        assert!(!DataDir::finish_replacement(place.path()).unwrap(), "the old one is in place");
        fs::rename(place.path().join(MEMBER), place.path().join("member.before-recovery-1"))
            .unwrap();
        let refused = DataDir::finish_replacement(place.path());
        assert!(matches!(refused, Err(DataDirError::InUse { .. })), "it is under way");
        drop((made, data));
        let refused = DataDir::open(place.path()).err().unwrap().to_string();
        assert!(refused.contains("quorate recover"), "{refused}");
        assert!(DataDir::finish_replacement(place.path()).unwrap());
        let identity = DataDir::open(place.path()).unwrap().identity().unwrap();
        assert_eq!(identity.cluster_id, 8);
    }
}
