//! Builds a data directory from imported or restored data, and activates it atomically with one rename.
//!
//! ```text
//! unfinished/member/    the member while it is made: a data directory of its own
//! member/               where it goes; what etcd had there is renamed before
//! member.etcd-<s>/      what etcd had there; <s> is the time, seconds since 1970
//! ```
//!
//! The identity is written last, so an `unfinished/member` that has one is complete. etcd's `member` is archived
//! only after that. If `member` is missing and a complete one is waiting, only the final rename remains.

use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use store::MemberId;

use super::{
    DATABASE, DataDir, DataDirError, IDENTITY, Identity, Incarnation, LOCK, LOG, MEMBER, PRIVATE,
    foreign, lock, log_location, sealed,
};

pub(super) const UNFINISHED: &str = "unfinished";
const SCRATCH: &str = "scratch";
const ETCD_ARCHIVE_PREFIX: &str = "member.etcd-";

/// A data directory under construction. If it is dropped before [`Self::put_in_place`], it is removed.
pub struct StagedDir {
    path: PathBuf,
    /// The directory was not there before.
    is_new: bool,
    directory: Option<DataDir>,
}

impl StagedDir {
    /// Checks that `path` is missing or empty, apart from the leftovers of an interrupted attempt. Changes nothing.
    ///
    /// # Errors
    /// When it holds anything, is in use, or cannot be read.
    pub fn check_is_free(path: &Path) -> Result<(), DataDirError> {
        let foreign = |what: String| Err(DataDirError::Foreign { path: path.to_owned(), what });
        if foreign::is_there(&path.join(MEMBER).join(IDENTITY))? {
            return foreign("belongs to a member already; choose an empty directory".to_owned());
        }
        let is_left = |name: &String| !foreign::is_harmless(name) && name != UNFINISHED;
        match foreign::names(path)?.into_iter().find(is_left) {
            Some(name) => {
                foreign(format!("is not empty ({name:?} is in it); choose an empty directory"))
            }
            None => Ok(()),
        }
    }

    /// Starts building a data directory, removing any leftovers of an interrupted attempt.
    ///
    /// # Errors
    /// If another process is building one there, or on an I/O error.
    pub fn begin(path: &Path) -> Result<Self, DataDirError> {
        let is_new = !foreign::is_there(path)?;
        fs::DirBuilder::new()
            .recursive(true)
            .mode(PRIVATE)
            .create(path)
            .map_err(|error| DataDirError::io("making", path, &error))?;
        let unfinished = path.join(UNFINISHED);
        remove_unfinished(&unfinished)?;
        let directory = Some(DataDir::open(unfinished)?);
        Ok(Self { path: path.to_owned(), is_new, directory })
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
        let path = self.path.join(UNFINISHED).join(SCRATCH);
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
        let identity = directory.create_identity(cluster_id, member_id)?;
        if let Some(root) = dedicated {
            log_location::settle(&directory.log_directory(), root, &identity)?;
        }
        Ok(identity)
    }

    /// Durably activates the directory.
    ///
    /// # Errors
    /// If another process has created a member there meanwhile, or on an I/O error.
    pub fn put_in_place(mut self) -> Result<(), DataDirError> {
        // Keep the lock until the end. The lock file moves with the directory.
        let directory = self.directory.take();
        settle(&self.path)?;
        drop(directory);
        Ok(())
    }

    /// Like [`Self::put_in_place`], but first archives the existing etcd member and returns the archive's path.
    /// `now_s` is the time in Unix seconds, used in that name.
    ///
    /// # Errors
    /// On an I/O error. If the etcd member was already archived, [`Self::resume`] completes the operation.
    pub fn replace_etcd_member(mut self, now_s: u64) -> Result<PathBuf, DataDirError> {
        let aside = self.path.join(format!("{ETCD_ARCHIVE_PREFIX}{now_s}"));
        rename(&self.path.join(MEMBER), &aside)?;
        // From here on, the next start completes the operation if this process does not.
        let directory = self.directory.take();
        sealed::sync_directory(&self.path)?;
        settle(&self.path)?;
        drop(directory);
        Ok(aside)
    }

    /// Completes a [`Self::replace_etcd_member`] that was interrupted between its two renames. Returns whether
    /// there was one.
    ///
    /// # Errors
    /// When the directory cannot be read or changed.
    pub fn resume(path: &Path) -> Result<bool, DataDirError> {
        let waits = Self::waits(path)?;
        if waits {
            let place = path.join(UNFINISHED);
            let _kept = lock(path, &place.join(MEMBER).join(LOCK))?;
            settle(path)?;
        }
        Ok(waits)
    }

    /// Whether [`Self::resume`] has something to do. Changes nothing.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn waits(path: &Path) -> Result<bool, DataDirError> {
        let is_aside = |name: &String| name.starts_with(ETCD_ARCHIVE_PREFIX);
        Ok(!foreign::is_there(&path.join(MEMBER))?
            && foreign::is_there(&path.join(UNFINISHED).join(MEMBER).join(IDENTITY))?
            && foreign::names(path)?.iter().any(is_aside))
    }

    fn directory(&self) -> &DataDir {
        self.directory.as_ref().expect("the directory is set until it is installed")
    }
}

impl Drop for StagedDir {
    fn drop(&mut self) {
        if self.directory.is_some() {
            // The next attempt removes what stays behind.
            let _ = remove_contents(&self.path.join(UNFINISHED));
            if self.is_new {
                let _ = fs::remove_dir(&self.path);
            }
        }
    }
}

/// The last step: durably renames the new directory to `member`.
fn settle(path: &Path) -> Result<(), DataDirError> {
    let unfinished = path.join(UNFINISHED);
    rename(&unfinished.join(MEMBER), &path.join(MEMBER))?;
    sealed::sync_directory(path)?;
    // Leftovers here are harmless.
    let _ = fs::remove_dir_all(unfinished.join(SCRATCH));
    let _ = fs::remove_dir(&unfinished);
    let parent = std::path::absolute(path).ok().and_then(|path| path.parent().map(Path::to_owned));
    parent.map_or(Ok(()), |parent| sealed::sync_directory(&parent))
}

/// Removes what an interrupted attempt has left, unless one is under way.
fn remove_unfinished(unfinished: &Path) -> Result<(), DataDirError> {
    let at = unfinished.join(MEMBER).join(LOCK);
    let _nobody_else = if foreign::is_there(&at)? { Some(lock(unfinished, &at)?) } else { None };
    remove_contents(unfinished)
}

fn remove_contents(unfinished: &Path) -> Result<(), DataDirError> {
    let member = unfinished.join(MEMBER);
    let identity = member.join(IDENTITY);
    if let Ok(Some(text)) = sealed::read(&identity)
        && let Ok(identity) = Identity::parse(&text, &identity)
    {
        log_location::delete(&member.join(LOG), &identity)?;
    }
    match fs::remove_dir_all(unfinished) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(DataDirError::io("removing", unfinished, &error))
        }
        _ => Ok(()),
    }
}

fn rename(from: &Path, to: &Path) -> Result<(), DataDirError> {
    fs::rename(from, to).map_err(|error| DataDirError::io("renaming", from, &error))
}

/// The database of an etcd member in a data directory, if there is one.
pub(super) fn database_of_etcd(path: &Path) -> PathBuf {
    path.join(MEMBER).join(DATABASE).join("db")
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
        let mut names = foreign::names(path).expect("readable");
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
        let database = database_of_etcd(path);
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
