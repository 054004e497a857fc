//! Builds a data directory from imported or restored data, and activates it atomically.
//!
//! ```text
//! unfinished/member/    the member while it is made: a data directory of its own
//! member/               where it goes; what etcd had there is renamed before
//! member.etcd-<s>/      what etcd had there; <s> is the time, seconds since 1970
//! ```
//!
//! The identity is written last, so an `unfinished/member` that has one is complete. etcd's `member` is archived
//! only after that. If `member` is missing and a complete one is waiting, only the final rename remains.
//! With mounts or links, see layout.rs and switch.rs.

use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use store::MemberId;

use super::disk::{self, PRIVATE};
use super::error::DataDirError;
use super::handle::DataDir;
use super::identity::Identity;
use super::incarnation::Incarnation;
use super::names::{
    DATABASE, ETCD_ARCHIVE_PREFIX, IDENTITY, JOURNAL, LOCK, LOG, MEMBER, UNFINISHED,
    is_etcd_archive, is_harmless,
};
use super::state::BootRecord;
use super::switch::{MemberLock, Switch};
use super::{layout, log_location, marker, mounts, sealed};

const SCRATCH: &str = "scratch";

/// Levels of empty directories that a free data directory may have: mount points, and a `--wal-dir` inside it.
const EMPTY_LEVELS_MAX: usize = 3;

/// A data directory under construction. If it is dropped before [`Self::put_in_place`], it is removed.
pub struct StagedDir {
    path: PathBuf,
    /// The directory was not there before.
    is_new: bool,
    directory: Option<DataDir>,
}

impl StagedDir {
    /// Checks that `path` is missing or has no files, apart from the leftovers of an interrupted attempt. Changes
    /// nothing.
    ///
    /// # Errors
    /// When it holds anything, is in use, or cannot be read.
    pub fn check_is_free(path: &Path) -> Result<(), DataDirError> {
        let foreign = |what: String| Err(DataDirError::Foreign { path: path.to_owned(), what });
        if disk::is_there(&path.join(MEMBER).join(IDENTITY))? {
            return foreign("belongs to a member already; choose an empty directory".to_owned());
        }
        check_may_stage(path)?;
        let is_left = |name: &String| !is_no_data(path, name, EMPTY_LEVELS_MAX);
        if let Some(name) = disk::names(path)?.into_iter().find(is_left) {
            return foreign(format!("is not empty ({name:?} is in it); choose an empty directory"));
        }
        Ok(())
    }

    /// Starts building a data directory, removing any leftovers of an interrupted attempt.
    ///
    /// # Errors
    /// If another process is building one there, or on an I/O error.
    pub fn begin(path: &Path) -> Result<Self, DataDirError> {
        let is_new = !disk::is_there(path)?;
        check_may_stage(path)?;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(PRIVATE)
            .create(path)
            .map_err(|error| DataDirError::io("making", path, &error))?;
        remove_unfinished(path)?;
        let directory = Some(DataDir::open(layout::locate(path, UNFINISHED))?);
        let staged = Self { path: path.to_owned(), is_new, directory };
        layout::make(path, UNFINISHED, &[DATABASE])?;
        Ok(staged)
    }

    /// The directory for the staged database.
    pub fn database_directory(&self) -> PathBuf {
        self.directory().database_directory()
    }

    /// Creates a directory for temporary files on the same disk. It is removed when this attempt ends, however it
    /// ends.
    ///
    /// # Errors
    /// When it cannot be made, or was made before.
    pub fn make_scratch_directory(&self) -> Result<PathBuf, DataDirError> {
        let path = self.directory().path().join(SCRATCH);
        fs::create_dir(&path).map_err(|error| DataDirError::io("making", &path, &error))?;
        Ok(path)
    }

    /// The incarnation it will have.
    ///
    /// # Errors
    /// When it cannot be drawn or written.
    pub fn incarnation(&self) -> Result<Incarnation, DataDirError> {
        self.directory().bootstrap_incarnation()
    }

