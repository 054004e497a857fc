//! Wrappers of SQLite's system calls: the member's only unsafe code.

pub(crate) mod merge;
pub(crate) mod pread;
mod pwrite;
mod read_ahead;
mod system_calls;

use std::sync::Once;

/// Replaces the calls for all connections of this process. Call it before opening one.
#[expect(unsafe_code, reason = "rusqlite does not wrap the replacement of a system call")]
pub(super) fn install() {
    static INSTALLED: Once = Once::new();
    // SAFETY: no connection exists yet.
    INSTALLED.call_once(|| unsafe {
        pread::install();
        pwrite::install();
    });
}
