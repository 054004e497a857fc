//! A replacement for SQLite's `pwrite`, which merges the writes of adjacent pages while a new database is filled.
//!
//! SQLite writes one page per call. Appending to a file that way takes the kernel four times the CPU time of larger
//! writes, which made it a third of the work of receiving a snapshot. The active database is written unchanged.

#![expect(unsafe_code, reason = "rusqlite does not wrap the replacement of a system call")]

use std::cell::RefCell;
use std::ffi::{c_int, c_void};
use std::io;
use std::mem::transmute;
use std::os::fd::BorrowedFd;
use std::sync::OnceLock;

use rusqlite::ffi;
use rustix::io::Errno;

use super::system_calls::{SystemCall, replace};

/// A merged write crosses no file offset that is a multiple of this size. The page cache keeps each write in one folio,
/// and a larger folio makes every later write of one of its pages more expensive.
const MERGED_BYTES_MAX: u64 = 64 << 10;

type Pwrite = unsafe extern "C" fn(c_int, *const c_void, usize, i64) -> isize;

static ORIGINAL: OnceLock<Pwrite> = OnceLock::new();

thread_local! {
    /// Set only during [`merging`], whose connection keeps the file open.
    static PENDING: RefCell<Option<PendingWrite>> = const { RefCell::new(None) };
}

/// Adjacent bytes that SQLite believes to be written.
#[derive(Default)]
struct PendingWrite {
    file: c_int,
    offset: u64,
    bytes: Vec<u8>,
    /// The first error. Nothing is written after it.
    failure: Option<Errno>,
}

/// Runs `commit` with its writes merged. Its connection must stay open, and no other may read the database.
///
/// # Errors
/// If a write fails. SQLite has not rolled back then, so the file must be discarded.
pub(crate) fn merging(commit: impl FnOnce() -> rusqlite::Result<()>) -> rusqlite::Result<()> {
    PENDING.set(Some(PendingWrite::default()));
    let outcome = commit();
    flush();
    let Some(cause) = PENDING.take().and_then(|pending| pending.failure) else { return outcome };
    let is_full = matches!(cause, Errno::NOSPC | Errno::DQUOT);
    // Not `SQLITE_IOERR_WRITE`, for which the caller looks at `errno`: rustix does not set it.
    let code = if is_full { ffi::SQLITE_FULL } else { ffi::SQLITE_IOERR };
    let text = io::Error::from(cause).to_string();
    Err(rusqlite::Error::SqliteFailure(ffi::Error::new(code), Some(text)))
}

/// Writes this thread's pending bytes, so that a read finds them.
pub(super) fn flush() {
    with_pending(PendingWrite::flush);
}

/// Returns whether this thread is merging writes.
fn with_pending(change: impl FnOnce(&mut PendingWrite)) -> bool {
    // A connection may be closed while its thread exits.
    PENDING.try_with(|it| it.borrow_mut().as_mut().map(change).is_some()).unwrap_or(false)
}

/// # Safety
/// As for [`replace`].
pub(super) unsafe fn install() {
    // SAFETY: the entry `pwrite` has the type `Pwrite`, because SQLite is always built with 64-bit offsets.
    unsafe {
        replace(c"pwrite", |original| {
            ORIGINAL.get_or_init(|| transmute::<SystemCall, Pwrite>(original));
            transmute::<Pwrite, SystemCall>(pwrite)
        });
    }
}

/// # Safety
/// As for the C library's `pwrite`, and `buffer` must not be null.
unsafe extern "C" fn pwrite(
    file: c_int,
    buffer: *const c_void,
    bytes: usize,
    offset: i64,
) -> isize {
    // SAFETY: SQLite passes `bytes` initialised bytes, which do not change during the call.
    let data = || unsafe { std::slice::from_raw_parts(buffer.cast(), bytes) };
    if with_pending(|pending| pending.add(file, offset.cast_unsigned(), data())) {
        return bytes.cast_signed();
    }
    let original = ORIGINAL.get().expect("it is set before this function is installed");
    // SAFETY: the arguments are SQLite's, unchanged.
    unsafe { original(file, buffer, bytes, offset) }
}

