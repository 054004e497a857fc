//! Puts a charm's files onto a unit as the manifest deployer of Juju's unit agent does.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::error::{ErrorContext, Result};

/// The list of files of the last deployment, beside the charm directory.
const MANIFEST: &str = "charm.files";

/// The file in the charm directory that has the URL of the deployed charm.
const URL_FILE: &str = ".juju-charm";

/// Executables of at least this size are shared between units. Test scripts, which a test may edit, are smaller.
const SHARED_BYTES_MIN: u64 = 64 << 10;

/// Unpacks the charm over the existing one. Deletes files that only the previous charm had, and keeps files that the
/// charm created itself.
pub(crate) fn deploy(source: &Path, target: &Path, url: &str) -> Result<()> {
    let manifest = target.with_file_name(MANIFEST);
    let before: BTreeSet<PathBuf> =
        std::fs::read_to_string(&manifest).unwrap_or_default().lines().map(PathBuf::from).collect();
    let mut files = BTreeSet::new();
    walk(source, Path::new(""), &mut files)?;
    for gone in before.difference(&files) {
        // It may have been deleted by the charm.
        let _ = std::fs::remove_file(target.join(gone));
    }
    for file in &files {
        put(&source.join(file), &target.join(file)).at(file.display())?;
    }
    repair_hooks(&target.join("hooks")).at("hooks")?;
    std::fs::write(target.join(URL_FILE), format!("{url}\n")).at(URL_FILE)?;
    let list: String = files.iter().map(|file| format!("{}\n", file.display())).collect();
    std::fs::write(&manifest, list).at(manifest.display())
}

fn walk(root: &Path, below: &Path, files: &mut BTreeSet<PathBuf>) -> Result<()> {
    let dir = root.join(below);
    for entry in std::fs::read_dir(&dir).at(dir.display())? {
        let entry = entry.at(dir.display())?;
        let path = below.join(entry.file_name());
        if entry.path().is_dir() {
            walk(root, &path, files)?;
        } else {
            files.insert(path);
        }
    }
    Ok(())
}

/// Unlink the old file first, so that a process that is running it is unaffected.
fn put(from: &Path, to: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(to.parent().unwrap_or(to))?;
    match std::fs::remove_file(to) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    if is_large_program(from)? && std::fs::hard_link(from, to).is_ok() {
        return Ok(());
    }
    std::fs::copy(from, to).map(drop)
}

/// Whether units may share this file. A debug charm has 180 MB of executables, and copying them for each unit is a
/// third of the cost of a four-unit test. Sharing is safe because executables are never modified in place.
fn is_large_program(file: &Path) -> std::io::Result<bool> {
    let data = std::fs::metadata(file)?;
    Ok(data.len() >= SHARED_BYTES_MIN && data.permissions().mode() & 0o100 != 0)
}

/// Juju makes hooks executable; actions and dispatch keep the mode they came with.
fn repair_hooks(hooks: &Path) -> std::io::Result<()> {
    if !hooks.is_dir() {
        return Ok(());
    }
    for entry in std::fs::read_dir(hooks)? {
        let path = entry?.path();
        let mode = std::fs::metadata(&path)?.permissions().mode();
        if path.is_file() && mode & 0o100 == 0 {
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode | 0o100))?;
        }
    }
    Ok(())
}
