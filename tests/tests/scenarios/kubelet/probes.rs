//! `restartPolicy: Always`, and the three HTTP probes of a container.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use quorate_tests::{WebRequest, fetch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::Pod;

const RESTART_DELAY: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub struct Probe {
    pub port: u16,
    pub path: String,
    pub period: Duration,
    pub timeout: Duration,
    pub failure_threshold: u32,
}

#[derive(Clone)]
pub struct Probes {
    pub startup: Probe,
    pub liveness: Probe,
    pub readiness: Probe,
}

/// Probes and restarts a pod until this value is dropped.
pub struct Supervisor {
    task: JoinHandle<()>,
    is_ready: Rc<Cell<bool>>,
}

impl Supervisor {
    /// Starts the pod. Each restart of its container adds one to `restarts`.
    pub fn start(pod: Pod, probes: Probes, restarts: Rc<Cell<u32>>) -> Self {
        let is_ready = Rc::new(Cell::new(false));
        let condition = is_ready.clone();
        pod.start();
        let task = tokio::task::spawn_local(async move {
            loop {
                probes.follow(&pod, &condition).await;
                condition.set(false);
                restarts.set(restarts.get() + 1);
                pod.stop().await;
                sleep(RESTART_DELAY).await;
                pod.start();
            }
        });
        Self { task, is_ready }
    }

    /// The pod's condition Ready.
    pub fn is_ready(&self) -> bool {
        self.is_ready.get()
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Probes {
    /// Returns when the container has ended or must be restarted.
    async fn follow(&self, pod: &Pod, is_ready: &Cell<bool>) {
        if !self.startup.passes(pod).await {
            return;
        }
        let lives = async { while self.liveness.passes(pod).await {} };
        let reports = async {
            while pod.is_running() {
                is_ready.set(self.readiness.passes(pod).await);
            }
        };
        tokio::select! { () = lives => {}, () = reports => {} }
    }
}

impl Probe {
    /// Whether an attempt succeeds before the threshold is reached.
    async fn passes(&self, pod: &Pod) -> bool {
        for _ in (0..self.failure_threshold).take_while(|_| pod.is_running()) {
            sleep(self.period).await;
            let request = WebRequest::get(&format!("{}:{}", pod.ip(), self.port), &self.path);
            let answer = timeout(self.timeout, fetch(request)).await;
            if matches!(answer, Ok(Ok(page)) if page.status.as_u16() < 400) {
                return true;
            }
        }
        false
    }
}
