//! The free space of a local file system.

use std::path::{Path, PathBuf};

use crate::format::read::ReadError;

/// Free bytes on the file system of `path`, or of its nearest existing ancestor; `u64::MAX` if that file system does
/// not report them. For a data directory, it is the file system of the database, which may be a separate disk.
///
/// # Errors
/// When the working directory cannot be found.
pub fn bytes_free(path: &Path) -> Result<u64, ReadError> {
    let absolute =
        std::path::absolute(path).map_err(|error| ReadError::io("finding", path, error))?;
    let disk = rustix::fs::statvfs(database_disk(&absolute)).ok().filter(|disk| disk.f_blocks > 0);
    Ok(disk.map_or(u64::MAX, |disk| disk.f_bavail.saturating_mul(disk.f_frsize)))
}

/// The database directory of `data_dir`, or its nearest existing ancestor.
pub(crate) fn database_disk(data_dir: &Path) -> PathBuf {
    let database = data_dir.join("member/snap");
    database.ancestors().find(|it| it.is_dir()).unwrap_or(Path::new(".")).to_owned()
}
