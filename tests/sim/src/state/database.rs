//! Reads a copy of a member's database, as a restart or a recovery would find it.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};
use futures::FutureExt;
use storage::{Backend, BackendOptions, LogPosition, StoredLog};
use store::{Command, HashKv, SharedStore};

use super::fingerprint::Fingerprint;
use super::freshness::Progress;
use crate::contents::Contents;
use crate::machine::disk::Disk;
use crate::machine::network::{MachineId, Network};
use crate::machine::process::{Hardware, Process};

const COPY_DIRECTORY: &str = "database-copy";

/// How long the copy may take to load.
const LOAD_TICKS_MAX: usize = 1000;

/// The kind of a log entry that holds a command.
const ENTRY_COMMAND: u8 = 1;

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
    run_in_process(machine, move || load_in_process(copy))
}

/// Applies the log entries below the index `end` to the database of an archived member, without any code of a
/// recovery. Returns the resulting state and the positions of those entries.
pub fn replay(
    machine: MachineId,
    archive: &Path,
    end: u64,
) -> Result<(Contents, Vec<LogPosition>)> {
    let (copy, log) = (copy(&archive.join("snap"))?, archive.join("wal"));
    run_in_process(machine, move || replay_in_process(copy, &StoredLog::open(log)?, end))
}

fn run_in_process<T: 'static>(
    machine: MachineId,
    work: impl FnOnce() -> Result<T> + 'static,
) -> Result<T> {
    let mut process = Process::new(Hardware::new(machine, Network::default()), Default::default());
    let task = process.spawn(async move { work() });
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

fn replay_in_process(
    copy: &Path,
    log: &StoredLog,
    end: u64,
) -> Result<(Contents, Vec<LogPosition>)> {
    let backend = Backend::open(BackendOptions::new(copy))?;
    let store = backend.load(store::Options::default())?;
    let store = SharedStore::new(store, Arc::new(backend.clone()));
    let next = backend.position().map_or(0, |position| position.index + 1);
    let records = log.read(next, end, u64::MAX)?;
    let commands = records.iter().filter(|record| record.kind == ENTRY_COMMAND);
    let commands = commands.map(|record| Command::decode(record.payload.clone()));
    // The store keeps the rows of one call in memory, so the database need not get them.
    store.apply(&commands.collect::<Result<Vec<_>, _>>()?, &mut Vec::new(), &mut Vec::new())?;
    let contents = Contents::of(&store);
    backend.close();
    Ok((contents, records.iter().map(|record| record.position).collect()))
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
