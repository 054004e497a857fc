//! A copy of a directory tree in memory: what a disk holds at one moment.

use std::fs::{self, DirBuilder};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The directories and files below a root, in the order of their names. The default is an empty disk.
#[derive(Clone, Default)]
pub struct Image {
    directories: Vec<PathBuf>,
    files: Vec<(PathBuf, Vec<u8>, SystemTime)>,
}

impl Image {
    /// Reads the tree at `root`, which may be missing.
    pub fn of(root: &Path) -> Self {
        let mut image = Self::default();
        if root.exists() {
            image.add(root, Path::new("")).expect("the simulator's files are readable");
        }
        image
    }

    /// Replaces the tree at `root`. The files are new ones, so the handles and locks that a killed process has
    /// leaked do not affect them.
    pub fn write_to(&self, root: &Path) {
        self.try_write_to(root).expect("the simulator's directory is writable");
    }

    /// The paths below the root and the contents of the files.
    pub fn files_mut(&mut self) -> impl Iterator<Item = (&Path, &mut Vec<u8>)> {
        self.files.iter_mut().map(|(path, bytes, _)| (path.as_path(), bytes))
    }

    fn add(&mut self, root: &Path, directory: &Path) -> io::Result<()> {
        self.directories.push(directory.to_owned());
        let mut entries = fs::read_dir(root.join(directory))?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let (path, metadata) = (directory.join(entry.file_name()), entry.metadata()?);
            if metadata.is_dir() {
                self.add(root, &path)?;
            // SQLite rebuilds its shared-memory file, which holds the locks of the process that has died.
            } else if !path.to_string_lossy().ends_with("-shm") {
                self.files.push((path, fs::read(entry.path())?, metadata.modified()?));
            }
        }
        Ok(())
    }

    fn try_write_to(&self, root: &Path) -> io::Result<()> {
        if root.exists() {
            fs::remove_dir_all(root)?;
        }
        for directory in &self.directories {
            DirBuilder::new().mode(0o700).create(root.join(directory))?;
        }
        for (path, bytes, modified) in &self.files {
            let mut file = fs::File::create(root.join(path))?;
            file.write_all(without_trailing_zeros(bytes))?;
            file.set_len(bytes.len() as u64)?;
            file.set_modified(*modified)?;
        }
        Ok(())
    }
}

/// Most of a raft log segment is preallocated, and a hole is much cheaper to write than zeros.
fn without_trailing_zeros(bytes: &[u8]) -> &[u8] {
    const ZEROS: [u8; 4096] = [0; 4096];
    let blocks = bytes.rchunks_exact(ZEROS.len()).take_while(|block| **block == ZEROS).count();
    &bytes[..bytes.len() - blocks * ZEROS.len()]
}
