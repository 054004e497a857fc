//! The release bundled with the charm.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;

use release::digest;
use release::{ReleaseId, Releases};

use crate::error::Error;
use crate::files::FileError;
use crate::paths::Paths;
use crate::stored_state::{Carried, StoredState};

/// Installs the bundled release if needed, and returns its ID.
///
/// # Errors
///
/// When the release cannot be read or installed.
pub fn install(
    releases: &Releases,
    paths: &Paths,
    stored: &mut StoredState,
) -> Result<String, Error> {
    let id = id(paths, stored)?;
    releases.install_from(&ReleaseId::new(id.as_str())?, &paths.bundled_agent())?;
    Ok(id)
}

/// The ID is `charm-` and 12 hex digits of the content's hash, so a charm upgrade with the same agent restarts no
/// member. The file is hashed only when its metadata has changed.
fn id(paths: &Paths, stored: &mut StoredState) -> Result<String, FileError> {
    let path = paths.bundled_agent();
    let metadata = fs::metadata(&path).map_err(FileError::of("read", &path))?;
    let stamp = (metadata.len(), metadata.mtime(), metadata.mtime_nsec(), metadata.ino());
    if let Some(carried) = stored.carried.as_ref().filter(|carried| carried.stamp == stamp) {
        return Ok(carried.id.clone());
    }
    let digest = File::open(&path).and_then(digest::of).map_err(FileError::of("read", &path))?;
    let id = format!("charm-{:012x}", digest >> 16);
    stored.carried = Some(Carried { stamp, id: id.clone() });
    Ok(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bundled_release_id_is_derived_from_its_content() {
        let dir = tempfile::tempdir().unwrap();
        let paths = Paths::new(dir.path(), dir.path(), "etcd-0");
        let file = paths.bundled_agent();
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        let id = |content: &[u8]| {
            drop(fs::remove_file(&file));
            fs::write(&file, content).unwrap();
            id(&paths, &mut StoredState::default()).unwrap()
        };
        let first = id(b"one build of the agent");
        assert_eq!(first.len(), "charm-".len() + 12);
        assert_eq!(first, id(b"one build of the agent"));
        assert_ne!(first, id(b"one build of the agenT"));
        let long = vec![7; 3 << 20];
        let mut other = long.clone();
        other[2 << 20] = 8;
        assert_ne!(id(&long), id(&other));
    }
}
