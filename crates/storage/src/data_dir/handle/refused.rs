//! Remembers that a start was refused, so that a supervisor's next attempt does not exit again.
//!
//! The directory may be another member's, and a refusal must not change its contents. The mark is therefore the
//! modification time of the lock file, which nothing else reads. While a disk is missing, which may be the one with
//! the lock file, it is the modification time of the data directory.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use super::DataDir;
use crate::data_dir::names::{LOCK, MEMBER};

impl DataDir {
    /// Marks the data directory at `path` as refused, and returns whether it was marked already. A directory that
    /// cannot be marked never is.
    pub fn note_refusal(path: &Path) -> bool {
        let marked = if Self::lacks_disk(path) { path.to_owned() } else { lock_file(path) };
        let was_refused = is_marked(&marked);
        set_mark(&marked, UNIX_EPOCH);
        was_refused
    }

    /// Clears the mark: a member has started here.
    pub fn forget_refusal(&self) {
        for marked in [&lock_file(&self.path), &self.path] {
            if is_marked(marked) {
                set_mark(marked, host::wall_clock());
            }
        }
    }
}

fn lock_file(data_dir: &Path) -> PathBuf {
    data_dir.join(MEMBER).join(LOCK)
}

fn is_marked(path: &Path) -> bool {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    modified.is_ok_and(|time| time == UNIX_EPOCH)
}

fn set_mark(path: &Path, time: SystemTime) {
    // Without the mark the process exits once more; with a stale one it stays up and reports the refusal.
    let _ = fs::File::open(path).and_then(|file| file.set_modified(time));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_remembered_until_a_member_starts() {
        let place = tempfile::tempdir().unwrap();
        let note = || DataDir::note_refusal(place.path());
        assert_eq!([note(), note()], [false, false], "not a data directory");
        let directory = DataDir::open(place.path()).unwrap();
        assert_eq!([note(), note()], [false, true]);
        directory.forget_refusal();
        assert!(!note());
    }

    #[test]
    fn a_refusal_for_a_missing_disk_is_remembered_without_that_disk() {
        let (place, disk) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let target = disk.path().join("member");
        std::os::unix::fs::symlink(&target, place.path().join(MEMBER)).unwrap();
        let note = || DataDir::note_refusal(place.path());
        assert_eq!([note(), note()], [false, true]);
        fs::create_dir(&target).unwrap();
        DataDir::open(place.path()).unwrap().forget_refusal();
        fs::remove_dir_all(&target).unwrap();
        assert!(!note());
    }
}
