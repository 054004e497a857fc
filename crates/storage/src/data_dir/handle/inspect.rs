//! Inspects a data directory without initializing it.

use std::fs;
use std::io;
use std::path::Path;

use rustix::fs::{Access, access};

use super::DataDir;
use crate::data_dir::error::DataDirError;
use crate::data_dir::names::{DATABASE, IDENTITY, MEMBER};
use crate::data_dir::switch::Switch;
use crate::data_dir::{disk, foreign, log_location, marker, mounts};
use crate::log::Log;

impl DataDir {
    /// Like [`DataDir::open`], but creates nothing. Returns `None` if a new member could start there, or
    /// if the next start finishes a change of member. `dedicated` is the directory for a raft log on a separate disk.
    ///
    /// # Errors
    /// Those of [`DataDir::open`] and [`DataDir::open_log`], as far as they show without the log.
    pub fn inspect(path: &Path, dedicated: Option<&Path>) -> Result<Option<Self>, DataDirError> {
        if Switch::interrupted(path)?.is_some() {
            return Ok(None);
        }
        foreign::check(path)?;
        let dedicated = log_location::unless_default(path, dedicated);
        if !disk::is_there(&path.join(MEMBER))? {
            check_is_writable(path)?;
            dedicated.map_or(Ok(()), check_is_writable)?;
            return Ok(None);
        }
        let found = Self::open_as_found(path.to_owned())?;
        if let Some(root) = dedicated {
            found.check_log_root(root)?;
        }
        Ok(Some(found))
    }

    /// Checks that the raft log is below `root`, or can be created there.
    fn check_log_root(&self, root: &Path) -> Result<(), DataDirError> {
        let log = self.log_directory();
        let Some(identity) = self.identity() else {
            if log.exists() {
                return Err(DataDirError::LogElsewhere { is: log, wanted: root.to_owned() });
            }
            return check_is_writable(root);
        };
        if log_location::is_unused(&log, &identity) || fs::symlink_metadata(&log).is_err() {
            return check_is_writable(root);
        }
        log_location::settle(&log, root, &identity)
    }

    /// Whether the data directory at `path` has a database of etcd, and no member of ours. Changes nothing.
    pub fn holds_etcd_data(path: &Path) -> bool {
        let member = path.join(MEMBER);
        let file = member.join(DATABASE).join(marker::FILE);
        !member.join(IDENTITY).exists() && file.exists() && !marker::is_marker(&file)
    }

    /// Whether the data directory at `path` cannot be opened until a disk is mounted, or a link's target is created.
    pub fn lacks_disk(path: &Path) -> bool {
        mounts::lacks_disk(path)
    }

    /// Reads the log as a start does, if there is to be one, and changes nothing.
    ///
    /// # Errors
    /// Those of [`DataDir::open_log`].
    pub fn check_log(&self) -> Result<(), DataDirError> {
        let has_log = self.identity().is_some_and(|identity| identity.has_log);
        if !has_log {
            return Ok(());
        }
        if self.has_lost_log_disk() {
            return Err(self.missing_log_disk());
        }
        Ok(Log::check(self.log_directory())?)
    }
}

/// Whether this process may write in a directory, or make it where it is not there yet.
fn check_is_writable(path: &Path) -> Result<(), DataDirError> {
    let failed = |at: &Path, error: &io::Error| Err(DataDirError::io("writing in", at, error));
    for at in path.ancestors() {
        // The last ancestor of a relative path is empty.
        let at = if at.as_os_str().is_empty() { Path::new(".") } else { at };
        match fs::metadata(at) {
            Ok(found) if !found.is_dir() => {
                return failed(at, &io::ErrorKind::NotADirectory.into());
            }
            Ok(_) => {
                let may_write = access(at, Access::WRITE_OK | Access::EXEC_OK);
                return may_write.or_else(|error| failed(at, &error.into()));
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                if fs::symlink_metadata(at).is_ok() {
                    return failed(at, &io::Error::other("dangling symbolic link"));
                }
            }
            Err(error) => return failed(at, &error),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use store::MemberId;

    use super::*;

    #[test]
    fn inspecting_a_new_directory_creates_nothing() {
        let place = tempfile::tempdir().expect("a directory");
        let path = place.path().join("some/data");
        assert!(DataDir::inspect(&path, Some(&place.path().join("log"))).expect("free").is_none());
        assert_eq!(fs::read_dir(place.path()).expect("readable").count(), 0);

        fs::write(place.path().join("some"), "text").expect("written");
        let error = DataDir::inspect(&path, None).err().expect("the path cannot be a directory");
        assert!(error.to_string().contains("Not a directory"), "{error}");
    }

    #[test]
    fn member_directory_that_cannot_be_examined_does_not_count_as_absent() {
        let place = tempfile::tempdir().expect("a directory");
        std::os::unix::fs::symlink("unmounted", place.path().join(MEMBER)).expect("linked");
        assert!(matches!(DataDir::inspect(place.path(), None), Err(DataDirError::Io { .. })));
    }

    #[test]
    fn inspect_finds_a_member_and_detects_a_directory_in_use() {
        let place = tempfile::tempdir().expect("a directory");
        let running = DataDir::open(place.path()).expect("opened");
        running.create_identity(1, MemberId(2)).expect("made");
        let error = DataDir::inspect(place.path(), None).err().expect("in use");
        assert!(matches!(error, DataDirError::InUse { .. }), "{error}");
        drop(running);
        let found = DataDir::inspect(place.path(), None).expect("free").expect("a member");
        assert_eq!(found.identity().map(|identity| identity.member_id), Some(MemberId(2)));
    }
}
