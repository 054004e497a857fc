//! Inspects and damages the files on a pod's volume.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::scenarios::kubelet::Pod;

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path())
}

/// Every file below a directory.
pub fn contents(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let read = |path: PathBuf| {
        if path.is_dir() {
            contents(&path)
        } else {
            BTreeMap::from([(path.clone(), fs::read(path).unwrap())])
        }
    };
    entries(directory).flat_map(read).collect()
}

pub fn archives(pod: &Pod) -> usize {
    entries(pod.volume().path()).filter(|it| it.to_string_lossy().contains("member.old-")).count()
}

pub fn has_identity(pod: &Pod) -> bool {
    pod.volume().path().join("member/identity").exists()
}

fn newest(pod: &Pod, folder: &str, extension: &str) -> PathBuf {
    let files = entries(&pod.volume().path().join("member").join(folder));
    files.filter(|path| path.extension().is_some_and(|it| it == extension)).max().unwrap()
}

pub fn database(pod: &Pod) -> PathBuf {
    newest(pod, "snap", "db")
}

/// The database of a stopped member, all in one file: a stop may leave pages in the write-ahead file.
pub fn checkpointed(pod: &Pod) -> PathBuf {
    let path = database(pod);
    let connection = rusqlite::Connection::open(&path).unwrap();
    connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).unwrap();
    path
}

/// The newest history file of the member's database.
pub fn history(pod: &Pod) -> PathBuf {
    let directory =
        database(pod).file_stem().unwrap().to_str().unwrap().replace("state", "snap/history");
    newest(pod, &directory, "rows")
}

pub fn segment(pod: &Pod) -> PathBuf {
    newest(pod, "wal", "wal")
}

pub fn overwrite(path: &Path, at: usize, bytes: &[u8]) {
    fs::File::options().write(true).open(path).unwrap().write_all_at(bytes, at as u64).unwrap();
}

/// Flips a bit wherever the file has this text.
pub fn flip(path: &Path, text: &str) {
    let bytes = fs::read(path).unwrap();
    let places: Vec<_> =
        (0..bytes.len()).filter(|at| bytes[*at..].starts_with(text.as_bytes())).collect();
    assert!(!places.is_empty(), "{text} is not in {}", path.display());
    places.into_iter().for_each(|at| overwrite(path, at, &[bytes[at] ^ 1]));
}
