//! Connects a target of `quorate-fuzz` to libFuzzer.

use std::alloc::{GlobalAlloc, Layout, System};

pub use libfuzzer_sys;
pub use quorate_fuzz;

/// The largest single allocation. Inputs have some kilobytes, and a peer frame may announce 20 MiB.
const ALLOCATION_BYTES_MAX: usize = 32 << 20;

/// Defines the fuzzer for the module `$name` of `quorate-fuzz`.
#[macro_export]
macro_rules! target {
    ($name:ident) => {
        $crate::libfuzzer_sys::fuzz_target!(
            init: $crate::quorate_fuzz::$name::TARGET.write_seeds(),
            |input: &[u8]| {
                ($crate::quorate_fuzz::$name::TARGET.run)(input);
            }
        );
    };
}

/// Fails large allocations, which aborts the process. libFuzzer's `-malloc_limit_mb` needs a sanitizer, and sanitizers
/// need a nightly toolchain.
struct BoundedAllocator;

#[global_allocator]
static ALLOCATOR: BoundedAllocator = BoundedAllocator;

// SAFETY: every call is passed to the system's allocator unchanged, or reports failure with a null pointer.
unsafe impl GlobalAlloc for BoundedAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        bounded(layout.size(), || unsafe { System.alloc(layout) })
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        bounded(layout.size(), || unsafe { System.alloc_zeroed(layout) })
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        bounded(bytes, || unsafe { System.realloc(pointer, layout, bytes) })
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        unsafe { System.dealloc(pointer, layout) }
    }
}

fn bounded(bytes: usize, allocate: impl FnOnce() -> *mut u8) -> *mut u8 {
    if bytes > ALLOCATION_BYTES_MAX { std::ptr::null_mut() } else { allocate() }
}
