//! The database in a data directory of ours. What only the log has, after a crash, is not looked at.

use std::path::Path;
use std::sync::{Arc, mpsc};

use storage::{Backend, BackendOptions, DataDir};
use store::{HashKv, Options, SharedStore};

use super::OfflineError;

/// A hash reads every value from the disk once, so few are worth keeping.
const VALUE_BYTES_MAX: u64 = 1 << 20;

/// Whether the path is a data directory of ours.
pub(super) fn is_at(path: &Path) -> bool {
    path.join("member/identity").exists()
}

pub(super) fn defragment(data_dir: &Path) -> Result<(), OfflineError> {
    with_database(data_dir, |backend| {
        let (done, finished) = mpsc::sync_channel(1);
        backend.shrink(Box::new(move |outcome| drop(done.send(outcome))));
        finished.recv().expect("the writer answers, also when it stops")?;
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

/// Under the lock of the directory.
fn with_database<T>(
    data_dir: &Path,
    work: impl FnOnce(&Backend) -> Result<T, OfflineError>,
) -> Result<T, OfflineError> {
    let locked = DataDir::open(data_dir)?;
    let directory = locked.database_directory();
    // Opening would put an empty database in the place of a lost one.
    if !directory.read_dir().is_ok_and(|mut files| files.next().is_some()) {
        return Err(OfflineError::NoDatabase(data_dir.to_owned()));
    }
    Backend::check(&directory)?;
    let backend = Backend::open(BackendOptions::new(directory))?;
    // Nobody waits for room on a full disk.
    backend.drain();
    let outcome = work(&backend);
    backend.close();
    outcome
}
