//! Spares: preallocated segment files, filled with zeros and synced in advance. An fsync of the log then never has
//! to record a new file size or extent, and a full disk is noticed while the active segment still has space.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use host::files::{File, Fs, is_full};
use host::thread::Condvar;
use host::thread::{self, JoinHandle};
use parking_lot::Mutex;

use super::format::SPARE_SUFFIX;
use super::{FIRST_SEGMENT_BYTES, LowSpaceObserver};

/// Spares are kept up to the bytes of this many full segments; purged ones beyond that are deleted.
const SPARES_MAX: u64 = 2;
/// A spare takes at most this fraction of the free disk space, because the database needs space too. It is never
/// shortened below the size of a first segment.
const FREE_SPACE_DIVISOR: u64 = 4;
/// While the log is written, the free space is measured this often, because other files use the disk too.
const MEASURE_INTERVAL: Duration = Duration::from_millis(100);
/// One step of zero-writing, bytes.
const FILL_STEP_BYTES: usize = 256 << 10;
/// Pause before the next attempt while the disk is full.
const FULL_RETRY: Duration = Duration::from_millis(500);
/// A spare that is still being filled.
const UNFINISHED_SUFFIX: &str = ".filling";

/// A file that will become a segment. It contains zeros, or stale records if it was recycled.
pub(super) struct Spare {
    pub file: Arc<dyn File>,
    pub path: PathBuf,
    pub capacity: u64,
}

/// The stock of spares and the thread that fills it up.
pub(super) struct Spares {
    state: Mutex<State>,
    /// The thread waits here for work.
    work: Condvar,
    /// The log's writer waits here for a spare.
    ready: Condvar,
    fs: Arc<dyn Fs>,
    directory: PathBuf,
    /// Size of a full segment, bytes.
    segment_bytes: u64,
    /// Free disk space at the last measurement, for callers that must not wait for the disk.
    free_bytes: AtomicU64,
    measured_at: Mutex<host::Instant>,
    on_short: Option<LowSpaceObserver>,
}

struct State {
    ready: Vec<Spare>,
    /// Files of purged segments, to be kept or deleted.
    retired: VecDeque<Spare>,
    /// Capacity of a new spare, in bytes. One is created when less than half of this is ready. 0 before the first
    /// request.
    wanted: u64,
    /// Capacity that the writer waits for, bytes; 0 while it does not.
    needed: u64,
    /// Capacity that the writer last asked for, in bytes. Shorter files may be useless to it.
    useful: u64,
    /// The writer has taken a spare and not yet said how long the next one must be. A spare begun now
    /// would have the outdated size, and would hide that the disk is too small for the new size.
    is_rolling: bool,
    next_number: u64,
    disk_full: bool,
    /// The writer cannot write to its segment because the disk is full. No spare is begun meanwhile.
    is_stalled: bool,
    /// The last spare had to be shorter than wanted, or could not be made.
    is_short: bool,
    failed: Option<(io::ErrorKind, String)>,
    /// The writer is shutting down and no longer waits for space on a full disk.
    draining: bool,
    closing: bool,
}

/// How a file is filled.
#[derive(Clone, Copy)]
pub(super) enum Pace {
    /// Each step is synced: a write to the log waits for one of them at most.
    Stepwise,
    /// The log is waiting for this file, so it is synced only once, at the end.
    Hurried,
    Stop,
}

enum Work {
    Retire(Spare),
    Fill { number: u64, wanted: u64, needed: u64 },
    Stop,
}

