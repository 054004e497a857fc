//! Lets root write into another user's directory as that user.
//!
//! The work runs on a thread that has given up root. New files therefore belong to the user from the start, even after
//! a crash, and a symlink that the user has placed leads only to where the user could write anyway. Changing the owner
//! afterwards would give neither guarantee.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, fchown, lchown};
use std::path::{Path, PathBuf};
use std::{io, thread};

use linux::files::unless_refused;
use rustix::fs::{Access, access};
use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{
    CapabilitySet, CapabilitySets, capabilities, set_capabilities, set_keep_capabilities,
    set_thread_groups, set_thread_res_gid, set_thread_res_uid,
};

/// As many symlinks as Linux follows in one path.
const SYMLINKS_MAX: usize = 40;

/// The user as whom a directory is written.
#[derive(Clone, Debug)]
pub struct Owner {
    /// The directory, or its nearest ancestor that exists.
    directory: PathBuf,
    /// User and group ID; `None` if this process is not root, or the directory is root's.
    ids: Option<(u32, u32)>,
}

impl Owner {
    /// The owner of `path`, or of its nearest ancestor that exists.
    ///
    /// # Errors
    /// When this process is root and `path` passes through a user's symlink to a directory that is not that user's.
    pub fn of(path: &Path) -> io::Result<Self> {
        if !geteuid().is_root() {
            return Ok(Self { directory: path.to_owned(), ids: None });
        }
        let path = std::path::absolute(path)?;
        let directory = path.ancestors().find(|it| it.exists()).unwrap_or(&path).to_owned();
        let metadata = fs::metadata(&directory)?;
        check_symlinks(&path, metadata.uid(), &mut SYMLINKS_MAX.clone())?;
        let ids = (metadata.uid() != 0).then(|| (metadata.uid(), metadata.gid()));
        Ok(Self { directory, ids })
    }

    /// Creates a missing `directory` for this user in a place where only root can. Does nothing otherwise.
    ///
    /// # Errors
    /// As [`Self::of`], and when the directory cannot be created.
    pub fn provide(&self, directory: &Path) -> io::Result<()> {
        let is_roots = Self::of(directory)?.ids.is_none();
        let Some((user, group)) = self.ids else { return Ok(()) };
        if !is_roots || directory.exists() {
            return Ok(());
        }
        directory.parent().map(fs::create_dir_all).transpose()?;
        DirBuilder::new().mode(0o700).create(directory)?;
        unless_refused(lchown(directory, Some(user), Some(group)))
    }

    /// Runs `work` as this user. Threads that `work` starts are that user's too. Files that only root can open must be
    /// opened before. Blocks.
    pub fn run<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        if self.ids.is_none() {
            return work();
        }
        thread::scope(|scope| {
            let worker = scope.spawn(|| {
                self.switch_thread();
                work()
            });
            worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    /// Whether [`Self::run`] changes the user.
    pub fn is_other_user(&self) -> bool {
        self.ids.is_some()
    }

    /// Whether a file belongs to this other user.
    pub fn owns(&self, metadata: &fs::Metadata) -> bool {
        self.ids.is_some_and(|(user, _)| user == metadata.uid())
    }

    /// Makes a file that this process has created the user's.
    ///
    /// # Errors
    /// When its owner cannot be changed.
    pub fn take(&self, file: &fs::File) -> io::Result<()> {
        self.ids
            .map_or(Ok(()), |(user, group)| unless_refused(fchown(file, Some(user), Some(group))))
    }

    /// Switches the calling thread to this user permanently. Root without `CAP_SETUID`, as in a restricted container,
    /// stays root.
    fn switch_thread(&self) {
        let Some((user, group)) = self.ids else { return };
        let (user, group) = (Uid::from_raw(user), Gid::from_raw(group));
        let _ = set_keep_capabilities(true);
        let _ = set_thread_groups(&[]);
        let _ = set_thread_res_gid(group, group, group);
        if set_thread_res_uid(user, user, user).is_err() {
            return;
        }
        // On its host, a container's volume lies below a directory that only root may enter.
        let parent = self.directory.parent().unwrap_or(&self.directory);
        let is_reachable =
            access(&self.directory, Access::EXISTS).and(access(parent, Access::READ_OK)).is_ok();
        let held = capabilities(None).map_or(CapabilitySet::empty(), |sets| sets.permitted);
        let kept = if is_reachable {
            CapabilitySet::empty()
        } else if held.contains(CapabilitySet::DAC_READ_SEARCH) {
            CapabilitySet::DAC_READ_SEARCH
        } else if access(&self.directory, Access::EXISTS).is_err() {
            // This also permits writes, but the user cannot get at the directory to place a symlink.
            held & CapabilitySet::DAC_OVERRIDE
        } else {
            CapabilitySet::empty()
        };
        let inheritable = CapabilitySet::empty();
        // If this fails, the thread has no effective capability, which is the safe side.
        let _ = set_capabilities(
            None,
            CapabilitySets { effective: kept, permitted: kept, inheritable },
        );
    }
}

/// Fails if `path` passes through a symlink that belongs neither to root nor to `user`.
fn check_symlinks(path: &Path, user: u32, symlinks_left: &mut usize) -> io::Result<()> {
    for link in path.ancestors() {
        // Without a trailing slash, which would follow the link.
        let link: PathBuf = link.components().collect();
        let Some(found) = fs::symlink_metadata(&link).ok().filter(|it| it.is_symlink()) else {
            continue;
        };
        if found.uid() != 0 && found.uid() != user {
            return Err(io::Error::other(format!(
                "{} is a symlink of user {} to a directory of user {user}, so root does not follow it; pass the \
                 real path",
                link.display(),
                found.uid()
            )));
        }
        *symlinks_left = symlinks_left.checked_sub(1).ok_or(rustix::io::Errno::LOOP)?;
        check_symlinks(&link.with_file_name(fs::read_link(&link)?), user, symlinks_left)?;
    }
    Ok(())
}
