//! Merges SQLite's writes of adjacent pages (docs/design/decisions/0028).
//!
//! SQLite writes one page per call, and each page of the write-ahead file with two. That takes the kernel three to four
//! times the CPU time of larger writes. A write to the active database is delayed only if SQLite makes another call,
//! which can report the failure, before any reader or fsync depends on the write.

#![expect(unsafe_code, reason = "SQLite passes raw file descriptors")]

#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::ffi::c_int;
use std::io;
use std::os::fd::BorrowedFd;

use rusqlite::ffi;
use rustix::io::Errno;

/// A merged write ends once it has reached a file offset that is a multiple of this size. The page cache keeps each write
/// in one folio, and a larger folio makes every later write of one of its pages more expensive.
const MERGED_BYTES_MAX: u64 = 64 << 10;

/// The header of a frame in the write-ahead file (<https://www.sqlite.org/fileformat.html#wal_file_format>).
const FRAME_HEADER_BYTES: usize = 24;
/// SQLite's smallest page. The headers of the write-ahead file and of its frames are shorter.
const PAGE_BYTES_MIN: usize = 512;
/// The header's field that is not zero in the last frame of a transaction.
const COMMIT_FIELD: std::ops::Range<usize> = 4..8;

thread_local! {
    /// Set only during [`merging`], whose connection keeps its files open.
    static MERGER: RefCell<Option<Merger>> = const { RefCell::new(None) };
}

/// Where the frames of a committed transaction begin in the write-ahead file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FirstFrame {
    offset: u64,
}

/// What SQLite is doing, which decides whether a write may be delayed.
#[derive(Clone, Copy)]
enum Stage {
    /// Filling a database that nobody reads or syncs meanwhile.
    NewDatabase,
    /// A transaction has written no frame. SQLite may write the header of the write-ahead file, and fsync it.
    BeforeFrames,
    /// Writing frames that only this connection reads.
    Frames(FirstFrame),
    /// Writing the commit frame's header. SQLite then shows the transaction to readers, without another system call.
    Commit(FirstFrame),
    /// A checkpoint that a reader may limit to older transactions. Such a checkpoint ends without another system call.
    Checkpoint { newest: FirstFrame, last_read_offset: u64 },
    /// A checkpoint that includes the newest transaction. It calls `ftruncate` after its last write, before its fsync.
    CompleteCheckpoint,
}

/// Adjacent bytes that SQLite believes to be written.
pub(super) struct Merger {
    stage: Stage,
    file: c_int,
    offset: u64,
    bytes: Vec<u8>,
    /// Written after `bytes`.
    held: Option<HeldPage>,
    /// The first error. Nothing is written after it, and `bytes` stay pending.
    failure: Option<Errno>,
}

/// The page of a frame. SQLite writes it before the frame's header, which precedes it in the file.
struct HeldPage {
    file: c_int,
    offset: u64,
    bytes: Vec<u8>,
}

/// Runs a commit to a database that no other connection reads.
///
/// # Errors
/// If a write fails. SQLite may not have rolled back then, so the file must be discarded.
pub(crate) fn new_database(commit: impl FnOnce() -> rusqlite::Result<()>) -> rusqlite::Result<()> {
    let commit_and_flush = || {
        commit()?;
        // `merging` reports a failure.
        let _ = with_merger(Merger::flush);
        Ok(())
    };
    merging(Stage::NewDatabase, commit_and_flush).map(drop)
}

/// Runs one transaction in WAL mode, up to and including its commit. Returns `None` if it has changed nothing.
///
/// # Errors
/// As without merging: the transaction is not committed, and the caller must roll it back.
pub(crate) fn transaction(
    write: impl FnOnce() -> rusqlite::Result<()>,
) -> rusqlite::Result<Option<FirstFrame>> {
    match merging(Stage::BeforeFrames, write)? {
        ((), Stage::Commit(first)) => Ok(Some(first)),
        _ => Ok(None),
    }
}

/// Runs a passive checkpoint. No transaction may have been committed since `newest`.
///
/// # Errors
/// As without merging: the pages stay in the write-ahead file.
pub(crate) fn checkpoint<T>(
    newest: FirstFrame,
    run: impl FnOnce() -> rusqlite::Result<T>,
) -> rusqlite::Result<T> {
    let (result, _) = merging(Stage::Checkpoint { newest, last_read_offset: 0 }, run)?;
    Ok(result)
}

fn merging<T>(
    stage: Stage,
    run: impl FnOnce() -> rusqlite::Result<T>,
) -> rusqlite::Result<(T, Stage)> {
    MERGER.set(Some(Merger {
        stage,
        file: -1,
        offset: 0,
        bytes: Vec::new(),
        held: None,
        failure: None,
    }));
    let outcome = run();
    let merger = MERGER.take().expect("merging is not nested");
    if let Some(cause) = merger.failure {
        return Err(write_error(cause));
    }
    let result = outcome?;
    let is_written = merger.bytes.is_empty() && merger.held.is_none();
    assert!(is_written, "SQLite reports success only after its last write");
    Ok((result, merger.stage))
}

