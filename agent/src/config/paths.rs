//! Checks on configured directory and socket paths.

use std::path::{Component, Path, PathBuf};

/// The folder in a data directory that a member makes, archives and deletes; docs/design/formats/identity.md.
const MEMBER: &str = "member";

/// Strips an optional `unix://` prefix from a socket path.
pub(super) fn of_socket(path: PathBuf) -> PathBuf {
    path.to_str().and_then(|text| text.strip_prefix("unix://")).map(PathBuf::from).unwrap_or(path)
}

/// Whether `path` is in the data directory's `member` folder. Symlinks are detected only later.
pub(super) fn is_of_member(data_dir: &Path, path: &Path) -> bool {
    from_root(path).starts_with(from_root(data_dir).join(MEMBER))
}

/// Whether `path` is where the WAL is without `--wal-dir`.
pub(super) fn is_default_wal(data_dir: &Path, path: &Path) -> bool {
    from_root(path) == from_root(data_dir).join(MEMBER).join("wal")
}

/// Makes a path absolute and resolves `..` lexically. If the working directory is unavailable, a relative
/// path stays relative.
fn from_root(path: &Path) -> PathBuf {
    let whole = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let mut folded = PathBuf::new();
    for part in whole.components() {
        match part {
            Component::ParentDir => drop(folded.pop()),
            part => folded.push(part),
        }
    }
    folded
}
