//! Backs the heap with transparent huge pages, which saves a tenth of a run's CPU time. A member's allocator is built
//! without them, because they cost memory.

#![allow(unsafe_code, reason = "madvise takes a raw pointer")]

use rustix::mm::{Advice, madvise};

const HUGE_PAGE_BYTES: usize = 2 << 20;

/// Half of the arena that the allocator reserves first.
const HEAP_BYTES: usize = 512 << 20;

/// Must be called early, while the first arena is nearly empty.
pub fn enable() {
    let mut probe = Box::new(0_u8);
    let start = (&raw mut *probe).map_addr(|at| at.next_multiple_of(HUGE_PAGE_BYTES));
    // SAFETY: this advice changes the content of no page. It fails for an unmapped range, and without kernel support.
    let _ = unsafe { madvise(start.cast(), HEAP_BYTES, Advice::LinuxHugepage) };
}
