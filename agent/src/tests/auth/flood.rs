//! A flood of large writes that fills the member's write window, whatever its size is.

use futures::future::{join_all, maybe_done, poll_immediate};
use tokio::task::unconstrained;

use crate::member::Member;

/// The size for the flood's values.
pub(super) const VALUE_BYTES: usize = 100_000;

/// The writes that wait for a turn when [`start`] returns.
pub(super) const QUEUED_WRITES: usize = 16;

/// More than the largest window holds.
const WRITES_MAX: usize = 1000;

/// Starts numbered writes until [`QUEUED_WRITES`] wait. A fixed number would not do, because the window grows on a slow
/// disk. No write goes on, or gives up its turn, until the returned future is polled; it yields their outcomes in order.
pub(super) async fn start<F: Future>(
    member: &Member,
    write: impl Fn(usize) -> F,
) -> impl Future<Output = Vec<F::Output>> {
    let mut writes = Vec::new();
    while member.fairness.waiting() < QUEUED_WRITES {
        assert!(writes.len() < WRITES_MAX, "the member queues too few writes");
        let mut started = Box::pin(maybe_done(unconstrained(write(writes.len()))));
        poll_immediate(&mut started).await;
        writes.push(started);
    }
    async move {
        join_all(&mut writes).await;
        writes.iter_mut().map(|write| write.as_mut().take_output().expect("it is done")).collect()
    }
}
