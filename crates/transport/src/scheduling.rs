//! Tasks that work for many others wait for their turn.
//!
//! tokio runs a task that has been woken right after the one that woke it. A connection then writes each answer
//! by itself, and raft appends each proposal by itself, although twenty more are ready. tokio's own switch for
//! that needs a compiler flag, which `cargo install` does not pass.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

/// Runs `future`, whenever it is woken, after the tasks that are ready on this thread. With none that costs one
/// more poll of the task, and no system call.
pub async fn in_turn<F: Future>(future: F) -> F::Output {
    let (mut future, mut is_its_turn) = (pin!(future), true);
    poll_fn(|context| {
        if std::mem::take(&mut is_its_turn) {
            return future.as_mut().poll(context);
        }
        is_its_turn = true;
        // A task that wakes itself goes to the end of the queue.
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await
}
