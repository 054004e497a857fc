//! Installs [`super::pread`] and [`super::pwrite`] in SQLite's table of system calls.

#![expect(unsafe_code, reason = "rusqlite does not wrap the replacement of a system call")]

use std::ffi::CStr;
use std::sync::Once;

use rusqlite::ffi::sqlite3_vfs_find;

use super::{pread, pwrite};

/// An entry of the table. Its real type depends on its name.
pub(super) type SystemCall = unsafe extern "C" fn();

/// Replaces the calls for all connections of this process. Call it before opening one.
pub(super) fn install() {
    static INSTALLED: Once = Once::new();
    // SAFETY: no connection exists yet.
    INSTALLED.call_once(|| unsafe {
        pread::install();
        pwrite::install();
    });
}

/// Replaces the call `name` with the wrapper that `wrap` returns. Does nothing if SQLite does not use that call.
///
/// # Safety
/// No connection may be open, and `wrap` must return a function of the same real type as its argument.
pub(super) unsafe fn replace(name: &CStr, wrap: impl FnOnce(SystemCall) -> SystemCall) {
    // SAFETY: a VFS lives as long as the process, and all Unix VFSs share one table.
    unsafe {
        let vfs = sqlite3_vfs_find(c"unix".as_ptr());
        let accessors = vfs.as_ref().and_then(|vfs| vfs.xGetSystemCall.zip(vfs.xSetSystemCall));
        let Some((get, set)) = accessors else { return };
        let Some(original) = get(vfs, name.as_ptr()) else { return };
        set(vfs, name.as_ptr(), Some(wrap(original)));
    }
}
