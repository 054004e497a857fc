//! A copy of directory trees in memory: what a machine's disks hold at one moment.

use std::fs::{self, DirBuilder};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The tree at a root, and the one on its [`log_disk`]. The default is empty disks.
#[derive(Clone, Default)]
pub struct Image {
    data: Tree,
    log: Tree,
}

/// The entries below a root, in the order of their names.
#[derive(Clone, Default)]
struct Tree {
    directories: Vec<PathBuf>,
    files: Vec<(PathBuf, Vec<u8>, SystemTime)>,
    /// Symlinks to the log disk, each with the name of its target there. On another machine they lead to that machine's
    /// log disk.
    links: Vec<(PathBuf, PathBuf)>,
}

/// Where the second disk of the machine with the data at `root` is mounted.
pub fn log_disk(root: &Path) -> PathBuf {
    root.with_extension("wal")
}

impl Image {
    /// Reads the trees, which may be missing.
    pub fn of(root: &Path) -> Self {
        Self { data: Tree::of(root), log: Tree::of(&log_disk(root)) }
    }

    /// Replaces the trees. The files are new ones, so the handles and locks that a killed process has
    /// leaked do not affect them.
    pub fn write_to(&self, root: &Path) {
        let written = self.data.write_to(root).and_then(|()| self.log.write_to(&log_disk(root)));
        written.expect("the simulator's directory is writable");
    }

    /// The paths below the root and the contents of the files. Those of the log disk appear below `log_mount`.
    pub fn files_mut(&mut self, log_mount: &Path) -> Vec<(PathBuf, &mut Vec<u8>)> {
        let data = self.data.files.iter_mut().map(|(path, bytes, _)| (path.clone(), bytes));
        let log = self.log.files.iter_mut().map(|(path, bytes, _)| (log_mount.join(path), bytes));
        data.chain(log).collect()
    }

    pub fn without_data_disk(self) -> Self {
        Self { data: Tree::default(), log: self.log }
    }

    pub fn without_log_disk(self) -> Self {
        Self { data: self.data, log: Tree::default() }
    }
}

impl Tree {
    fn of(root: &Path) -> Self {
        let mut tree = Self::default();
        if root.exists() {
            tree.add(root, Path::new("")).expect("the simulator's files are readable");
        }
        tree
    }

    fn add(&mut self, root: &Path, directory: &Path) -> io::Result<()> {
        self.directories.push(directory.to_owned());
        let mut entries = fs::read_dir(root.join(directory))?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(fs::DirEntry::file_name);
        for entry in entries {
            let (path, metadata) = (directory.join(entry.file_name()), entry.metadata()?);
            if metadata.is_dir() {
                self.add(root, &path)?;
            } else if metadata.is_symlink() {
                let target = fs::read_link(entry.path())?;
                self.links.push((path, PathBuf::from(target.file_name().unwrap_or_default())));
            // SQLite rebuilds its shared-memory file, which holds the locks of the process that has died.
            } else if !path.to_string_lossy().ends_with("-shm") {
                self.files.push((path, fs::read(entry.path())?, metadata.modified()?));
            }
        }
        Ok(())
    }

    fn write_to(&self, root: &Path) -> io::Result<()> {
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
        for (path, name) in &self.links {
            symlink(std::path::absolute(log_disk(root))?.join(name), root.join(path))?;
        }
        Ok(())
    }
}

/// Most of a raft log segment is preallocated, and a hole is much cheaper to write than zeros.
pub(super) fn without_trailing_zeros(bytes: &[u8]) -> &[u8] {
    const ZEROS: [u8; 4096] = [0; 4096];
    let blocks = bytes.rchunks_exact(ZEROS.len()).take_while(|block| **block == ZEROS).count();
    &bytes[..bytes.len() - blocks * ZEROS.len()]
}
