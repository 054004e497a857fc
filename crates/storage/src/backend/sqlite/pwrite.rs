//! Replacements for SQLite's `pwrite` and `ftruncate`, which let [`super::merge`] delay writes.

#![expect(unsafe_code, reason = "rusqlite does not wrap the replacement of a system call")]

use std::ffi::{c_int, c_void};
use std::mem::transmute;
use std::sync::OnceLock;

use rustix::io::Errno;

use super::merge::{Merger, with_merger};
use super::system_calls::{SystemCall, replace, set_errno};

type Pwrite = unsafe extern "C" fn(c_int, *const c_void, usize, i64) -> isize;
type Ftruncate = unsafe extern "C" fn(c_int, i64) -> c_int;

static PWRITE: OnceLock<Pwrite> = OnceLock::new();
static FTRUNCATE: OnceLock<Ftruncate> = OnceLock::new();

/// Returns whether SQLite now uses both wrappers.
///
/// # Safety
/// As for [`replace`].
pub(super) unsafe fn install() -> bool {
    // SAFETY: the entries have these types, because SQLite is always built with 64-bit offsets.
    unsafe {
        let wraps_pwrite = replace(c"pwrite", |original| {
            PWRITE.get_or_init(|| transmute::<SystemCall, Pwrite>(original));
            transmute::<Pwrite, SystemCall>(pwrite)
        });
        let wraps_ftruncate = replace(c"ftruncate", |original| {
            FTRUNCATE.get_or_init(|| transmute::<SystemCall, Ftruncate>(original));
            transmute::<Ftruncate, SystemCall>(ftruncate)
        });
        wraps_pwrite && wraps_ftruncate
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
    match with_merger(|merger| merger.write(file, offset.cast_unsigned(), data())) {
        Some(Ok(())) => bytes.cast_signed(),
        Some(Err(cause)) => {
            set_errno(cause);
            -1
        }
        None if host::files::check_fits(file, offset.cast_unsigned() + bytes as u64).is_err() => {
            set_errno(Errno::NOSPC);
            -1
        }
        None => {
            let original = PWRITE.get().expect("it is set before this function is installed");
            // SAFETY: the arguments are SQLite's, unchanged.
            unsafe { original(file, buffer, bytes, offset) }
        }
    }
}

/// # Safety
/// As for the C library's `ftruncate`.
unsafe extern "C" fn ftruncate(file: c_int, bytes: i64) -> c_int {
    if let Some(Err(cause)) = with_merger(Merger::flush) {
        set_errno(cause);
        return -1;
    }
    let original = FTRUNCATE.get().expect("it is set before this function is installed");
    // SAFETY: the arguments are SQLite's, unchanged.
    unsafe { original(file, bytes) }
}