fn write_error(cause: Errno) -> rusqlite::Error {
    let is_full = matches!(cause, Errno::NOSPC | Errno::DQUOT);
    // Not `SQLITE_IOERR_WRITE`, for which the caller looks at `errno`: later calls may have changed it.
    let code = if is_full { ffi::SQLITE_FULL } else { ffi::SQLITE_IOERR };
    let text = io::Error::from(cause).to_string();
    rusqlite::Error::SqliteFailure(ffi::Error::new(code), Some(text))
}

/// Returns `None` unless this thread is merging writes.
pub(super) fn with_merger<T>(call: impl FnOnce(&mut Merger) -> T) -> Option<T> {
    // A connection may be closed while its thread exits.
    MERGER.try_with(|merger| merger.borrow_mut().as_mut().map(call)).ok().flatten()
}

impl Stage {
    /// The stage to which the write of `data` belongs.
    fn at_write(self, offset: u64, data: &[u8]) -> Self {
        let is_commit = data.len() == FRAME_HEADER_BYTES && data[COMMIT_FIELD] != [0; 4];
        match self {
            Self::BeforeFrames if data.len() >= PAGE_BYTES_MIN => {
                Self::Frames(FirstFrame { offset: offset - FRAME_HEADER_BYTES as u64 })
            }
            Self::Frames(first) if is_commit => Self::Commit(first),
            // A checkpoint writes the frame that it has just read, and copies only whole transactions.
            Self::Checkpoint { newest, last_read_offset } if last_read_offset >= newest.offset => {
                Self::CompleteCheckpoint
            }
            unchanged => unchanged,
        }
    }

    fn allows_delay(self) -> bool {
        matches!(self, Self::NewDatabase | Self::Frames(_) | Self::CompleteCheckpoint)
    }
}

impl Merger {
    /// Takes one of SQLite's writes. Fails if this write or an earlier one has failed.
    pub(super) fn write(&mut self, file: c_int, offset: u64, data: &[u8]) -> Result<(), Errno> {
        if let Some(cause) = self.failure {
            return Err(cause);
        }
        self.stage = self.stage.at_write(offset, data);
        // The header of the commit frame keeps SQLite's order: a kill must not leave it without its page.
        let is_before_commit = matches!(self.stage, Stage::Frames(_));
        let end = offset + data.len() as u64;
        let precedes_held =
            self.held.as_ref().is_some_and(|it| (it.file, it.offset) == (file, end));
        if is_before_commit && data.len() >= PAGE_BYTES_MIN {
            self.append_held()?;
            self.held = Some(HeldPage { file, offset, bytes: data.to_vec() });
        } else if is_before_commit && precedes_held {
            self.append(file, offset, data)?;
            self.append_held()?;
        } else {
            self.append_held()?;
            self.append(file, offset, data)?;
        }
        let is_long_enough = self.end() / MERGED_BYTES_MAX > self.offset / MERGED_BYTES_MAX;
        if is_long_enough || !self.stage.allows_delay() {
            self.flush()?;
        }
        Ok(())
    }

    fn append(&mut self, file: c_int, offset: u64, data: &[u8]) -> Result<(), Errno> {
        let is_adjacent = file == self.file && offset == self.end();
        if !is_adjacent {
            self.write_appended()?;
            (self.file, self.offset) = (file, offset);
        }
        self.bytes.extend_from_slice(data);
        Ok(())
    }

    fn append_held(&mut self) -> Result<(), Errno> {
        self.held.take().map_or(Ok(()), |page| self.append(page.file, page.offset, &page.bytes))
    }

    /// Writes the pending bytes if the read needs them. The read must fail if this does.
    pub(super) fn before_read(
        &mut self,
        file: c_int,
        offset: u64,
        bytes: u64,
    ) -> Result<(), Errno> {
        if let Stage::Checkpoint { last_read_offset, .. } = &mut self.stage {
            *last_read_offset = offset;
        }
        // No header follows a page that replaces one of this transaction.
        self.append_held()?;
        let overlaps = file == self.file && offset < self.end() && self.offset < offset + bytes;
        if overlaps {
            self.flush()?;
        }
        Ok(())
    }

    /// Writes the pending bytes. Fails if any write has failed.
    pub(super) fn flush(&mut self) -> Result<(), Errno> {
        self.append_held()?;
        self.write_appended()
    }

    fn write_appended(&mut self) -> Result<(), Errno> {
        while !self.bytes.is_empty() && self.failure.is_none() {
            match self.write_once() {
                Ok(0) => self.failure = Some(Errno::NOSPC),
                Ok(count) => {
                    self.bytes.drain(..count);
                    self.offset += count as u64;
                }
                Err(Errno::INTR) => {}
                Err(cause) => self.failure = Some(cause),
            }
        }
        self.failure.map_or(Ok(()), Err)
    }

    fn write_once(&self) -> Result<usize, Errno> {
        let data = &self.bytes[..];
        #[cfg(test)]
        let data = tests::limit(data)?;
        host::files::check_fits(self.file, self.end()).map_err(|_| Errno::NOSPC)?;
        // SAFETY: see `MERGER`.
        rustix::io::pwrite(unsafe { BorrowedFd::borrow_raw(self.file) }, data, self.offset)
    }

    fn end(&self) -> u64 {
        self.offset + self.bytes.len() as u64
    }
}
