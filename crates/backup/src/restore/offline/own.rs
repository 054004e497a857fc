//! Offline operations on a Quorate database. Entries that are only in the WAL after a crash are ignored.

use std::fs::DirEntry;
use std::path::Path;
use std::sync::{Arc, mpsc};

use storage::{Backend, BackendOptions, DataDir};
use store::{HashKv, Options, SharedStore};

use super::OfflineError;

/// Size of the value cache. Small, because hashing reads each value only once.
const VALUE_BYTES_MAX: u64 = 1 << 20;

/// Whether the path is a data directory of ours.
pub(super) fn is_quorate_dir(path: &Path) -> bool {
    path.join("member/identity").exists()
}

pub(super) fn defragment(data_dir: &Path) -> Result<(), OfflineError> {
    // A conversion would be undone when the database is closed.
    if Backend::conversion_bytes(&data_dir.join("member/snap"))?.is_some() {
        return Err(OfflineError::OlderFormat(data_dir.to_owned()));
    }
    with_database(data_dir, |backend| {
        let (done, finished) = mpsc::sync_channel(1);
        backend.shrink(Box::new(move |outcome| drop(done.send(outcome))));
        finished.recv().expect("the writer always responds, even during shutdown")?;
        Ok(())
    })
}

pub(super) fn hash_kv(data_dir: &Path, revision: i64) -> Result<HashKv, OfflineError> {
    with_database(data_dir, |backend| {
        let store =
            backend.load(Options { value_bytes_max: VALUE_BYTES_MAX, ..Options::default() })?;
        Ok(SharedStore::new(store, Arc::new(backend.clone())).hash_for_clients(revision)?)
    })
}

/// Opens the database and runs `work` while holding the data directory's lock.
fn with_database<T>(
    data_dir: &Path,
    work: impl FnOnce(&Backend) -> Result<T, OfflineError>,
) -> Result<T, OfflineError> {
    let locked = DataDir::open(data_dir)?;
    let directory = locked.database_directory();
    // Opening would put an empty database in the place of a lost one.
    let is_database = |file: DirEntry| file.path().extension().is_some_and(|it| it == "db");
    if !directory.read_dir().is_ok_and(|files| files.flatten().any(is_database)) {
        return Err(OfflineError::NoDatabase(data_dir.to_owned()));
    }
    Backend::check(&directory)?;
    let backend = Backend::open(BackendOptions::new(directory))?;
    // Fail on a full disk instead of waiting for free space.
    backend.drain();
    let outcome = work(&backend);
    backend.close();
    outcome
}
