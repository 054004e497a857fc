//! A machine's disk: real files in memory-backed storage, with simulated latency, free space and power cuts.
//!
//! A power cut loses any of the sectors that the raft log or the history files have not synced, and the transactions that
//! the database has not synced. Directory changes and the small files, which are replaced and synced in one call, are always durable.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{fs, io};

use host::files::{self, File, Fs};
use parking_lot::Mutex;

use super::image::{log_disk, without_trailing_zeros};
use super::threads::{hang, wait_for_disk};

/// The unit of an atomic write.
const SECTOR_BYTES: u64 = 512;

/// One read of this size usually gets all records of one fsync.
const READ_AHEAD_BYTES: usize = 1024;

/// The free space of a disk that is not full.
const FREE_BYTES: u64 = 64 << 30;

/// The longest fsync of a healthy disk.
const SYNC_MS_MAX: u64 = 12;

const EIO: i32 = 5;

/// The suffix of SQLite's write-ahead file.
const WAL_SUFFIX: &str = "-wal";

/// The extension of the history files.
const HISTORY_EXTENSION: &str = "rows";

/// The disks that a fault hits. A machine without `--wal-dir` counts as one whose raft log is on a mounted volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disks {
    Log,
    /// The disk of the database and of every other file outside the raft log.
    Database,
    Both,
}

/// The disks of one machine; cloning shares them.
#[derive(Clone, Default)]
pub struct Disk(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    log: Impairment,
    database: Impairment,
    /// The directory where the disk is mounted, and its size in bytes.
    size: Option<(PathBuf, u64)>,
    /// The same for the disk of `--wal-dir`.
    log_size: Option<(PathBuf, u64)>,
    lacks_direct_io: bool,
    /// Every fsync fails with an I/O error.
    is_failing: bool,
    open: Vec<Weak<OpenFile>>,
    /// The files that have got their name since the last fsync of their directory.
    unsynced_names: BTreeSet<PathBuf>,
    syncs: u64,
}

/// A file as a power cut would leave it at worst.
pub struct SyncedFile {
    file: fs::File,
    handles: Vec<Arc<OpenFile>>,
    /// Where the next read begins.
    offset: u64,
}

impl SyncedFile {
    /// The reader has a buffer, so it is valid only until a process runs.
    pub fn read_from(&mut self, offset: u64) -> io::BufReader<&mut Self> {
        self.offset = offset;
        io::BufReader::with_capacity(READ_AHEAD_BYTES, self)
    }
}

impl io::Read for SyncedFile {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let offset = self.offset;
        let count = self.file.read_at(bytes, offset)?;
        let end = offset + count as u64;
        for handle in &self.handles {
            for (at, sector) in handle.unsynced.lock().range(offset - offset % SECTOR_BYTES..end) {
                let target = &mut bytes[at.saturating_sub(offset) as usize..count];
                let durable = sector.get(offset.saturating_sub(*at) as usize..).unwrap_or_default();
                let length = target.len().min(durable.len());
                target[..length].copy_from_slice(&durable[..length]);
            }
        }
        self.offset = end;
        Ok(count)
    }
}

#[derive(Clone, Copy, Default)]
struct Impairment {
    /// Added to every fsync.
    slowness: Duration,
    /// No fsync and no transaction of SQLite completes.
    is_hung: bool,
    /// No file can grow.
    is_full: bool,
    /// Overwriting fails too, as on a full copy-on-write file system.
    rejects_overwrites: bool,
}

impl State {
    /// The impairment of the disk that holds `path`.
    fn impairment(&self, path: &Path) -> Impairment {
        if is_in_log(path) { self.log } else { self.database }
    }

    fn impair(&mut self, disks: Disks, change: impl Fn(&mut Impairment)) {
        if disks != Disks::Database {
            change(&mut self.log);
        }
        if disks != Disks::Log {
            change(&mut self.database);
        }
    }
}

impl Disk {
    pub fn set_slowness(&self, disks: Disks, slowness: Duration) {
        self.0.lock().impair(disks, |disk| disk.slowness = slowness);
    }