impl Spares {
    /// Takes over the spares an earlier process left and removes unfinished ones.
    pub fn open(
        fs: Arc<dyn Fs>,
        directory: &Path,
        segment_bytes: u64,
        on_short: Option<LowSpaceObserver>,
    ) -> io::Result<Arc<Self>> {
        let mut state = State {
            ready: Vec::new(),
            retired: VecDeque::new(),
            wanted: 0,
            needed: 0,
            useful: 0,
            is_rolling: false,
            next_number: 1,
            disk_full: false,
            is_stalled: false,
            is_short: false,
            failed: None,
            draining: false,
            closing: false,
        };
        for name in fs.list(directory)? {
            let path = directory.join(&name);
            if name.ends_with(UNFINISHED_SUFFIX) {
                fs.remove(&path)?;
            } else if let Some(number) = name.strip_suffix(SPARE_SUFFIX) {
                let number = number.parse().unwrap_or(0);
                state.next_number = state.next_number.max(number + 1);
                let file = fs.open(&path)?;
                let capacity = file.len()?;
                state.ready.push(Spare { file, path, capacity });
            }
        }
        Ok(Arc::new(Self {
            state: Mutex::new(state),
            work: Condvar::default(),
            ready: Condvar::default(),
            free_bytes: AtomicU64::new(fs.free_bytes(directory)),
            measured_at: Mutex::new(host::Instant::now()),
            fs,
            directory: directory.to_owned(),
            segment_bytes,
            on_short,
        }))
    }

    /// Starts the thread.
    pub fn start(self: &Arc<Self>) -> io::Result<JoinHandle> {
        let spares = self.clone();
        thread::spawn("log-spares", move || spares.run())
    }

    /// Asks for a spare of at least `capacity` bytes to be ready some time later.
    pub fn want(&self, capacity: u64) {
        let mut state = self.state.lock();
        state.wanted = capacity;
        state.is_rolling = false;
        self.work.notify_one();
    }

    /// Takes a spare of at least `capacity` bytes, waiting until there is one: while the disk is
    /// full the log stands still rather than fails. No spare is begun until the next [`Self::want`].
    ///
    /// # Errors
    /// When making one failed for another reason than a full disk, or the log is being closed.
    pub fn take(&self, capacity: u64) -> io::Result<Spare> {
        let mut state = self.state.lock();
        state.useful = capacity;
        loop {
            if let Some(at) = state.ready.iter().position(|spare| spare.capacity >= capacity) {
                state.needed = 0;
                state.is_rolling = true;
                return Ok(state.ready.swap_remove(at));
            }
            if let Some((kind, text)) = &state.failed {
                return Err(io::Error::new(*kind, text.clone()));
            }
            if state.closing || (state.draining && state.disk_full) {
                return Err(io::Error::other("the log was closed while the disk was full"));
            }
            state.wanted = state.wanted.max(capacity.next_power_of_two());
            state.needed = capacity;
            self.work.notify_one();
            self.ready.wait(&mut state);
        }
    }

    /// Gives back the files of purged segments, oldest first.
    pub fn retire(&self, files: impl Iterator<Item = Spare>) {
        self.state.lock().retired.extend(files);
        self.work.notify_one();
    }

    /// Deletes the ready spares, to give their space to the active segment. Returns whether there were any.
    pub fn release(&self) -> bool {
        let spares = std::mem::take(&mut self.state.lock().ready);
        for spare in &spares {
            // The next process takes over a spare that stays behind.
            let _ = self.fs.remove(&spare.path);
        }
        !spares.is_empty()
    }

    /// Reports a full disk until [`Self::end_stall`], and frees space or else pauses. Returns whether the writer should
    /// try again; false if the log is being closed.
    pub fn stall(&self) -> bool {
        self.state.lock().is_stalled = true;
        if self.release() {
            return true;
        }
        let mut state = self.state.lock();
        if state.draining || state.closing {
            return false;
        }
        self.ready.wait_until(&mut state, host::Instant::now() + FULL_RETRY);
        true
    }

    /// Ends [`Self::stall`], after which the spares are made again.
    pub fn end_stall(&self) {
        self.state.lock().is_stalled = false;
        self.work.notify_one();
    }

    /// Whether the active segment can be written, and the next one is there or can be made.
    pub fn has_room(&self) -> bool {
        let state = self.state.lock();
        !state.disk_full && !state.is_stalled
    }

    /// See [`super::Log::headroom_bytes`].
    pub fn headroom_bytes(&self) -> u64 {
        let segment_bytes_min = FIRST_SEGMENT_BYTES.min(self.segment_bytes);
        self.free_bytes.load(Ordering::Relaxed).saturating_add(segment_bytes_min)
    }

    /// Measures the free space, unless that was done within [`MEASURE_INTERVAL`] before `now`.
    pub fn refresh_free_space(&self, now: host::Instant) {
        let measured_at = *self.measured_at.lock();
        if now >= measured_at + MEASURE_INTERVAL {
            self.measure_free_space();
        }
    }

