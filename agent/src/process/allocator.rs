//! How long the allocator keeps freed memory, which counts towards the process's memory limit like memory in use.

#![expect(unsafe_code, reason = "mimalloc's options have no safe wrapper")]

use std::ffi::c_long;

use libmimalloc_sys::{mi_option_set_default, mi_option_t};

/// `mi_option_purge_delay` of `mimalloc.h`, which the bindings do not name.
const PURGE_DELAY: mi_option_t = 15;

/// With mimalloc's delay of 1 s, large writes leave up to 100 MiB of freed memory. A higher limit has space for that.
const SMALL_LIMIT_BYTES_MAX: u64 = 1 << 30;

/// Leaves about 10 MiB. With no delay at all, page faults cost large writes a quarter of their throughput.
const SMALL_LIMIT_DELAY_MS: c_long = 10;

/// Under a small memory limit, returns freed memory to the kernel sooner. `MIMALLOC_PURGE_DELAY` takes precedence.
pub(crate) fn fit_to_limit(limit_bytes: u64) {
    if limit_bytes <= SMALL_LIMIT_BYTES_MAX {
        // SAFETY: the call stores one aligned integer, and a thread that still reads the old delay only purges later.
        unsafe { mi_option_set_default(PURGE_DELAY, SMALL_LIMIT_DELAY_MS) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Also fails if a new mimalloc gives the option's number another meaning.
    #[test]
    fn only_a_small_limit_shortens_the_delay() {
        // SAFETY: the call reads one integer.
        let delay_ms = || unsafe { libmimalloc_sys::mi_option_get(PURGE_DELAY) };
        fit_to_limit(SMALL_LIMIT_BYTES_MAX + 1);
        assert_eq!(delay_ms(), 1000);
        fit_to_limit(192 << 20);
        assert_eq!(delay_ms(), SMALL_LIMIT_DELAY_MS);
    }
}
