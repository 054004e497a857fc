//! The threads that run bcrypt, and the queue in front of them.

use std::sync::Arc;

use api::Error;
use tokio::sync::Semaphore;

/// Maximum number of hashes and comparisons in the queue; further ones are rejected.
pub(super) const WAITING_MAX: usize = 1024;

/// Limits hashing to half of the CPUs, leaving the rest for other work.
pub(super) struct HashingPool {
    threads: Arc<Semaphore>,
    queue: Semaphore,
}

impl Default for HashingPool {
    fn default() -> Self {
        Self {
            threads: Arc::new(Semaphore::new(threads_max())),
            queue: Semaphore::new(WAITING_MAX),
        }
    }
}

impl HashingPool {
    /// Runs `hash` on a blocking thread, in order of arrival. A cancelled call leaves the queue, but a hash that has
    /// started runs to its end.
    ///
    /// # Errors
    /// `TooManyRequests` when the queue is full.
    pub(super) async fn run<R: Send + 'static>(
        &self,
        hash: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, Error> {
        let queued = self.queue.try_acquire().map_err(|_| Error::TooManyRequests)?;
        let thread = self.threads.clone().acquire_owned().await.map_err(|_| Error::Stopped)?;
        drop(queued);
        let hashing = host::task::spawn_blocking(move || {
            let _thread = thread;
            hash()
        });
        hashing.await.map_err(|_| Error::Stopped)
    }
}

fn threads_max() -> usize {
    (host::processors() / 2).max(1)
}

#[cfg(test)]
impl HashingPool {
    /// Waits for running hashes, and starts no other until the result is dropped.
    pub(super) async fn occupy(&self) -> tokio::sync::OwnedSemaphorePermit {
        let all = u32::try_from(threads_max()).expect("few");
        self.threads.clone().acquire_many_owned(all).await.expect("open")
    }

    /// The length of the queue.
    pub(super) fn waiting(&self) -> usize {
        WAITING_MAX - self.queue.available_permits()
    }
}
