//! Two passes over a file at the same time.

use std::panic::resume_unwind;
use std::thread;

/// Runs `other` on a new thread and `own` on this one, and returns both results.
pub(crate) fn both<A: Send, B>(
    other: impl FnOnce() -> A + Send,
    own: impl FnOnce() -> B,
) -> (A, B) {
    thread::scope(|scope| {
        let other = scope.spawn(other);
        let own = own();
        (other.join().unwrap_or_else(|panic| resume_unwind(panic)), own)
    })
}