    pub fn set_hung(&self, disks: Disks, is_hung: bool) {
        self.0.lock().impair(disks, |disk| disk.is_hung = is_hung);
    }

    /// A disk that holds only the raft log is copy-on-write. Otherwise the log's preallocated segments would outlast
    /// most faults.
    pub fn set_full(&self, disks: Disks, is_full: bool) {
        self.0.lock().impair(disks, |disk| {
            disk.is_full = is_full;
            disk.rejects_overwrites = is_full && disks == Disks::Log;
        });
    }

    pub fn is_hung_or_full(&self) -> bool {
        let state = self.0.lock();
        [state.log, state.database].iter().any(|disk| disk.is_hung || disk.is_full)
    }

    /// Ends every fault for which a write can wait without limit. Returns whether there was one.
    pub fn unblock(&self) -> bool {
        if !self.is_hung_or_full() {
            return self.enlarge();
        }
        self.set_hung(Disks::Both, false);
        self.set_full(Disks::Both, false);
        true
    }

    /// Suspends the calling thread while the database's disk hangs.
    pub fn wait_for_database(&self) {
        hang(|| self.0.lock().database.is_hung);
    }

    pub fn set_failing(&self, is_failing: bool) {
        self.0.lock().is_failing = is_failing;
    }

    /// Sizes the disk at `root` so that it has `free_bytes` left now.
    pub fn shrink(&self, root: &Path, free_bytes: u64) {
        self.0.lock().size = Some((root.to_owned(), used_bytes(root) + free_bytes));
    }

    /// As [`Self::shrink`], for the disk of `--wal-dir` of the machine with the data at `root`.
    pub fn shrink_log_disk(&self, root: &Path, free_bytes: u64) {
        let root = log_disk(root);
        let bytes = used_bytes(&root) + free_bytes;
        self.0.lock().log_size = Some((root, bytes));
    }

    pub fn refuse_direct_io(&self) {
        self.0.lock().lacks_direct_io = true;
    }

    pub fn has_size(&self) -> bool {
        let state = self.0.lock();
        state.size.is_some() || state.log_size.is_some()
    }

    /// Returns whether the disk had a size.
    pub fn enlarge(&self) -> bool {
        let (had_size, mut state) = (self.has_size(), self.0.lock());
        (state.size, state.log_size) = (None, None);
        had_size
    }

    /// Fails if the free space does not let SQLite extend `file` to `end` bytes.
    pub fn check_fits(&self, file: &Path, end: u64) -> io::Result<()> {
        if !self.has_size() && !self.0.lock().database.is_full {
            return Ok(());
        }
        self.check_growth(file, end.saturating_sub(fs::metadata(file)?.len()))
    }

    fn check_growth(&self, file: &Path, bytes: u64) -> io::Result<()> {
        if bytes == 0 || self.free_bytes(file.parent().unwrap_or(file)) >= bytes {
            Ok(())
        } else {
            Err(io::ErrorKind::StorageFull.into())
        }
    }

    /// The number of fsyncs so far. What is durable changes only with this number.
    pub fn syncs(&self) -> u64 {
        self.0.lock().syncs
    }

    /// `None` if the file does not exist, or its name is not durable.
    pub fn open_synced(&self, path: &Path) -> Option<SyncedFile> {
        let state = self.0.lock();
        if state.unsynced_names.contains(path) {
            return None;
        }
        let file = fs::File::open(path).ok()?;
        let inode = file.metadata().ok()?.ino();
        let open = state.open.iter().filter_map(Weak::upgrade);
        let handles = open.filter(|handle| handle.inode == inode).collect();
        Some(SyncedFile { file, handles, offset: 0 })
    }

    /// Reverts the files in `copy`, a copy of the database in `directory`, as a power cut would revert the originals.
    pub fn revert_database_copy(&self, directory: &Path, copy: &Path) -> io::Result<()> {
        let open: Vec<_> = self.0.lock().open.iter().filter_map(Weak::upgrade).collect();
        for handle in open.iter().filter(|handle| handle.is_still_at_its_path()) {
            for (path, bytes) in handle.synced_database.lock().iter() {
                if let Ok(name) = path.strip_prefix(directory)
                    && copy.join(name).exists()
                {
                    fs::write(copy.join(name), bytes)?;
                }
            }
        }
        Ok(())
    }

