//! Lets tasks that batch work for many others run after the other ready tasks.
//!
//! tokio's LIFO slot runs a woken task right after the task that woke it. A connection then writes each response
//! separately, and raft appends each proposal separately, although twenty more are ready. tokio's option to disable the
//! slot needs a compiler flag that `cargo install` does not pass.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

/// Runs `future`, whenever it is woken, after the tasks that are ready on this thread. With none that costs one
/// more poll of the task, and no system call.
pub fn in_turn<F: Future>(future: F) -> impl Future<Output = F::Output> {
    in_turn_if(|| true, future)
}

/// Like [`in_turn`], but yields only while `expects_more` returns true. Otherwise polls `future` at once.
pub(crate) async fn in_turn_if<F: Future>(expects_more: impl Fn() -> bool, future: F) -> F::Output {
    let (mut future, mut is_its_turn) = (pin!(future), true);
    poll_fn(|context| {
        if std::mem::take(&mut is_its_turn) || !expects_more() {
            return future.as_mut().poll(context);
        }
        is_its_turn = true;
        // A task that wakes itself goes to the end of the queue.
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn task_yields_only_when_it_expects_more_work() {
        for (expects_more, first) in [(true, None), (false, Some(Ok(7)))] {
            let (sender, receiver) = tokio::sync::oneshot::channel();
            let mut task = pin!(in_turn_if(|| expects_more, receiver));
            assert_eq!(task.as_mut().now_or_never(), None);
            sender.send(7).unwrap();
            assert_eq!(task.as_mut().now_or_never(), first);
            assert_eq!(first.or_else(|| task.now_or_never()), Some(Ok(7)));
        }
    }
}
