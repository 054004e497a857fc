//! What Juju starts: becomes the charm's program, which has all the rest, and tells it by which path it was
//! started.
//!
//! It is in the charm under the name of every hook and action. With the standard library these copies are 6 MB of
//! the archive, without it 0.1 MB: so it calls the C library itself, and is the only unsafe code of the project.
#![cfg(not(test))]
#![expect(unsafe_code, reason = "calls of the C library, without the standard library")]

// Builds for tests unwind, which only the standard library can.
#[cfg(panic = "unwind")]
extern crate std;

use core::ffi::{CStr, c_char, c_int};
use core::ptr;

/// The program, from the directory of the launchers.
const PROGRAM: &CStr = c"../bin/quorate-charm";

/// Longest path on Linux, with the zero at its end.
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
    // SAFETY: it writes no more than it is told, which leaves the last zero.
    unsafe { readlink(c"/proc/self/exe".as_ptr(), own.as_mut_ptr().cast(), own.len() - 1) };
    if let Some(slash) = own.iter().rposition(|byte| *byte == b'/') {
        let mut program = [0u8; PATH_BYTES_MAX + PROGRAM.count_bytes()];
        let path = own.iter().take(slash + 1).chain(PROGRAM.to_bytes());
        program.iter_mut().zip(path).for_each(|(place, byte)| *place = *byte);
        let words = [program.as_ptr().cast(), c"launch".as_ptr(), own.as_ptr().cast(), ptr::null()];
        // SAFETY: each text ends with a zero, and the list with a null pointer.
        unsafe { execv(words[0], words.as_ptr()) };
    }
    // SAFETY: the text ends with a zero.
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
