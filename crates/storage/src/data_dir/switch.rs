//! Changes the member of a data directory: archives the current one, installs another, or both. Import, restore,
//! recovery and archiving all end with a switch.
//!
//! A plain `member` is renamed as a whole. With a fixed directory ([`super::layout`]) the entries are renamed one by
//! one, each on its own disk, and a journal lets the next process finish the switch. The identity (or etcd's database)
//! leaves first and arrives last, so an incomplete member never has one. Until that first rename the old member is
//! intact and may have run again, so an interrupted switch is then canceled instead.

use std::fs;
use std::io;
use std::path::Path;

use super::error::DataDirError;
use super::names::{DATABASE, IDENTITY, JOURNAL, LOCK, MEMBER, PARTS, is_archive, is_inactive};
use super::{disk, layout, log_location, mounts, sealed};

const TITLE: &str = "quorate switch 1\n";
const ARCHIVE: &str = "archive ";
const INSTALL: &str = "install ";
const ETCD_DATABASE: &str = "db";

/// The steps of a switch. Each names an inactive member directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Switch {
    /// The name that the current member gets. Without it, there must be no member.
    pub archive: Option<String>,
    /// The complete and durable directory that becomes the member.
    pub install: Option<String>,
}

/// Whether the caller of [`Switch::run`] holds `member/lock`.
#[derive(Clone, Copy)]
pub(super) enum MemberLock {
    Held,
    NotHeld,
}

impl Switch {
    /// Switches durably. No other code renames `member` or moves a member into or out of it.
    pub fn run(&self, path: &Path, lock: MemberLock) -> Result<(), DataDirError> {
        let member = path.join(MEMBER);
        if layout::is_plain(path) && (self.archive.is_some() || disk::names(&member)?.is_empty()) {
            return self.rename_whole(path);
        }
        let _lock = match lock {
            MemberLock::Held => None,
            MemberLock::NotHeld => Some(disk::lock(path, &member.join(LOCK))?),
        };
        if finish(path)?.is_some() {
            return Err(DataDirError::InUse { path: path.to_owned() });
        }
        self.check(path)?;
        mounts::record(path);
        self.write(path)?;
        self.move_entries(path)
    }

    /// The interrupted switch that [`Self::resume`] would finish. Changes nothing.
    pub fn interrupted(path: &Path) -> Result<Option<Self>, DataDirError> {
        match read(path)? {
            Some(switch) if switch.is_committed(path)? => Ok(Some(switch)),
            _ => Ok(None),
        }
    }

    /// Finishes or cancels an interrupted switch. Returns it if it was finished.
    pub fn resume(path: &Path) -> Result<Option<Self>, DataDirError> {
        if read(path)?.is_none() {
            return Ok(None);
        }
        let _lock = disk::lock(path, &path.join(MEMBER).join(LOCK))?;
        finish(path)
    }

    /// Whether the directory `name` becomes the member.
    pub fn installs(&self, name: &str) -> bool {
        self.install.as_deref() == Some(name)
    }

    /// After a crash between the two renames, `member` is missing. The owner of the staged directory resumes that.
    fn rename_whole(&self, path: &Path) -> Result<(), DataDirError> {
        let member = path.join(MEMBER);
        if let Some(name) = &self.archive {
            rename(&member, &path.join(name))?;
        }
        if let Some(name) = &self.install {
            rename(&layout::member_directory(path, name), &member)?;
            // The next operation removes what stays behind.
            let _ = layout::remove_tree(&path.join(name));
        }
        Ok(())
    }

    /// Refuses a switch that would fail halfway.
    fn check(&self, path: &Path) -> Result<(), DataDirError> {
        let member = path.join(MEMBER);
        let refuse = |what: String| Err(DataDirError::Foreign { path: path.to_owned(), what });
        if let Some(name) = &self.archive
            && disk::is_there(&layout::locate(path, name))?
        {
            return refuse(format!("already has an archive {name}; move that archive away"));
        }
        if self.archive.is_none() && !is_vacant(&member)? {
            return refuse("has a member already; choose an empty directory".to_owned());
        }
        let Some(name) = &self.install else { return Ok(()) };
        let incoming = layout::member_directory(path, name);
        let parts = PARTS.iter().map(|part| (incoming.join(part), member.join(part)));
        let fixed = parts.filter(|(from, to)| from.exists() && layout::is_fixed(to));
        for (from, to) in fixed.chain([(incoming.clone(), member.clone())]) {
            if log_location::is_dedicated(&from) || !disk::is_same(&from, &to) {
                return refuse(format!(
                    "has a mount or link at {}, but the data in {} belongs on another disk; remove the mount or \
                     link, or unset --wal-dir",
                    to.display(),
                    from.display()
                ));
            }
        }
        Ok(())
    }

    fn write(&self, path: &Path) -> Result<(), DataDirError> {
        let line = |step: &str, name: &Option<String>| {
            name.as_ref().map(|name| format!("{step}{name}\n")).unwrap_or_default()
        };
        let text = [TITLE.to_owned(), line(ARCHIVE, &self.archive), line(INSTALL, &self.install)];
        crash_point()?;
        sealed::write(&path.join(MEMBER).join(JOURNAL), &text.concat())
    }

    fn is_committed(&self, path: &Path) -> Result<bool, DataDirError> {
        let Some(name) = &self.archive else { return Ok(true) };
        let is_member = |directory: &Path| -> Result<bool, DataDirError> {
            Ok(disk::is_there(&directory.join(IDENTITY))?
                || disk::is_there(&directory.join(DATABASE).join(ETCD_DATABASE))?)
        };
        Ok(is_member(&layout::locate(path, name))? || !is_member(&path.join(MEMBER))?)
    }