impl PendingWrite {
    fn add(&mut self, file: c_int, offset: u64, data: &[u8]) {
        let is_adjacent = (file, offset) == (self.file, self.offset + self.bytes.len() as u64);
        if !is_adjacent || offset.is_multiple_of(MERGED_BYTES_MAX) {
            self.flush();
            (self.file, self.offset) = (file, offset);
        }
        self.bytes.extend_from_slice(data);
    }

    fn flush(&mut self) {
        let mut rest = &self.bytes[..];
        while !rest.is_empty() && self.failure.is_none() {
            // SAFETY: see `PENDING`.
            let file = unsafe { BorrowedFd::borrow_raw(self.file) };
            #[cfg(test)]
            let rest_allowed = tests::limit(rest);
            #[cfg(not(test))]
            let rest_allowed = Ok(rest);
            match rest_allowed.and_then(|data| rustix::io::pwrite(file, data, self.offset)) {
                Ok(0) => self.failure = Some(Errno::NOSPC),
                Ok(count) => (rest, self.offset) = (&rest[count..], self.offset + count as u64),
                Err(Errno::INTR) => {}
                Err(cause) => self.failure = Some(cause),
            }
        }
        self.bytes.clear();
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::path::Path;

    use store::{Revision, RowKind};

    use super::*;
    use crate::backend::schema::tables::{Tables, commit_merged};
    use crate::backend::schema::{self, rows};
    use crate::backend::{BackendError, BulkRow};

    thread_local! {
        /// The merged writes of this thread so far.
        static WRITES: Cell<usize> = const { Cell::new(0) };
        /// The number of the one write that goes wrong, and its error. Without an error it is a short write.
        static FAULT: Cell<Option<(usize, Option<Errno>)>> = const { Cell::new(None) };
    }

    pub fn limit(data: &[u8]) -> Result<&[u8], Errno> {
        let number = WRITES.replace(WRITES.get() + 1);
        match FAULT.get().filter(|(at, _)| *at == number) {
            None => Ok(data),
            Some((_, None)) => Ok(&data[..data.len() / 3]),
            Some((_, Some(cause))) => Err(cause),
        }
    }

    /// Fills a new database in three transactions, and returns the bytes of its file.
    fn filled(commit: fn(&Tables) -> rusqlite::Result<()>) -> rusqlite::Result<Vec<u8>> {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("new.db");
        let tables = schema::create(&path).unwrap();
        WRITES.set(0);
        for first in [2, 102, 202] {
            let row = |main: i64| {
                let record = vec![main as u8; [30, 1500, 4200, 9000][main as usize % 4]];
                BulkRow { revision: Revision::new(main, 0), kind: RowKind::Put, record }
            };
            tables.begin().unwrap();
            rows::insert_all(&tables, &(first..first + 100).map(row).collect::<Vec<_>>()).unwrap();
            commit(&tables)?;
        }
        Ok(std::fs::read(path).unwrap())
    }

    #[test]
    fn merging_produces_the_same_file_with_few_writes() {
        let expected = filled(Tables::commit).unwrap();
        assert_eq!(WRITES.get(), 0, "an ordinary commit is not delayed");
        assert!(filled(commit_merged).unwrap() == expected);
        let (writes, pages) = (WRITES.get(), expected.len() / 4096);
        assert!((pages / 16..pages / 6).contains(&writes), "{writes} writes for {pages} pages");
    }

    #[test]
    fn every_failed_write_is_reported_and_a_short_one_is_completed() {
        let expected = filled(commit_merged).unwrap();
        for number in 0..WRITES.get() {
            let with = |cause| {
                FAULT.set(Some((number, cause)));
                let outcome = filled(commit_merged);
                // Left by an earlier call.
                errno::set_errno(errno::Errno(Errno::NOSPC.raw_os_error()));
                outcome.map_err(|error| BackendError::sqlite("", Path::new(""), &error))
            };
            for harmless in [None, Some(Errno::INTR)] {
                assert!(with(harmless).unwrap() == expected, "write {number}, {harmless:?}");
            }
            for full in [Errno::NOSPC, Errno::DQUOT] {
                assert!(matches!(with(Some(full)), Err(BackendError::DiskFull { .. })), "{number}");
            }
            assert!(matches!(with(Some(Errno::IO)), Err(BackendError::Io { .. })), "{number}");
        }
    }
}