    /// Whether low disk space made the last spare shorter than wanted, or prevented it.
    pub fn is_short(&self) -> bool {
        self.state.lock().is_short
    }

    /// Bytes the waiting spares take on disk.
    pub fn bytes(&self) -> u64 {
        self.state.lock().ready.iter().map(|spare| spare.capacity).sum()
    }

    /// Makes [`Self::take`] stop waiting for space on a full disk. Other waits continue.
    pub fn drain(&self) {
        self.state.lock().draining = true;
        self.ready.notify_all();
    }

    /// Makes the thread end and [`Self::take`] fail.
    pub fn close(&self) {
        self.state.lock().closing = true;
        self.work.notify_all();
        self.ready.notify_all();
    }

    fn run(&self) {
        loop {
            match self.next_work() {
                Work::Stop => return,
                Work::Retire(file) => {
                    if let Err(error) = self.keep_or_delete(file) {
                        self.fail("recycling a segment", &error);
                    }
                }
                Work::Fill { number, wanted, needed } => {
                    self.fill(number, wanted, self.affordable(wanted, needed));
                }
            }
        }
    }

    fn next_work(&self) -> Work {
        let mut state = self.state.lock();
        loop {
            if state.closing || state.failed.is_some() {
                return Work::Stop;
            }
            if let Some(file) = state.retired.pop_front() {
                return Work::Retire(file);
            }
            let wanted = state.wanted;
            // Reusing shorter existing spares is free, while a new one has to be written in full.
            let least = state.needed.max(state.useful.min(wanted / 2));
            let ready = state.ready.iter().map(|spare| spare.capacity).filter(|it| *it >= least);
            // Only creating a spare shows that a full disk has space again.
            let is_due = state.disk_full || ready.sum::<u64>() < state.needed.max(wanted / 2);
            if is_due && !state.is_rolling && !state.is_stalled {
                state.next_number += 1;
                let number = state.next_number - 1;
                // If an entry fits in no existing spare, make it wait only for a spare of the size that it needs.
                let wanted = if state.needed > 0 && !state.ready.is_empty() {
                    state.needed.next_power_of_two()
                } else {
                    wanted
                };
                return Work::Fill { number, wanted, needed: state.needed };
            }
            self.work.wait(&mut state);
        }
    }

    fn keep_or_delete(&self, file: Spare) -> io::Result<()> {
        let room = self.fs.free_bytes(&self.directory) / FREE_SPACE_DIVISOR;
        let number = {
            let mut state = self.state.lock();
            let kept: u64 = state.ready.iter().map(|spare| spare.capacity).sum();
            let bytes_max = SPARES_MAX * self.segment_bytes;
            // Keep short files too: discarding the blocks of a deleted file can stall the log's disk.
            let least = state.useful.min(state.wanted / 2);
            let keep = (least..=self.segment_bytes).contains(&file.capacity)
                && kept + file.capacity <= bytes_max.min(room)
                && !state.is_short;
            state.next_number += u64::from(keep);
            keep.then(|| state.next_number - 1)
        };
        let Some(number) = number else { return self.delete(file) };
        let path = self.spare_path(number);
        match self.fs.rename(&file.path, &path) {
            Err(error) if is_full(&error) => return self.delete(file),
            outcome => outcome?,
        }
        self.fs.sync_dir(&self.directory)?;
        self.add(Spare { path, ..file });
        Ok(())
    }

    /// On a copy-on-write file system, deleting needs space too. The file then stays first in line.
    fn delete(&self, file: Spare) -> io::Result<()> {
        match self.fs.remove(&file.path) {
            Err(error) if is_full(&error) => {
                let mut state = self.state.lock();
                state.retired.push_front(file);
                if !state.closing {
                    self.work.wait_until(&mut state, host::Instant::now() + FULL_RETRY);
                }
                Ok(())
            }
            outcome => outcome.and_then(|()| self.fs.sync_dir(&self.directory)),
        }
    }