    /// Writes the member's identity. Everything else must be durable by now. With `dedicated`, a directory on a
    /// separate disk, the log is placed there.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn identify(
        &self,
        cluster_id: u64,
        member_id: MemberId,
        dedicated: Option<&Path>,
    ) -> Result<Identity, DataDirError> {
        let directory = self.directory();
        marker::write(&directory.database_directory())?;
        let identity = directory.create_identity(cluster_id, member_id)?;
        if let Some(root) = log_location::unless_default(&self.path, dedicated) {
            log_location::settle(&directory.log_directory(), root, &identity)?;
        }
        Ok(identity)
    }

    /// Writes a boot record that takes effect together with the directory. Call it after [`Self::identify`].
    ///
    /// # Errors
    /// On an I/O error.
    pub fn set_boot_record(&self, record: BootRecord, line: &str) -> Result<(), DataDirError> {
        self.directory().set_boot_record(record, Some(line))
    }

    /// Durably activates the directory.
    ///
    /// # Errors
    /// If another process has created a member there meanwhile, or on an I/O error.
    pub fn put_in_place(mut self) -> Result<(), DataDirError> {
        self.install(None)
    }

    /// Like [`Self::put_in_place`], but first archives the existing etcd member and returns the archive's path.
    /// `now_s` is the time in Unix seconds, used in that name.
    ///
    /// # Errors
    /// On an I/O error. If the etcd member was already archived, [`Self::resume`] completes the operation.
    pub fn replace_etcd_member(mut self, now_s: u64) -> Result<PathBuf, DataDirError> {
        let name = format!("{ETCD_ARCHIVE_PREFIX}{now_s}");
        self.install(Some(name.clone()))?;
        Ok(layout::locate(&self.path, &name))
    }

    fn install(&mut self, archive: Option<String>) -> Result<(), DataDirError> {
        let outcome = Switch { archive, install: Some(UNFINISHED.to_owned()) }
            .run(&self.path, MemberLock::NotHeld);
        // Keep the staged data if the next start is going to complete the operation.
        if outcome.is_ok() || !matches!(Self::waits(&self.path), Ok(false)) {
            self.directory = None;
        }
        outcome?;
        // Some launchers take this directory to mean that the member has data. It may exist, as a mount or a link;
        // after any other failure the first start creates it.
        let member = self.path.join(MEMBER);
        if fs::DirBuilder::new().mode(PRIVATE).create(member.join(LOG)).is_ok() {
            sealed::sync_directory(&member)?;
        }
        // The data directory itself may be new.
        let parent =
            std::path::absolute(&self.path).ok().and_then(|path| path.parent().map(Path::to_owned));
        parent.map_or(Ok(()), |parent| sealed::sync_directory(&parent))
    }

    /// Completes an activation that was interrupted after its first step. Returns whether there was one.
    ///
    /// # Errors
    /// When the directory cannot be read or changed.
    pub fn resume(path: &Path) -> Result<bool, DataDirError> {
        let waits = Self::waits(path)?;
        if waits && Switch::resume(path)?.is_none() {
            let _kept = disk::lock(path, &path.join(UNFINISHED).join(MEMBER).join(LOCK))?;
            Switch { archive: None, install: Some(UNFINISHED.to_owned()) }
                .run(path, MemberLock::NotHeld)?;
        }
        Ok(waits)
    }

    /// Whether [`Self::resume`] has something to do. Changes nothing.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn waits(path: &Path) -> Result<bool, DataDirError> {
        if let Some(switch) = Switch::interrupted(path)? {
            return Ok(switch.installs(UNFINISHED));
        }
        Ok(!disk::is_there(&path.join(MEMBER))?
            && disk::is_there(&path.join(UNFINISHED).join(MEMBER).join(IDENTITY))?
            && disk::names(path)?.iter().any(|name| is_etcd_archive(name)))
    }

    fn directory(&self) -> &DataDir {
        self.directory.as_ref().expect("the directory is set until it is installed")
    }
}

impl Drop for StagedDir {
    fn drop(&mut self) {
        if let Some(directory) = self.directory.take() {
            // The next attempt removes what stays behind.
            let _ = remove_locked(&self.path, directory);
            if self.is_new {
                let _ = fs::remove_dir(&self.path);
            }
        }
    }
}

/// Refuses a data directory with a missing disk, or with a change of member that has to be finished first.
fn check_may_stage(path: &Path) -> Result<(), DataDirError> {
    mounts::check(path)?;
    if Switch::interrupted(path)?.is_none() {
        return Ok(());
    }
    let what = "holds a member whose restore, import or archiving was interrupted; start quorate on it to finish";
    Err(DataDirError::Foreign { path: path.to_owned(), what: what.to_owned() })
}

/// Whether the entry `name` of `directory` is a leftover, or a directory with nothing but leftovers.
fn is_no_data(directory: &Path, name: &str, levels: usize) -> bool {
    if is_harmless(name) || [UNFINISHED, LOCK, mounts::LIST].contains(&name) {
        return true;
    }
    if name.strip_suffix(sealed::UNFINISHED_SUFFIX) == Some(JOURNAL) {
        return true;
    }
    let path = directory.join(name);
    if levels == 0 || !path.is_dir() {
        return false;
    }
    // A directory that cannot be listed may hold data.
    let Ok(entries) = disk::names(&path) else { return false };
    entries.iter().all(|entry| is_no_data(&path, entry, levels - 1))
}

/// Removes what an interrupted attempt has left, unless one is under way.
fn remove_unfinished(path: &Path) -> Result<(), DataDirError> {
    let unfinished = layout::locate(path, UNFINISHED);
    let at = unfinished.join(MEMBER).join(LOCK);
    let held = if disk::is_there(&at)? { Some(disk::lock(&unfinished, &at)?) } else { None };
    remove_locked(path, held)
}

