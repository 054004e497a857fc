//! Removes a unit from its machine, keeping only its data.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::Path;
use std::{fs, io};

use juju::{Level, UnitName};

use crate::machine::disks::disk_usage;
use crate::machine::files;
use crate::machine::folders::ACCOUNT;
use crate::machine::unit::Unit;
use crate::model::credentials::{CredentialStore, OPERATOR};
use crate::model::data::{DataDir, Owner, owner_marker};
use crate::model::error::{Error, FileError};
use crate::model::facts::Facts;
use crate::model::paths::{COMMAND_HEADER, Paths};

/// Runs a unit's last hook.
///
/// # Errors
///
/// When a file or the service cannot be removed.
pub(crate) fn remove(unit: &Unit) -> Result<(), Error> {
    clear(unit, &unit.paths)?;
    let data = unit.paths.data();
    if data.exists() {
        let line = format!(
            "data is kept in {} ({}) and no other application uses it: when no unit needs it, delete that \
             directory to free disk space",
            data.display(),
            disk_usage(&data)
        );
        unit.log(Level::Info, &line);
    }
    // Other units of this machine share the command and the account.
    let is_last = fs::read_dir(unit.paths.settings_of_all()).is_err();
    if !is_last {
        return Ok(());
    }
    if files::starts_with(&unit.paths.command(), COMMAND_HEADER) {
        files::remove(&unit.paths.command())?;
    }
    remove_account(unit)
}

/// Removes leftovers of an earlier unit with the same name that was removed without running its hooks. Before its first
/// hook has finished this unit has run nothing, so anything found is a leftover.
///
/// # Errors
///
/// When a file or the service cannot be removed.
pub(crate) fn clear_leftovers(unit: &Unit) -> Result<(), Error> {
    let stored = unit.stored()?;
    let has_run = stored.running.is_some() || stored.leaving.is_some() || stored.data_dir.is_some();
    if !has_run && !unit.paths.unit_file().exists() {
        return Ok(());
    }
    let line = "removing what an earlier unit of this name left on the machine, except for data";
    unit.log(Level::Warning, line);
    clear(unit, &unit.paths)
}

/// Before this unit's first start, removes the services that force-removed units of the application left on the
/// machine. Their members would start at boot and hold the ports.
///
/// # Errors
///
/// When a file or a service cannot be removed.
pub(crate) fn clear_removed_units(unit: &Unit, facts: &Facts, owner: &Owner) -> Result<(), Error> {
    // Only `goal-state` proves that a unit is gone: it lists dying units until then.
    if facts.goal.is_none() {
        return Ok(());
    }
    for folder in fs::read_dir(facts.paths.settings_of_all()).into_iter().flatten().flatten() {
        let name = folder.file_name().to_string_lossy().into_owned();
        let Some(other_unit) = UnitName::from_member_name(&name) else { continue };
        if !facts.is_gone(&other_unit) {
            continue;
        }
        let paths = facts.paths.of(&name);
        let Some(found) = DataDir::read(paths.data())?.owner else { continue };
        // Another model may have a unit of that name here.
        let is_ours = found.model == owner.model && found.application == owner.application;
        if !is_ours {
            continue;
        }
        let line = format!("removing what the unit of member {name} left here, except for data");
        unit.log(Level::Warning, &line);
        clear(unit, &paths)?;
    }
    Ok(())
}

/// Removes the unit's own files, and directories that become empty.
fn clear(unit: &Unit, paths: &Paths) -> Result<(), Error> {
    // Another unit on this machine may have written the archive. Running the action again recreates it.
    if CredentialStore::read(&paths.credential_store())?.active(OPERATOR).is_some() {
        files::remove(&paths.client_archive())?;
    }
    unit.uninstall_backups(paths)?;
    unit.service_named(paths.service()).uninstall(&paths.unit_file())?;
    let data = DataDir::read(paths.data())?;
    if !data.has_contents {
        files::remove(&data.path)?;
        files::remove(&owner_marker(&data.path))?;
    }
    for gone in [paths.tmpfiles(), paths.settings(), paths.software(), paths.charm_state()] {
        files::remove(&gone)?;
    }
    for own in [paths.settings(), paths.software(), paths.charm_state(), paths.data()] {
        remove_if_empty(own.parent().unwrap_or(&own))?;
    }
    Ok(())
}

fn remove_if_empty(folder: &Path) -> Result<(), FileError> {
    match fs::remove_dir(folder) {
        Err(error)
            if !matches!(
                error.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::DirectoryNotEmpty
            ) =>
        {
            Err(FileError::of("remove", folder)(error))
        }
        _ => Ok(()),
    }
}

/// Removes the members' account. Remaining data is given to root, because a later account may get the same UID.
fn remove_account(unit: &Unit) -> Result<(), Error> {
    let paths = &unit.paths;
    let accounts = files::read(&paths.accounts())?.unwrap_or_default();
    let is_there = accounts.lines().any(|line| line.split(':').next() == Some(ACCOUNT));
    if is_there {
        let data = paths.data();
        let all = data.parent().unwrap_or(&data);
        chown_like(all, all.parent().unwrap_or(all))?;
        if let Err(error) = unit.service().remove_account(ACCOUNT) {
            // The account has no login, so failing to delete it must not block the unit's removal.
            unit.log(Level::Warning, &error.to_string());
        }
    }
    Ok(files::remove(&paths.sysusers())?)
}

/// Recursively changes the owner of `folder` to the owner of `other`.
fn chown_like(folder: &Path, other: &Path) -> Result<(), FileError> {
    let Ok(owner) = fs::metadata(other) else { return Ok(()) };
    let mut paths = vec![folder.to_owned()];
    while let Some(path) = paths.pop() {
        match fs::symlink_metadata(&path) {
            Ok(found) if found.is_dir() => {
                let entries = fs::read_dir(&path).map_err(FileError::of("read", &path))?;
                paths.extend(entries.flatten().map(|entry| entry.path()));
            }
            Ok(_) => {}
            Err(_) => continue,
        }
        lchown(&path, Some(owner.uid()), Some(owner.gid()))
            .map_err(FileError::of("change the owner of", &path))?;
    }
    Ok(())
}
