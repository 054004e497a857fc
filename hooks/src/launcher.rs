//! The executable that Juju starts. It execs the charm's program and passes on the path by which it was started.
//!
//! The charm contains one copy for every hook and action. These copies add 6 MB to the archive with the standard
//! library and 0.1 MB without it, so the launcher calls the C library directly.
#![cfg(not(test))]
#![expect(unsafe_code, reason = "calls of the C library, without the standard library")]

// Test builds unwind on panic, which needs the standard library.
#[cfg(panic = "unwind")]
extern crate std;

use core::ffi::{CStr, c_char, c_int};
use core::ptr;

/// The charm's program, relative to the launcher's directory.
const PROGRAM: &CStr = c"../bin/quorate-charm";

/// Maximum path length on Linux, including the terminating NUL.
const PATH_BYTES_MAX: usize = 4096;

#[link(name = "c")]
unsafe extern "C" {
    fn readlink(link: *const c_char, target: *mut c_char, bytes: usize) -> isize;
    fn execv(program: *const c_char, words: *const *const c_char) -> c_int;
    fn perror(line: *const c_char);
}

#[unsafe(no_mangle)]
extern "C" fn main() -> c_int {
    let mut own = [0u8; PATH_BYTES_MAX];
    // SAFETY: readlink writes at most `own.len() - 1` bytes, which preserves the final NUL.
    unsafe { readlink(c"/proc/self/exe".as_ptr(), own.as_mut_ptr().cast(), own.len() - 1) };
    if let Some(slash) = own.iter().rposition(|byte| *byte == b'/') {
        let mut program = [0u8; PATH_BYTES_MAX + PROGRAM.count_bytes()];
        let path = own.iter().take(slash + 1).chain(PROGRAM.to_bytes());
        program.iter_mut().zip(path).for_each(|(place, byte)| *place = *byte);
        let words = [program.as_ptr().cast(), c"launch".as_ptr(), own.as_ptr().cast(), ptr::null()];
        // SAFETY: each string is NUL-terminated, and the list ends with a null pointer.
        unsafe { execv(words[0], words.as_ptr()) };
    }
    // SAFETY: the string is NUL-terminated.
    unsafe { perror(c"quorate: deploy a whole charm; cannot run bin/quorate-charm".as_ptr()) };
    1
}

#[cfg(panic = "abort")]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    unsafe extern "C" {
        safe fn abort() -> !;
    }
    abort()
}
