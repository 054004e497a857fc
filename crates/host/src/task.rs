//! Tasks, and blocking work on their behalf. In the simulator, blocking work runs on the task's thread and takes no time.
//!
//! tokio compiles about 300 functions for each type of future or closure that it spawns. The functions here box their
//! argument, so that all callers share one copy. That removes a quarter of the member's generated functions.

use std::any::Any;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::{AbortHandle, JoinError, JoinHandle, JoinSet};

use crate::simulation;

type BoxedFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;
type AnyOutput = Box<dyn Any + Send>;

/// Starts a task, as [`tokio::spawn`] does.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    tokio::spawn(Box::pin(future) as BoxedFuture<T>)
}

/// [`spawn`] for a [`JoinSet`].
pub trait SpawnBoxed<T> {
    /// Starts a task in this set, as [`JoinSet::spawn`] does.
    fn spawn_boxed(&mut self, future: impl Future<Output = T> + Send + 'static) -> AbortHandle;
}

impl<T: Send + 'static> SpawnBoxed<T> for JoinSet<T> {
    fn spawn_boxed(&mut self, future: impl Future<Output = T> + Send + 'static) -> AbortHandle {
        self.spawn(Box::pin(future) as BoxedFuture<T>)
    }
}

/// The result of [`spawn_blocking`]. The work continues if this is dropped.
#[derive(Debug)]
pub struct BlockingTask<T>(JoinHandle<AnyOutput>, PhantomData<fn() -> T>);

impl<T: 'static> Future for BlockingTask<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let typed = |output: AnyOutput| *output.downcast().expect("`spawn_blocking` boxed a `T`");
        Pin::new(&mut self.0).poll(context).map_ok(typed)
    }
}

/// Runs `work` on a thread that may block, as [`tokio::task::spawn_blocking`] does.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> BlockingTask<T> {
    BlockingTask(spawn_blocking_boxed(Box::new(move || Box::new(work()))), PhantomData)
}

fn spawn_blocking_boxed(work: Box<dyn FnOnce() -> AnyOutput + Send>) -> JoinHandle<AnyOutput> {
    if simulation::is_active() {
        tokio::spawn(async move { work() })
    } else {
        tokio::task::spawn_blocking(work)
    }
}

/// Runs the future that `start` returns, which may block at times, on a thread of its own. The tasks that it spawns
/// run on the caller's runtime.
pub fn spawn_on_own_thread<F>(start: impl FnOnce() -> F + Send + 'static) -> JoinHandle<F::Output>
where
    F: Future<Output: Send> + 'static,
{
    if simulation::is_active() {
        return tokio::task::spawn_local(start());
    }
    let runtime = Handle::current();
    tokio::task::spawn_blocking(move || runtime.block_on(start()))
}

/// Runs `work`, which waits for the disk or a lock, without holding up the other tasks of this thread.
pub fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn blocking_work_returns_its_value_or_its_panic() {
        assert_eq!(spawn_blocking(|| (7_u8, "seven")).await.unwrap(), (7, "seven"));
        assert!(spawn_blocking::<u8>(|| panic!("on purpose")).await.unwrap_err().is_panic());
    }
}