/// Removes the staged directory, whose lock is `held`. NFS cannot remove a directory with an open file in it.
fn remove_locked(path: &Path, held: impl Sized) -> Result<(), DataDirError> {
    if layout::remove(path, UNFINISHED).is_ok() {
        return Ok(());
    }
    drop(held);
    layout::remove(path, UNFINISHED)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn staged(path: &Path) -> StagedDir {
        StagedDir::check_is_free(path).expect("free");
        let staged = StagedDir::begin(path).expect("begun");
        fs::create_dir_all(staged.database_directory()).expect("made");
        staged
    }

    fn names(path: &Path) -> Vec<String> {
        let mut names = disk::names(path).expect("readable");
        names.sort();
        names
    }

    fn member_of(path: &Path) -> Option<MemberId> {
        DataDir::open(path).expect("opens").identity().map(|identity| identity.member_id)
    }

    #[test]
    fn staged_directory_is_installed_atomically() {
        let place = tempfile::tempdir().expect("a directory");
        let path = place.path().join("data");
        let given_up = staged(&path);
        given_up.identify(1, MemberId(2), Some(&place.path().join("logs"))).expect("written");
        drop(given_up);
        assert!(!path.exists() && names(&place.path().join("logs")).is_empty());

        let made = staged(&path);
        let incarnation = made.incarnation().expect("drawn");
        let identity = made.identify(1, MemberId(2), None).expect("written");
        assert_eq!(identity.incarnation, incarnation);
        made.put_in_place().expect("renamed");
        assert_eq!(names(&path), [MEMBER]);
        assert_eq!(member_of(&path), Some(MemberId(2)));
        let error = StagedDir::check_is_free(&path).expect_err("taken").to_string();
        assert!(error.contains("belongs to a member already"), "{error}");
    }

    #[test]
    fn staging_is_exclusive_and_clears_leftovers() {
        let place = tempfile::tempdir().expect("a directory");
        let first = staged(place.path());
        let error = StagedDir::begin(place.path()).err().expect("under way");
        assert!(matches!(error, DataDirError::InUse { .. }), "{error}");
        // Simulate a kill: nothing is cleaned up, and the lock is released.
        let left = first.database_directory().join("incoming-00000001.db");
        fs::write(&left, "half").expect("written");
        let mut first = first;
        first.directory = None;
        drop(first);
        assert!(left.exists());
        let error = DataDir::open(place.path()).err().expect("no member").to_string();
        assert!(error.contains("interrupted"), "{error}");
        let second = staged(place.path());
        assert!(!left.exists());
        drop(second);
        assert_eq!(names(place.path()), Vec::<String>::new());
    }

    #[test]
    fn etcd_data_is_archived_and_an_interrupted_switch_is_resumed() {
        let place = tempfile::tempdir().expect("a directory");
        let path = place.path();
        let database = marker::database_of_etcd(path);
        fs::create_dir_all(database.parent().expect("a folder")).expect("made");
        fs::write(&database, "etcd's").expect("written");
        assert!(StagedDir::check_is_free(path).is_err());

        let made = StagedDir::begin(path).expect("begun");
        made.identify(1, MemberId(2), None).expect("written");
        drop(made);
        assert_eq!(names(path), [MEMBER], "given up");
        let made = StagedDir::begin(path).expect("begun");
        made.identify(1, MemberId(2), None).expect("written");
        assert!(!StagedDir::resume(path).expect("readable"), "etcd's is still there");
        // The first rename, and then nothing more.
        let aside = path.join("member.etcd-77");
        fs::rename(path.join(MEMBER), &aside).expect("renamed");
        let mut made = made;
        made.directory = None;
        drop(made);
        assert!(StagedDir::resume(path).expect("renamed"));
        assert!(!StagedDir::resume(path).expect("readable"), "once");
        assert_eq!(names(path), [MEMBER, "member.etcd-77"]);
        assert_eq!(fs::read(aside.join("snap/db")).expect("kept"), b"etcd's");
        assert_eq!(member_of(path), Some(MemberId(2)));
    }

    #[test]
    fn imported_member_replaces_the_etcd_member_directory() {
        let place = tempfile::tempdir().expect("a directory");
        fs::create_dir(place.path().join(MEMBER)).expect("made");
        let made = StagedDir::begin(place.path()).expect("begun");
        made.identify(1, MemberId(2), None).expect("written");
        let aside = made.replace_etcd_member(9).expect("renamed");
        assert_eq!(aside, place.path().join("member.etcd-9"));
        assert_eq!(names(place.path()), [MEMBER, "member.etcd-9"]);
        assert_eq!(member_of(place.path()), Some(MemberId(2)));
    }
}
