//! Replaces an entry in SQLite's table of system calls.

#![expect(unsafe_code, reason = "rusqlite does not wrap the replacement of a system call")]

use std::ffi::CStr;

use rusqlite::ffi::{SQLITE_OK, sqlite3_vfs_find};
use rustix::io::Errno;

/// An entry of the table. Its real type depends on its name.
pub(super) type SystemCall = unsafe extern "C" fn();

/// Replaces the call `name` with the wrapper that `wrap` returns. Returns false if SQLite does not use that call.
///
/// # Safety
/// No connection may be open, and `wrap` must return a function of the same real type as its argument.
pub(super) unsafe fn replace(name: &CStr, wrap: impl FnOnce(SystemCall) -> SystemCall) -> bool {
    // SAFETY: a VFS lives as long as the process, and all Unix VFSs share one table.
    unsafe {
        let vfs = sqlite3_vfs_find(c"unix".as_ptr());
        let accessors = vfs.as_ref().and_then(|vfs| vfs.xGetSystemCall.zip(vfs.xSetSystemCall));
        let Some((get, set)) = accessors else { return false };
        let Some(original) = get(vfs, name.as_ptr()) else { return false };
        set(vfs, name.as_ptr(), Some(wrap(original))) == SQLITE_OK
    }
}

/// Sets the error that SQLite reads after a call has returned -1.
pub(super) fn set_errno(cause: Errno) {
    errno::set_errno(errno::Errno(cause.raw_os_error()));
}
