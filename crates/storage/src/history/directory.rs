//! Creates files, and removes those that the cleaner has dropped.
//!
//! A dropped file is removed when a durable catalogue lacks it and its last reader has ended.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::files::Fs;

use super::catalogue::{Catalogue, file_name, file_number};
use super::error::{HistoryFilesError, Result};
use super::file::RowFile;

pub(super) struct Directory {
    fs: Arc<dyn Fs>,
    path: PathBuf,
    /// Above the number of every file in the directory.
    next_number: u64,
    has_unsynced_names: bool,
    /// The oldest first.
    dropped: Vec<DroppedFile>,
    /// The sequence number of the newest catalogue that is known to be durable.
    durable_sequence: u64,
}

struct DroppedFile {
    file: Arc<RowFile>,
    /// The sequence number of the first catalogue that lacks the file.
    sequence: u64,
}

impl Directory {
    /// Creates the directory if it is missing, and removes the files of rows that the durable `catalogue` does not list.
    pub fn open(fs: Arc<dyn Fs>, path: &Path, catalogue: &Catalogue) -> Result<Self> {
        fs.create_dir(path)
            .map_err(|error| HistoryFilesError::io_or_full("creating", path, error))?;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        let parent = parent.unwrap_or(Path::new("."));
        fs.sync_dir(parent).map_err(|error| HistoryFilesError::io("syncing", parent, error))?;
        let names = fs.list(path).map_err(|error| HistoryFilesError::io("listing", path, error))?;
        let found: BTreeSet<u64> = names.iter().filter_map(|name| file_number(name)).collect();
        let listed: BTreeSet<u64> = catalogue.files.iter().map(|entry| entry.number).collect();
        let directory = Self {
            fs,
            path: path.to_owned(),
            next_number: found.last().map_or(1, |number| number + 1),
            has_unsynced_names: false,
            dropped: Vec::new(),
            durable_sequence: catalogue.sequence,
        };
        for number in found.difference(&listed) {
            directory.remove(&path.join(file_name(*number)))?;
        }
        Ok(directory)
    }

    /// An empty file.
    pub fn create(&mut self) -> Result<Arc<RowFile>> {
        let number = self.next_number;
        let path = self.path.join(file_name(number));
        self.has_unsynced_names = true;
        let created = self.fs.create_buffered(&path);
        let handle =
            created.map_err(|error| HistoryFilesError::io_or_full("creating", &path, error))?;
        self.next_number += 1;
        RowFile::new(number, path, handle).map(Arc::new)
    }

    /// Above the number of every file so far.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    pub fn free_bytes(&self) -> u64 {
        self.fs.free_bytes(&self.path)
    }

    pub fn sync_names(&mut self) -> Result<()> {
        if self.has_unsynced_names {
            let outcome = self.fs.sync_dir(&self.path);
            outcome.map_err(|error| HistoryFilesError::io("syncing", &self.path, error))?;
            self.has_unsynced_names = false;
        }
        Ok(())
    }

    /// Takes a file that no catalogue from `sequence` on lists.
    pub fn drop_file(&mut self, file: Arc<RowFile>, sequence: u64) {
        self.dropped.push(DroppedFile { file, sequence });
    }

    pub fn set_durable(&mut self, sequence: u64) {
        self.durable_sequence = self.durable_sequence.max(sequence);
    }

    /// Whether a start could still find a catalogue that lists a dropped file.
    pub fn awaits_commit(&self) -> bool {
        self.dropped.iter().any(|dropped| dropped.sequence > self.durable_sequence)
    }

    /// The numbers of the dropped files that only readers keep on disk.
    pub fn files_kept_by_readers(&self) -> impl Iterator<Item = u64> {
        let unlisted = self.unlisted().map(|(_, file)| file);
        unlisted.filter(|file| Arc::strong_count(file) > 1).map(|file| file.number)
    }

    /// Removes the oldest dropped file that neither a start nor a reader can need. Returns its length.
    pub fn remove_unused(&mut self) -> Result<Option<u64>> {
        // No reader can get a reference once the last one is gone.
        let unused = self.unlisted().find(|(_, file)| Arc::strong_count(file) == 1);
        let Some(place) = unused.map(|(place, _)| place) else { return Ok(None) };
        let dropped = self.dropped.remove(place);
        self.remove(&dropped.file.path).map(|()| Some(dropped.file.disk_bytes()))
    }

    /// The length of all dropped files.
    pub fn dropped_bytes(&self) -> u64 {
        self.dropped.iter().map(|dropped| dropped.file.disk_bytes()).sum()
    }

    /// The dropped files that no start can need, each with its place in `dropped`.
    fn unlisted(&self) -> impl Iterator<Item = (usize, &Arc<RowFile>)> {
        let dropped = self.dropped.iter().enumerate();
        let unlisted = dropped.filter(|(_, dropped)| dropped.sequence <= self.durable_sequence);
        unlisted.map(|(place, dropped)| (place, &dropped.file))
    }

    /// Only for a file that no durable catalogue lists, and no reader has.
    pub fn remove(&self, path: &Path) -> Result<()> {
        self.fs.remove(path).map_err(|error| HistoryFilesError::io("removing", path, error))
    }
}
