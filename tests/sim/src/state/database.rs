//! Reads a copy of a running member's database, as a restart would find it.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};
use futures::FutureExt;
use storage::{Backend, BackendOptions};
use store::{HashKv, SharedStore};

use super::fingerprint::Fingerprint;
use super::freshness::Progress;
use crate::machine::disk::Disk;
use crate::machine::network::{MachineId, Network};
use crate::machine::process::{Hardware, Process};

const COPY_DIRECTORY: &str = "database-copy";

/// How long the copy may take to load.
const LOAD_TICKS_MAX: usize = 1000;

pub struct StoredStore {
    pub progress: Progress,
    pub fingerprint: Fingerprint,
    pub keys: Option<HashKv>,
}

/// The applied index that the database in `directory` would have after a power cut.
pub fn synced_index(disk: &Disk, directory: &Path) -> Result<Option<u64>> {
    let copy = copy(directory)?;
    disk.revert_database_copy(directory, copy)?;
    let position = Backend::look(copy)?.and_then(|stored| stored.position);
    Ok(position.map(|position| position.index))
}

/// Loads the last commit of the database in `directory`; `None` if it has applied no entry.
pub fn load(machine: MachineId, directory: &Path) -> Result<Option<StoredStore>> {
    let copy = copy(directory)?;
    let mut process = Process::new(Hardware::new(machine, Network::default()), Default::default());
    let task = process.spawn(async move { load_in_process(copy) });
    for _ in 0..LOAD_TICKS_MAX {
        if task.is_finished() {
            break;
        }
        process.tick();
    }
    let loaded = task.now_or_never();
    process.kill(());
    loaded.context("the load does not end")??
}

fn load_in_process(copy: &Path) -> Result<Option<StoredStore>> {
    let backend = Backend::open(BackendOptions::new(copy))?;
    let store = backend.load(store::Options::default())?;
    let (fingerprint, revision) = (Fingerprint::of_store(&store), store.current_revision());
    let keys = super::hash_keys(&SharedStore::new(store, Arc::new(backend.clone())));
    let position = backend.position();
    backend.close();
    Ok(position.map(|position| {
        let progress = Progress { term: position.term, index: position.index, revision };
        StoredStore { progress, fingerprint, keys }
    }))
}

fn copy(directory: &Path) -> Result<&'static Path> {
    let copy = Path::new(COPY_DIRECTORY);
    if copy.exists() {
        fs::remove_dir_all(copy)?;
    }
    fs::create_dir(copy)?;
    Backend::copy(directory, copy)?;
    Ok(copy)
}
