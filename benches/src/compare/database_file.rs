//! A member's database: its size, the size of its write-ahead file, and the time that a plain copy takes.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};

/// Time between two looks at the write-ahead file.
const SAMPLE_PERIOD: Duration = Duration::from_millis(200);

/// The database among the files of a data directory: Quorate's `state-N.db` or etcd's `db`. Quorate has a small `db`
/// too, as a marker, so the largest of these files counts.
///
/// # Errors
/// When there is none.
pub fn find(directory: &Path) -> Result<PathBuf> {
    let mut directories = vec![directory.to_owned()];
    let mut candidates = Vec::new();
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if path.is_dir() {
                directories.push(path);
            } else if name == "db" || (name.starts_with("state-") && name.ends_with(".db")) {
                candidates.push((fs::metadata(&path)?.len(), path));
            }
        }
    }
    let largest = candidates.into_iter().max().map(|(_, path)| path);
    largest.with_context(|| format!("no database in {}", directory.display()))
}

/// The file `database` and its history files, if it has any.
fn parts(database: &Path) -> Vec<PathBuf> {
    let name = database.file_stem().unwrap_or_default().to_string_lossy();
    let history = database.with_file_name(name.replace("state-", "history-"));
    let files = fs::read_dir(history).into_iter().flatten().flatten().map(|entry| entry.path());
    files.chain([database.to_owned()]).collect()
}

/// Opens the parts that the member has not removed meanwhile.
fn open_parts(database: &Path) -> impl Iterator<Item = io::Result<File>> {
    let opened = parts(database).into_iter().map(File::open);
    opened.filter(|file| !file.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound))
}

/// The size of a database with its history files.
///
/// # Errors
/// On an I/O error.
pub fn bytes(database: &Path) -> Result<u64> {
    open_parts(database).map(|file| Ok(file?.metadata()?.len())).sum()
}

/// Removes a database from the page cache.
///
/// # Errors
/// On an I/O error.
pub fn uncache(database: &Path) -> Result<()> {
    for file in open_parts(database) {
        let file = file?;
        file.sync_all()?;
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
    }
    Ok(())
}

/// Copies all parts of a database into one file and syncs that. Returns the seconds taken.
///
/// # Errors
/// On an I/O error.
pub fn copy(from: &Path, to: &Path) -> Result<f64> {
    let (started, mut copy) = (Instant::now(), File::create(to)?);
    for file in open_parts(from) {
        io::copy(&mut file?, &mut copy)
            .with_context(|| format!("cannot copy {}", from.display()))?;
    }
    copy.sync_all()?;
    Ok(started.elapsed().as_secs_f64())
}

/// Runs `work`, and also returns the largest size in bytes that the write-ahead file of `database` had meanwhile.
pub fn largest_wal_during<T>(database: &Path, work: impl FnOnce() -> T) -> (T, u64) {
    let wal = database.with_extension("db-wal");
    let (running, ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        let sampler = scope.spawn(move || {
            let mut largest = 0;
            while ended.recv_timeout(SAMPLE_PERIOD) == Err(RecvTimeoutError::Timeout) {
                largest = largest.max(fs::metadata(&wal).map_or(0, |file| file.len()));
            }
            largest
        });
        let outcome = work();
        drop(running);
        (outcome, sampler.join().expect("the thread does not panic"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marker_is_not_taken_for_the_database() {
        let place = tempfile::tempdir().unwrap();
        let snap = place.path().join("member/snap");
        fs::create_dir_all(&snap).unwrap();
        fs::write(snap.join("db"), "marker").unwrap();
        assert_eq!(find(place.path()).unwrap(), snap.join("db"));
        for (name, bytes) in [("state-00000001.db", 4096), ("state-00000001.db-wal", 8192)] {
            fs::write(snap.join(name), vec![0; bytes]).unwrap();
        }
        assert_eq!(find(place.path()).unwrap(), snap.join("state-00000001.db"));
    }
}
