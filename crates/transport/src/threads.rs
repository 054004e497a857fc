//! Which thread serves which client connection.
//!
//! The first thread also runs raft and applies the log; a lone client is served there, so that its
//! write crosses no thread but the log's. Each further thread has a runtime of its own, and a new
//! connection goes to the thread with the fewest: nothing is stolen, no lock is shared between
//! them, and a busy machine uses all its cores. Measured on two cores against one runtime with two
//! work-stealing threads: docs/design/decisions/0007-one-runtime-per-thread.md.

use std::future::Future;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::runtime::{Builder, Handle, Runtime};

use super::socket::Socket;

/// The threads that serve client connections.
pub struct ConnectionThreads {
    /// The first one is the caller's own; the others run until the process exits.
    threads: Vec<Thread>,
}

struct Thread {
    handle: Handle,
    open: Arc<AtomicUsize>,
}

impl ConnectionThreads {
    /// Uses the calling runtime's thread and starts `more` additional threads.
    ///
    /// # Errors
    /// When a thread cannot be started.
    pub fn start(more: usize) -> io::Result<Self> {
        let own = Thread { handle: Handle::current(), open: Arc::default() };
        let others = (0..more).map(|_| {
            let runtime = runtime()?;
            let handle = runtime.handle().clone();
            leave_running(runtime);
            Ok(Thread { handle, open: Arc::default() })
        });
        let threads = std::iter::once(Ok(own)).chain(others).collect::<io::Result<_>>()?;
        Ok(Self { threads })
    }

    /// Serves an accepted connection on the thread with the fewest connections; ties go to the earliest thread.
    pub fn spawn<S, F>(&self, stream: Socket, serve: S)
    where
        S: FnOnce(Socket) -> F + Send + 'static,
        F: Future<Output = ()> + Send,
    {
        let Some(thread) = self.threads.iter().min_by_key(|it| it.open.load(Ordering::Relaxed))
        else {
            return;
        };
        // The socket must be registered with the runtime of the thread that serves it.
        let Ok(stream) = stream.detach() else { return };
        let counted = ConnectionGuard::new(thread.open.clone());
        thread.handle.spawn(async move {
            if let Ok(stream) = stream.attach() {
                serve(stream).await;
            }
            drop(counted);
        });
    }
}

/// One thread that runs tasks, with its own sockets and timers.
///
/// # Errors
/// When the thread cannot be started.
pub fn runtime() -> io::Result<Runtime> {
    // A current-thread runtime does not support `block_in_place`, which tasks use to wait for the disk, so use a
    // multi-thread runtime with one worker.
    Builder::new_multi_thread().worker_threads(1).thread_name("quorate").enable_all().build()
}

/// Lets the runtime's remaining tasks end with the process. A shutdown cannot cancel a task that is blocking, and that
/// task would panic at its next timer.
pub fn leave_running(runtime: Runtime) {
    std::mem::forget(runtime);
}

/// Keeps a thread's count of connections right, however the connection ends.
struct ConnectionGuard(Arc<AtomicUsize>);

impl ConnectionGuard {
    fn new(open: Arc<AtomicUsize>) -> Self {
        open.fetch_add(1, Ordering::Relaxed);
        Self(open)
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::net::{TcpListener, TcpStream};
    use tokio::sync::mpsc;

    use super::*;

    /// Regression test: a stopping member aborted when a task that had been blocking used a timer.
    #[tokio::test]
    async fn timers_outlive_the_owner_of_the_threads() {
        let threads = ConnectionThreads::start(1).expect("a thread");
        let handle = threads.threads[1].handle.clone();
        drop(threads);
        let expiry = async {
            tokio::time::timeout(Duration::from_millis(1), std::future::pending::<()>()).await
        };
        assert!(handle.spawn(expiry).await.expect("the runtime still runs").is_err());
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn connections_are_spread_evenly_and_uncounted_on_close() {
        let threads = ConnectionThreads::start(1).expect("a thread");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("bound");
        let (ended, mut endings) = mpsc::unbounded_channel();
        let mut clients = Vec::new();
        for _ in 0..4 {
            clients.push(TcpStream::connect(address).await.expect("listening"));
            let (stream, _) = listener.accept().await.expect("a client");
            let ended = ended.clone();
            threads.spawn(Socket::Tcp(stream), move |stream| async move {
                let Socket::Tcp(stream) = stream else { return };
                while stream.readable().await.is_ok() {
                    if matches!(stream.try_read(&mut [0]), Ok(0)) {
                        break;
                    }
                }
                ended.send(()).expect("the test waits");
            });
        }
        let open = || threads.threads.iter().map(|it| it.open.load(Ordering::Relaxed));
        assert_eq!(open().collect::<Vec<_>>(), [2, 2]);
        clients.clear();
        for _ in 0..4 {
            endings.recv().await.expect("every connection ends");
        }
        while open().sum::<usize>() > 0 {
            tokio::task::yield_now().await;
        }
    }
}
