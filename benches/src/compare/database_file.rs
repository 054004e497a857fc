//! A member's database file: its size, the size of its write-ahead file, and the time that a plain copy takes.

use std::fs::{self, File};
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

/// Removes a file from the page cache.
///
/// # Errors
/// On an I/O error.
pub fn uncache(path: &Path) -> Result<()> {
    let file = File::open(path)?;
    file.sync_all()?;
    Ok(rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?)
}

/// Copies a file and syncs the copy. Returns the seconds taken.
///
/// # Errors
/// On an I/O error.
pub fn copy(from: &Path, to: &Path) -> Result<f64> {
    let started = Instant::now();
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    File::open(to)?.sync_all()?;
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