    /// Forgets the files of a process that has died. With `loses_power`, their unsynced writes are lost first.
    pub fn close_all(&self, loses_power: bool) {
        self.0.lock().unsynced_names.clear();
        let open = std::mem::take(&mut self.0.lock().open);
        for file in open.iter().filter(|_| loses_power).filter_map(Weak::upgrade) {
            file.lose_unsynced().expect("the simulator's files are writable");
        }
    }

    fn sync(&self, path: &Path) -> io::Result<()> {
        let slowness = self.0.lock().impairment(path).slowness;
        wait_for_disk(slowness + Duration::from_millis(rand::random_range(0..=SYNC_MS_MAX)));
        hang(|| self.0.lock().impairment(path).is_hung);
        let mut state = self.0.lock();
        state.syncs += 1;
        if state.is_failing { Err(io::Error::from_raw_os_error(EIO)) } else { Ok(()) }
    }

    fn track(&self, file: Arc<dyn File>, path: &Path) -> io::Result<Arc<OpenFile>> {
        let (disk, inode, path) = (self.clone(), fs::metadata(path)?.ino(), path.to_owned());
        let (unsynced, synced_database) = Default::default();
        let file = Arc::new(OpenFile { disk, file, path, inode, unsynced, synced_database });
        let open = &mut self.0.lock().open;
        open.retain(|file| file.strong_count() > 0);
        open.push(Arc::downgrade(&file));
        Ok(file)
    }
}

impl Fs for Disk {
    fn create_dir(&self, path: &Path) -> io::Result<()> {
        files::Disk.create_dir(path)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        let mut names = files::Disk.list(directory)?;
        names.sort();
        Ok(names)
    }

    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        self.0.lock().unsynced_names.insert(path.to_owned());
        Ok(self.track(files::Disk.create(path)?, path)?)
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>> {
        let file = self.track(files::Disk.open(path)?, path)?;
        file.copy_database()?;
        Ok(file)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.lock().unsynced_names.insert(to.to_owned());
        files::Disk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        files::Disk.remove(path)
    }

    fn sync_dir(&self, directory: &Path) -> io::Result<()> {
        self.sync(directory)?;
        self.0.lock().unsynced_names.retain(|path| path.parent() != Some(directory));
        Ok(())
    }

    fn free_bytes(&self, directory: &Path) -> u64 {
        let state = self.0.lock();
        if state.impairment(directory).is_full {
            return 0;
        }
        let size = match (&state.size, &state.log_size) {
            (_, Some(log_size)) if is_in_log(directory) => log_size,
            // A symlink leads to the log disk.
            (Some(size), _) if !directory.is_symlink() => size,
            _ => return FREE_BYTES,
        };
        let (root, bytes) = size;
        bytes.saturating_sub(used_bytes(root))
    }
}

fn is_in_log(path: &Path) -> bool {
    path.iter().any(|name| name == "wal" || name.as_bytes().ends_with(b".wal"))
}

fn used_bytes(directory: &Path) -> u64 {
    let bytes = |entry: fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => used_bytes(&entry.path()),
        Ok(found) if found.is_file() => found.len().next_multiple_of(files::BLOCK_BYTES as u64),
        _ => 0,
    };
    fs::read_dir(directory).into_iter().flatten().flatten().map(bytes).sum()
}

struct OpenFile {
    disk: Disk,
    file: Arc<dyn File>,
    /// The name at the time of opening.
    path: PathBuf,
    inode: u64,
    /// The durable content of the sectors that were overwritten since the last fsync, by offset.
    unsynced: Mutex<BTreeMap<u64, Vec<u8>>>,
    /// For a write-ahead file: its content and that of its database at the last fsync, or else when it was opened.
    synced_database: Mutex<Vec<(PathBuf, Vec<u8>)>>,
}

