//! A replacement for SQLite's `pread`, which keeps a failed read from being taken for damage.

#![expect(
    unsafe_code,
    reason = "SQLite shows its reads only to a replacement for its `pread`, which rusqlite does not wrap"
)]

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::io;
use std::mem::transmute;
use std::sync::OnceLock;

use rusqlite::ffi;
use rustix::io::Errno;

use super::system_calls::{SystemCall, replace, set_errno};

type Pread = unsafe extern "C" fn(c_int, *mut c_void, usize, i64) -> isize;

static ORIGINAL: OnceLock<Pread> = OnceLock::new();

thread_local! {
    /// The error of this thread's last failed read.
    static FAILURE: Cell<Option<Errno>> = const { Cell::new(None) };
}

/// Returns whether SQLite now uses the wrapper.
///
/// # Safety
/// As for [`replace`].
pub(super) unsafe fn install() -> bool {
    // SAFETY: the entry `pread` has the type `Pread`, because SQLite is always built with 64-bit offsets.
    unsafe {
        replace(c"pread", |original| {
            ORIGINAL.get_or_init(|| transmute::<SystemCall, Pread>(original));
            transmute::<Pread, SystemCall>(pread)
        })
    }
}

/// Runs a statement that reports a failed read as part of its result, such as an integrity check.
///
/// # Errors
/// An I/O error if a read has failed, or else the statement's.
pub(crate) fn unless_a_read_fails<T>(
    statement: impl FnOnce() -> rusqlite::Result<T>,
) -> rusqlite::Result<T> {
    FAILURE.set(None);
    let outcome = statement();
    let Some(cause) = FAILURE.take() else { return outcome };
    let text = io::Error::from(cause).to_string();
    Err(rusqlite::Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_IOERR_READ), Some(text)))
}

/// # Safety
/// As for the C library's `pread`.
unsafe extern "C" fn pread(file: c_int, buffer: *mut c_void, bytes: usize, offset: i64) -> isize {
    let original = ORIGINAL.get().expect("it is set before this function is installed");
    // SAFETY: the arguments are SQLite's, unchanged.
    let count = unsafe { original(file, buffer, bytes, offset) };
    #[cfg(test)]
    let count = tests::fail_if_due(count);
    if count < 0 {
        note_failure(Errno::from_raw_os_error(errno::errno().0));
    }
    count
}

fn note_failure(cause: Errno) {
    // SQLite repeats an interrupted read.
    if cause != Errno::INTR {
        FAILURE.set(Some(cause));
    }
    // SQLite reports these three as SQLITE_CORRUPT, and every other as SQLITE_IOERR_READ.
    if matches!(cause, Errno::IO | Errno::NXIO | Errno::RANGE) {
        set_errno(Errno::REMOTEIO);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backend::{Backend, BackendError, BackendOptions};
    use crate::sample;

    thread_local! {
        /// How many reads of this thread succeed before one fails.
        static READS_LEFT: Cell<Option<usize>> = const { Cell::new(None) };
    }

    pub fn fail_if_due(count: isize) -> isize {
        if READS_LEFT.replace(READS_LEFT.get().and_then(|left| left.checked_sub(1))) != Some(0) {
            return count;
        }
        errno::set_errno(errno::Errno(Errno::IO.raw_os_error()));
        -1
    }

    /// Damage makes a member rebuild itself, and a fault of shared storage can strike all members at once.
    #[test]
    fn failed_read_is_an_io_error_and_no_damage() {
        let place = sample::written();
        let read_all = || {
            let backend = Backend::open(BackendOptions::new(place.path()))?;
            let read = || {
                backend.load(store::Options::default())?;
                sample::export(&backend)
            };
            let outcome = read();
            backend.close();
            outcome
        };
        let (whole, mut failures) = (read_all().unwrap(), 0);
        for reads in 0..10_000 {
            READS_LEFT.set(Some(reads));
            let outcome = read_all();
            let has_failed = READS_LEFT.take().is_none();
            match outcome {
                Ok(found) => assert!(found == whole, "read {reads} has changed the result"),
                Err(BackendError::Io { .. }) if has_failed => failures += 1,
                Err(error) => panic!("read {reads}: {error:?}"),
            }
            if !has_failed {
                return assert!(failures > 20, "only {failures} reads have failed");
            }
        }
        panic!("the sample takes too many reads");
    }
}
