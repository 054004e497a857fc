//! Blocking work on behalf of async tasks. In the simulator it runs on the task's thread and takes no time.

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::JoinHandle;

use crate::simulation;

/// Runs `work` on a thread that may block, as [`tokio::task::spawn_blocking`] does.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    match simulation::is_active() {
        true => tokio::spawn(async move { work() }),
        false => tokio::task::spawn_blocking(work),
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
