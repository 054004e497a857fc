//! Clients that write continuously, and whose writes must all succeed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use quorate_tests::{Client, RpcResult, eventually_within, pb};
use tokio::task::JoinHandle;

/// Timeout of a write that is not retried, sized for a busy machine.
const ATTEMPT: Duration = Duration::from_secs(10);

/// How long one attempt may take when there are other members to try.
const FAILOVER_ATTEMPT: Duration = Duration::from_secs(3);

/// Total time for a write across all members. A leader that shuts down cleanly transfers leadership in a fraction of
/// this.
const WRITE: Duration = Duration::from_secs(20);

/// Pause after a member that does not answer.
const PAUSE: Duration = Duration::from_millis(20);

/// Gives the clients to try, in order, for each write.
pub type Endpoints = Arc<dyn Fn() -> Vec<Client> + Send + Sync>;

/// A set of running writers.
pub struct Writers {
    stop: Arc<AtomicBool>,
    done: Arc<AtomicUsize>,
    tasks: Vec<JoinHandle<Vec<String>>>,
}

impl Writers {
    pub fn new() -> Self {
        Self { stop: Arc::default(), done: Arc::default(), tasks: Vec::new() }
    }

    /// Adds a writer whose every write must succeed on the first attempt.
    pub fn add(&mut self, client: impl Fn() -> Client + Send + Sync + 'static) {
        let endpoints: Endpoints = Arc::new(move || vec![client()]);
        self.spawn(endpoints, ATTEMPT, Duration::ZERO);
    }

    /// Adds a writer that fails over to other members, as client libraries do.
    pub fn add_with_failover(&mut self, endpoints: Endpoints) {
        self.spawn(endpoints, FAILOVER_ATTEMPT, WRITE);
    }

    /// Waits until so many more writes have succeeded.
    pub async fn more(&self, count: usize) {
        let goal = self.done.load(Ordering::Relaxed) + count;
        eventually_within(Duration::from_secs(60), "writes go on", async || {
            (self.done.load(Ordering::Relaxed) >= goal).then_some(())
        })
        .await;
    }

    /// Stops the load and returns the number of writes. Panics with the first failed write.
    pub async fn none_failed(self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            let failed = task.await.unwrap();
            assert!(failed.is_empty(), "{} writes failed, first: {}", failed.len(), failed[0]);
        }
        self.done.load(Ordering::Relaxed)
    }

    fn spawn(&mut self, endpoints: Endpoints, attempt: Duration, patience: Duration) {
        let (stop, done, number) = (self.stop.clone(), self.done.clone(), self.tasks.len());
        self.tasks.push(tokio::spawn(async move {
            let mut failed = Vec::new();
            while !stop.load(Ordering::Relaxed) && failed.len() < 10 {
                match write(&endpoints, number, attempt, patience).await {
                    Ok(_) => drop(done.fetch_add(1, Ordering::Relaxed)),
                    Err(status) => failed.push(status.to_string()),
                }
            }
            failed
        }));
    }
}

async fn write(
    endpoints: &Endpoints,
    number: usize,
    attempt: Duration,
    patience: Duration,
) -> RpcResult<pb::PutResponse> {
    let deadline = Instant::now() + patience;
    loop {
        let mut last = None;
        for client in endpoints() {
            let key = format!("writer-{number}");
            let put = pb::PutRequest { key: key.into(), value: "v".into(), ..Default::default() };
            match client.with_timeout(attempt).put(put).await {
                Ok(answer) => return Ok(answer),
                Err(status) => last = Some(status),
            }
        }
        let status = last.expect("there are endpoints");
        if Instant::now() >= deadline {
            return Err(status);
        }
        tokio::time::sleep(PAUSE).await;
    }
}
