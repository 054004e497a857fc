//! Detects mounts, and refuses a data directory whose disk is missing.
//!
//! An empty mount point looks like a new member. The mounts that a member has used are therefore listed in the data
//! directory itself, outside those disks.

use std::fs;
use std::io;
use std::path::Path;

use super::error::DataDirError;
use super::names::{IDENTITY, MEMBER, PARTS, is_harmless};
use super::{disk, log_location, sealed};

/// The file with the list, beside `member`.
pub(super) const LIST: &str = "quorate-mounts";

const TITLE: &str = "quorate mounts 1\n";

/// The directories that an operator may put on another disk.
const PLACES: [&str; 3] = ["member", "member/snap", "member/wal"];

/// Whether the data directory at `path` cannot be opened until a disk is mounted, or a link's target is created.
pub(super) fn lacks_disk(path: &Path) -> bool {
    PLACES.iter().any(|place| is_dangling(&path.join(place)))
        || matches!(check(path), Err(DataDirError::Foreign { .. }))
}

/// Lists the current mounts for [`check`].
pub(super) fn record(path: &Path) {
    let mounts = PLACES.iter().filter(|place| disk::is_mount(&path.join(place)));
    let text = mounts.fold(TITLE.to_owned(), |text, place| format!("{text}{place}\n"));
    let list = path.join(LIST);
    // Only `member` has to be writable, so a failure must not stop the member.
    if text == TITLE {
        let _ = fs::remove_file(&list);
    } else if sealed::read(&list).ok().flatten().as_ref() != Some(&text) {
        let _ = sealed::write(&list, &text);
    }
}

/// Refuses a dangling link, and an empty directory that used to be a mount point. Changes nothing.
pub(super) fn check(path: &Path) -> Result<(), DataDirError> {
    let list = path.join(LIST);
    let listed = match sealed::read(&list) {
        // This is no new member, and the start checks its log and database and writes the list again.
        Err(_) if disk::is_there(&path.join(MEMBER).join(IDENTITY))? => String::new(),
        Err(DataDirError::Damaged { .. }) => {
            let what = format!(
                "has no identity file and a damaged list of its mounts; check that all its disks are mounted, \
                 then delete {}",
                list.display()
            );
            return Err(DataDirError::Foreign { path: path.to_owned(), what });
        }
        listed => listed?.unwrap_or_default(),
    };
    for place in PLACES {
        let directory = path.join(place);
        if is_dangling(&directory) {
            let reason = "dangling symbolic link; mount its disk, or create its target";
            return Err(DataDirError::io("opening", &directory, &io::Error::other(reason)));
        }
        let is_no_data = |name: &String| is_harmless(name) || PARTS.contains(&name.as_str());
        if listed.lines().any(|line| line == place)
            && !disk::is_mount(&directory)
            && disk::names(&directory)?.iter().all(is_no_data)
        {
            let what = format!(
                "had a disk mounted at {place}, which is now empty and not mounted; mount the disk, or delete {} \
                 to continue without its data",
                list.display()
            );
            return Err(DataDirError::Foreign { path: path.to_owned(), what });
        }
    }
    Ok(())
}

/// Whether `directory` is an operator's link without a target. The link that we create for `--wal-dir` does not count,
/// because opening the log reports that missing disk.
fn is_dangling(directory: &Path) -> bool {
    directory.is_symlink()
        && !log_location::is_dedicated(directory)
        && matches!(directory.try_exists(), Ok(false))
}
