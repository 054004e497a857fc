//! Remembers that a start was refused, so that a supervisor's next attempt does not exit again.
//!
//! The directory may be another member's, and a refusal must not change its contents. The mark is therefore the
//! modification time of the lock file, which nothing else reads.

use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use super::{DataDir, LOCK, MEMBER};

impl DataDir {
    /// Marks the data directory at `path` as refused, and returns whether it was marked already. A directory that
    /// cannot be marked never is.
    pub fn note_refusal(path: &Path) -> bool {
        let was_refused = is_marked(path);
        set_mark(path, UNIX_EPOCH);
        was_refused
    }

    /// Clears the mark: a member has started here.
    pub fn forget_refusal(&self) {
        if is_marked(&self.path) {
            set_mark(&self.path, host::wall_clock());
        }
    }
}

fn is_marked(path: &Path) -> bool {
    let modified = fs::metadata(path.join(MEMBER).join(LOCK)).and_then(|it| it.modified());
    modified.is_ok_and(|time| time == UNIX_EPOCH)
}

fn set_mark(path: &Path, time: SystemTime) {
    // Without the mark the process exits once more; with a stale one it stays up and reports the refusal.
    let _ = fs::File::open(path.join(MEMBER).join(LOCK)).and_then(|lock| lock.set_modified(time));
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
}
