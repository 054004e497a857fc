//! The client that runs through every case: it writes new keys and reads the newest one.
//!
//! It uses each running member, ready or not, so a second cluster or a deposed leader that still
//! answers shows in its history.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use quorate_tests::{Client, Operation, Outcome, pb};
use tokio::runtime::{Builder, Runtime};

use super::Pod;
use super::history::{PREFIX, Record};

/// Between two writes through one member.
const PAUSE: Duration = Duration::from_millis(150);
const WRITES_PER_READ: usize = 3;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Limit per member: enough for more than an hour.
const WRITES_MAX: usize = 30_000;

pub(super) struct Writer {
    /// A separate thread, so that a blocking test case does not look like a stalled cluster.
    runtime: Mutex<Option<Runtime>>,
    pub record: Arc<Mutex<Record>>,
}

impl Writer {
    pub fn new() -> Self {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        Self { runtime: Mutex::new(Some(runtime)), record: Arc::default() }
    }

    pub fn add(&self, number: usize, pod: Pod) {
        self.runtime.lock().as_ref().unwrap().spawn(work(number, pod, self.record.clone()));
    }

    pub fn stop(&self) -> Record {
        self.runtime.lock().take().unwrap().shutdown_background();
        self.record.lock().clone()
    }
}

async fn work(number: usize, pod: Pod, record: Arc<Mutex<Record>>) {
    let mut connection = None;
    for round in 0..WRITES_MAX {
        tokio::time::sleep(PAUSE).await;
        if !pod.is_running() || !pod.spec().is_written_to {
            continue;
        }
        if connection.is_none() {
            connection = pod.session(ANSWER_TIMEOUT).await;
        }
        let Some(client) = connection.take() else { continue };
        let note = |began, (cluster, outcome)| {
            let operation = Operation { client: number, began, ended: Instant::now(), outcome };
            record.lock().answers.push((cluster, operation));
        };
        let newest = record.lock().writes().next_back().map(|write| write.key.to_owned());
        if let Some(key) = newest.filter(|_| round % WRITES_PER_READ == 0) {
            let began = Instant::now();
            let Some(answer) = read(&client, key).await else { continue };
            note(began, answer);
        }
        let began = Instant::now();
        if let Some(answer) = write(&client, format!("{}-{round}", pod.name())).await {
            note(began, answer);
            connection = Some(client);
        }
    }
}

async fn write(client: &Client, value: String) -> Option<(u64, Outcome)> {
    let key = format!("{PREFIX}{value}");
    let request = pb::PutRequest {
        key: key.clone().into(),
        value: value.clone().into(),
        ..Default::default()
    };
    let header = client.put(request).await.ok()?.header?;
    Some((header.cluster_id, Outcome::Written { key, value, revision: header.revision }))
}

async fn read(client: &Client, key: String) -> Option<(u64, Outcome)> {
    let request = pb::RangeRequest { key: key.clone().into(), ..Default::default() };
    let answer = client.range(request).await.ok()?;
    let (header, found) = (answer.header?, answer.kvs.first());
    let found = found.map(|kv| (String::from_utf8_lossy(&kv.value).into_owned(), kv.mod_revision));
    Some((header.cluster_id, Outcome::Read { key, found, revision: header.revision }))
}