impl OpenFile {
    fn is_still_at_its_path(&self) -> bool {
        fs::metadata(&self.path).is_ok_and(|found| found.ino() == self.inode)
    }

    fn lose_unsynced(&self) -> io::Result<()> {
        self.lose_sectors()?;
        let database = self.synced_database.lock();
        if !self.is_still_at_its_path() {
            return Ok(());
        }
        // New files, because the dying process's connections still use the old ones when they close.
        database.iter().try_for_each(|(path, bytes)| {
            fs::remove_file(path).and_then(|()| fs::write(path, bytes))
        })
    }

    /// Half of the power cuts keep the start of the write, so that recovery often finds a part of a batch.
    fn lose_sectors(&self) -> io::Result<()> {
        let share_lost = [1.0, 1.0, 0.5][rand::random_range(0..3)];
        let mut sectors_to_keep: u32 = [0, 0, 0, 1, 1, 2][rand::random_range(0..6)];
        for (offset, durable) in self.unsynced.lock().iter() {
            let mut written = vec![0; durable.len()];
            self.file.read_at(&mut written, *offset)?;
            // A direct write repeats the start of its first block.
            if written == *durable {
                continue;
            }
            if sectors_to_keep > 0 {
                sectors_to_keep -= 1;
            } else if rand::random_bool(share_lost) {
                self.file.write_at(durable, *offset)?;
            }
        }
        Ok(())
    }

    /// SQLite writes its files itself, so the state at an fsync is copied.
    fn copy_database(&self) -> io::Result<()> {
        let database = self.path.to_str().and_then(|path| path.strip_suffix(WAL_SUFFIX));
        if let Some(database) = database.filter(|_| self.is_still_at_its_path()) {
            let read = |path: &Path| Ok((path.to_owned(), fs::read(path)?));
            let both = [Path::new(database), &self.path].into_iter().map(read);
            *self.synced_database.lock() = both.collect::<io::Result<_>>()?;
        }
        Ok(())
    }
}

impl File for OpenFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.file.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if self.disk.0.lock().impairment(&self.path).rejects_overwrites {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let (first, end) = (offset - offset % SECTOR_BYTES, offset + bytes.len() as u64);
        let mut before = vec![0; (end.next_multiple_of(SECTOR_BYTES) - first) as usize];
        let existing_bytes = self.file.read_at(&mut before, first)?;
        before.truncate(existing_bytes);
        if first + (existing_bytes as u64) < end {
            self.disk.check_growth(&self.path, end.saturating_sub(self.len()?))?;
        }
        // The zeros that preallocate a raft log segment become a hole.
        if before.is_empty() && !bytes.is_empty() && without_trailing_zeros(bytes).is_empty() {
            return self.file.write_at(&[0], end - 1);
        }
        // A history file grows in place. A power cut leaves zeros where it loses such sectors.
        if self.path.extension().is_some_and(|extension| extension == HISTORY_EXTENSION) {
            before.resize((end.next_multiple_of(SECTOR_BYTES) - first) as usize, 0);
        }
        let mut unsynced = self.unsynced.lock();
        let offsets = (first..).step_by(SECTOR_BYTES as usize);
        for (at, sector) in offsets.zip(before.chunks(SECTOR_BYTES as usize)) {
            unsynced.entry(at).or_insert_with(|| sector.to_vec());
        }
        self.file.write_at(bytes, offset)
    }

    fn write_durably(&self, blocks: &[u8], offset: u64) -> io::Result<bool> {
        if self.disk.0.lock().lacks_direct_io {
            return Ok(false);
        }
        self.write_at(blocks, offset)?;
        self.disk.sync(&self.path)?;
        self.unsynced.lock().retain(|at, _| !(offset..offset + blocks.len() as u64).contains(at));
        Ok(true)
    }

    fn sync(&self) -> io::Result<()> {
        self.disk.sync(&self.path)?;
        self.unsynced.lock().clear();
        self.copy_database()
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }
}