    /// The capacity of the next spare, reduced to fit the free disk space.
    fn affordable(&self, wanted: u64, needed: u64) -> u64 {
        let room = self.fs.free_bytes(&self.directory) / FREE_SPACE_DIVISOR;
        let least = needed.max(FIRST_SEGMENT_BYTES);
        let mut capacity = wanted;
        while capacity > room && capacity / 2 >= least {
            capacity /= 2;
        }
        capacity
    }

    fn fill(&self, number: u64, wanted: u64, capacity: u64) {
        let path = self.spare_path(number);
        let unfinished = path.with_extension(&UNFINISHED_SUFFIX[1..]);
        match write_zeros(self.fs.as_ref(), &unfinished, capacity, &|| self.pace())
            .and_then(|file| self.fs.rename(&unfinished, &path).map(|()| file))
            .and_then(|file| self.fs.sync_dir(&self.directory).map(|()| file))
        {
            Ok(file) => {
                self.note_shortage(capacity < wanted);
                self.add(Spare { file, path, capacity });
            }
            Err(error) if is_full(&error) => self.wait_for_space(&unfinished),
            // Closing while filling: the next process removes the unfinished file.
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => self.fail("preparing a segment", &error),
        }
    }

    fn pace(&self) -> Pace {
        match &*self.state.lock() {
            State { closing: true, .. } => Pace::Stop,
            State { needed: 0, .. } => Pace::Stepwise,
            _ => Pace::Hurried,
        }
    }

    /// Deletes the unfinished spare, so that the database can use the remaining disk space, and pauses.
    fn wait_for_space(&self, unfinished: &Path) {
        // The file may not even have been made; another attempt empties it anyway.
        let _ = self.fs.remove(unfinished);
        self.note_shortage(true);
        let mut state = self.state.lock();
        state.disk_full = true;
        // Wake the writer only when draining. Otherwise it would ask again and so cut this pause short.
        if state.draining {
            self.ready.notify_all();
        }
        if !state.closing && state.retired.is_empty() {
            self.work.wait_until(&mut state, host::Instant::now() + FULL_RETRY);
        }
    }

    fn note_shortage(&self, is_short: bool) {
        self.state.lock().is_short = is_short;
        if let Some(on_short) = self.on_short.as_ref()
            && is_short
        {
            on_short();
        }
    }

    fn measure_free_space(&self) {
        *self.measured_at.lock() = host::Instant::now();
        self.free_bytes.store(self.fs.free_bytes(&self.directory), Ordering::Relaxed);
    }

    fn add(&self, spare: Spare) {
        self.measure_free_space();
        let mut state = self.state.lock();
        // A spare that is shorter than wanted is good enough until the next spare is requested.
        state.wanted = state.wanted.min(spare.capacity).max(state.needed);
        state.ready.push(spare);
        state.disk_full = false;
        drop(state);
        self.ready.notify_all();
    }

    fn fail(&self, doing: &str, error: &io::Error) {
        self.state.lock().failed = Some((error.kind(), format!("{doing}: {error}")));
        self.ready.notify_all();
    }

    fn spare_path(&self, number: u64) -> PathBuf {
        self.directory.join(format!("{number:010}{SPARE_SUFFIX}"))
    }
}

/// Makes a file of `capacity` zero bytes and syncs it.
///
/// # Errors
/// On an I/O error; `Interrupted` if `pace` returns `Stop`.
pub(super) fn write_zeros(
    fs: &dyn Fs,
    path: &Path,
    capacity: u64,
    pace: &dyn Fn() -> Pace,
) -> io::Result<Arc<dyn File>> {
    let file = fs.create(path)?;
    let zeros = vec![0; FILL_STEP_BYTES.min(usize::try_from(capacity).unwrap_or(FILL_STEP_BYTES))];
    let mut offset = 0;
    while offset < capacity {
        match pace() {
            Pace::Stop => return Err(io::ErrorKind::Interrupted.into()),
            Pace::Stepwise if offset > 0 => file.sync()?,
            Pace::Stepwise | Pace::Hurried => {}
        }
        let step = usize::try_from(capacity - offset).unwrap_or(usize::MAX).min(zeros.len());
        file.write_at(&zeros[..step], offset)?;
        offset += step as u64;
    }
    file.sync()?;
    file.drop_cache();
    Ok(file)
}
