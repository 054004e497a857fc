//! Replaces the C library's `getrandom`, so that the seed decides every random number of the process.
//!
//! Passing a generator around would not reach the hash maps of the standard library, the branch order of
//! `tokio::select!` or openraft's election timeouts. All of them take their first bytes from this function and keep
//! state afterwards, which is why every seed runs in a process of its own.

#![allow(unsafe_code, reason = "defines a C function")]

use std::cell::Cell;
use std::ffi::{c_uint, c_void};

thread_local! {
    /// The state of a SplitMix64 generator. Other threads only load data, and all get the sequence of seed 0.
    static STATE: Cell<u64> = const { Cell::new(0) };
}

/// Seeds the calling thread. Must run before anything on it has drawn a random number.
pub fn seed(seed: u64) {
    STATE.set(seed);
    STATE.set(next());
}

fn next() -> u64 {
    let mut mixed = STATE.get().wrapping_add(0x9e37_79b9_7f4a_7c15);
    STATE.set(mixed);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

/// # Safety
/// `buffer` must be valid for writes of `length` bytes, as for the C library's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, _flags: c_uint) -> isize {
    for offset in 0..length {
        // SAFETY: the offset is within the caller's buffer.
        unsafe { buffer.cast::<u8>().add(offset).write(next() as u8) };
    }
    length as isize
}