    /// Does what the journal says, and deletes the journal. Can be repeated.
    fn move_entries(&self, path: &Path) -> Result<(), DataDirError> {
        let member = path.join(MEMBER);
        if let Some(name) = &self.archive {
            move_out(path, name)?;
            // From here on, the entries of `member` belong to the new member.
            Self { archive: None, install: self.install.clone() }.write(path)?;
        }
        if let Some(name) = &self.install {
            let incoming = layout::member_directory(path, name);
            move_all_but_identity(&member, &incoming, &member)?;
            move_entry(&incoming, &member, IDENTITY)?;
            // On NFS this fails while the staged lock file is open. The next operation removes what stays behind.
            let _ = layout::remove(path, name);
        }
        remove_journal(path)
    }
}

fn read(path: &Path) -> Result<Option<Switch>, DataDirError> {
    let journal = path.join(MEMBER).join(JOURNAL);
    if !journal.exists() {
        return Ok(None);
    }
    let Some(text) = sealed::read(&journal)? else { return Ok(None) };
    // With a disk missing, the entries on that disk would look as if they had been moved.
    mounts::check(path)?;
    let step =
        |prefix: &str| text.lines().find_map(|line| line.strip_prefix(prefix).map(String::from));
    let switch = Switch { archive: step(ARCHIVE), install: step(INSTALL) };
    let is_known = switch.archive.iter().chain(&switch.install).all(|name| is_inactive(name));
    if is_known && text.starts_with(TITLE) {
        Ok(Some(switch))
    } else {
        Err(DataDirError::Newer { path: journal })
    }
}

/// As [`Switch::resume`], with `member/lock` held.
fn finish(path: &Path) -> Result<Option<Switch>, DataDirError> {
    let Some(switch) = read(path)? else { return Ok(None) };
    if let Some(name) = &switch.archive
        && !switch.is_committed(path)?
    {
        remove_empty_archive(path, name)?;
        remove_journal(path)?;
        return Ok(None);
    }
    switch.move_entries(path)?;
    Ok(Some(switch))
}

/// Not recursive, so that no data is deleted whatever has happened since the crash.
fn remove_empty_archive(path: &Path, name: &str) -> Result<(), DataDirError> {
    let (member, archive) = (path.join(MEMBER), layout::locate(path, name));
    let remove = |empty: &Path| {
        let removed =
            if empty.is_symlink() { fs::remove_file(empty) } else { fs::remove_dir(empty) };
        match removed {
            Ok(()) => empty.parent().map_or(Ok(()), sealed::sync_directory),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(DataDirError::io("removing", empty, &error)),
        }
    };
    for part in PARTS {
        remove(&archive.join(part))?;
        remove(&member.join(part).join(name))?;
    }
    remove(&archive)
}

fn remove_journal(path: &Path) -> Result<(), DataDirError> {
    let member = path.join(MEMBER);
    crash_point()?;
    layout::remove_tree(&member.join(JOURNAL))?;
    sealed::sync_directory(&member)
}

fn move_out(path: &Path, name: &str) -> Result<(), DataDirError> {
    crash_point()?;
    let (member, archive) = (path.join(MEMBER), layout::make(path, name, &PARTS)?);
    move_entry(&member, &archive, IDENTITY)?;
    let database = member.join(DATABASE);
    if layout::is_fixed(&database) {
        move_entry(&database, &archive.join(DATABASE), ETCD_DATABASE)?
    } else {
        move_entry(&member, &archive, DATABASE)?
    }
    move_all_but_identity(&member, &member, &archive)?;
    if member.is_symlink() && !is_archive(name) {
        // An operator rolls back by renaming this link to `member`. The data directory may be read-only.
        let _ = layout::link(path, &archive, &path.join(name));
    }
    Ok(())
}

/// Moves a member between `member` and an inactive directory, in either direction.
fn move_all_but_identity(member: &Path, from: &Path, to: &Path) -> Result<(), DataDirError> {
    for name in layout::movable(from)?.iter().filter(|name| *name != IDENTITY) {
        if PARTS.contains(&name.as_str()) && layout::is_fixed(&member.join(name)) {
            move_contents(&from.join(name), &to.join(name))?
        } else {
            move_entry(from, to, name)?
        }
    }
    Ok(())
}

/// Durably moves the entries of one directory to another on the same disk. A database follows its write-ahead file.
pub(super) fn move_contents(from: &Path, to: &Path) -> Result<(), DataDirError> {
    layout::movable(from)?.iter().rev().try_for_each(|name| move_entry(from, to, name))
}

/// Durably moves the entry `name`, if it exists. Replaces nothing but an empty directory.
fn move_entry(from: &Path, to: &Path, name: &str) -> Result<(), DataDirError> {
    let (source, target) = (from.join(name), to.join(name));
    if !disk::is_there(&source)? {
        return Ok(());
    }
    if disk::is_there(&target)? && fs::remove_dir(&target).is_err() {
        let reason = format!("{} exists too; move one of the two away", target.display());
        return Err(DataDirError::io("moving", &source, &io::Error::other(reason)));
    }
    crash_point()?;
    rename(&source, &target)
}

fn is_vacant(member: &Path) -> Result<bool, DataDirError> {
    for name in layout::movable(member)? {
        if !PARTS.contains(&name.as_str()) || !layout::movable(&member.join(&name))?.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn rename(from: &Path, to: &Path) -> Result<(), DataDirError> {
    linux::files::rename(from, to).map_err(|error| DataDirError::io("renaming", from, &error))
}

#[cfg(test)]
use tests::crash_point;

/// Tests end the switch here.
#[cfg(not(test))]
fn crash_point() -> Result<(), DataDirError> {
    Ok(())
}

#[cfg(test)]
mod tests;
