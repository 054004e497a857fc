//! Packs a directory as an image layer: a reproducible tar archive, independent of the building user and time.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use tar::{Builder, EntryType};

use super::UID;
use crate::release::tree::header;

/// The only directories that the unprivileged user owns. A new Docker volume mounted there gets the same owner.
const OWNED: [&str; 2] = ["var/lib/quorate", "var/backups/quorate"];
/// Permissions and the sticky bit; nothing is setuid or setgid.
const MODE_MASK: u32 = 0o1777;

pub(super) fn pack(root: &Path) -> io::Result<Vec<u8>> {
    let mut tar = Builder::new(Vec::new());
    append_below(&mut tar, root, Path::new(""))?;
    tar.into_inner()
}

fn append_below(tar: &mut Builder<Vec<u8>>, root: &Path, directory: &Path) -> io::Result<()> {
    let mut entries = fs::read_dir(root.join(directory))?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let (path, metadata) = (directory.join(entry.file_name()), entry.metadata()?);
        let mode = metadata.mode() & MODE_MASK;
        if metadata.is_dir() {
            let mut header = header(EntryType::Directory, mode, 0);
            if OWNED.map(Path::new).contains(&path.as_path()) {
                header.set_uid(UID);
                header.set_gid(UID);
            }
            tar.append_data(&mut header, &path, io::empty())?;
            append_below(tar, root, &path)?;
        } else if metadata.is_symlink() {
            let mut header = header(EntryType::Symlink, mode, 0);
            tar.append_link(&mut header, &path, fs::read_link(entry.path())?)?;
        } else {
            let mut header = header(EntryType::Regular, mode, metadata.len());
            tar.append_data(&mut header, &path, File::open(entry.path())?)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;
    use std::time::SystemTime;

    use super::*;

    fn packed(names: [&str; 3], time: SystemTime, mode: u32) -> Vec<u8> {
        let root = tempfile::tempdir().unwrap();
        for name in names {
            let file = File::create(root.path().join(name)).unwrap();
            file.set_modified(time).unwrap();
            file.set_permissions(fs::Permissions::from_mode(mode)).unwrap();
        }
        pack(root.path()).unwrap()
    }

    #[test]
    fn the_layer_is_independent_of_file_order_times_and_setgid_bits() {
        let one = packed(["a", "b", "c"], SystemTime::UNIX_EPOCH, 0o755);
        assert!(one == packed(["c", "a", "b"], SystemTime::now(), 0o2755));
        assert!(one != packed(["a", "b", "c"], SystemTime::UNIX_EPOCH, 0o644));
    }
}
