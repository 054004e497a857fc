//! Runs random operations and crashes on a raft log outside the cluster, and compares the log with a model.
//!
//! Members seldom truncate their logs, fill a segment or read an entry from disk. This log does so all the time.

mod corruption;
mod model;

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use storage::{Done, Log, LogOptions, LogPosition, LogRecord, LogState};

use self::model::LogModel;
use crate::machine::network::Network;
use crate::machine::process::{Hardware, Process};
use crate::setup::pick;

const DIRECTORY: &str = "log-workload";

const CRASHES: usize = 6;
const OPERATIONS_PER_PROCESS_MAX: usize = 60;
const ENTRIES_PER_APPEND_MAX: usize = 4;
const SYNC_TICKS_MAX: usize = 1000;

/// Random payloads of this length are unique.
const PAYLOAD_BYTES_MIN: usize = 16;

struct Workload {
    hardware: Hardware,
    options: LogOptions,
    payload_bytes_max: usize,
    term: u64,
    model: LogModel,
    /// The model when the log was opened, and after each record since.
    versions: Vec<LogModel>,
    /// The index of the newest version that the log has reported as synced.
    acknowledged: Arc<AtomicUsize>,
}

pub fn run() -> Result<(), String> {
    let outcome = Workload::random().run();
    outcome.map_err(|violation| format!("in the raft log workload, {violation:#}"))
}

impl Workload {
    fn random() -> Self {
        let hardware = Hardware::new(0, Network::default());
        if rand::random_bool(0.5) {
            hardware.disk.refuse_direct_io();
        }
        let options = LogOptions {
            segment_bytes: pick(&[4096, 8192, 32_768]),
            tail_cache_bytes_max: pick(&[0, 512, 8192]),
            ..LogOptions::new(Path::new(DIRECTORY).join("wal"))
        };
        Self {
            hardware,
            options,
            payload_bytes_max: pick(&[100, 600, 2000]),
            term: 1,
            model: LogModel::default(),
            versions: vec![LogModel::default()],
            acknowledged: Arc::default(),
        }
    }

    fn run(mut self) -> Result<()> {
        fs::create_dir(DIRECTORY)?;
        for crashes in 0..CRASHES {
            self.run_process(Self::operate).with_context(|| format!("after {crashes} crashes"))?;
        }
        self.run_process(Self::settle).context("after the last crash")?;
        corruption::check(&self.options.directory, &self.model.entries)?;
        Ok(fs::remove_dir_all(DIRECTORY)?)
    }

    /// Recovers the log in a new process, calls `work`, and then kills the process or cuts its power.
    fn run_process(&mut self, work: fn(&mut Self, &mut Process, &Log) -> Result<()>) -> Result<()> {
        let mut process = Process::new(self.hardware.clone(), Default::default());
        let (log, state) = match process.enter(|| Log::open(self.options.clone())) {
            Ok(opened) => opened,
            Err(error) => {
                process.kill(());
                bail!("the log cannot be opened: {error}");
            }
        };
        let outcome =
            self.check_recovery(&log, state).and_then(|()| work(self, &mut process, &log));
        self.hardware.disk.close_all(rand::random_bool(0.8));
        process.kill(log);
        self.hardware.disk.set_failing(false);
        outcome
    }

    /// A crash may lose only a suffix of the unacknowledged records.
    fn check_recovery(&mut self, log: &Log, state: LogState) -> Result<()> {
        let entries = log.read(0, u64::MAX, u64::MAX)?;
        let recovered = LogModel { vote: state.vote, purged: state.purged, entries };
        let allowed = &self.versions[self.acknowledged.load(Ordering::Relaxed)..];
        ensure!(
            allowed.contains(&recovered),
            "recovery finds {recovered}; acknowledged: {}; submitted: {}",
            allowed[0],
            self.model
        );
        self.versions = vec![recovered.clone()];
        self.model = recovered;
        self.acknowledged = Arc::default();
        self.model.check_reads(log)
    }

    fn operate(&mut self, process: &mut Process, log: &Log) -> Result<()> {
        for _ in 0..rand::random_range(1..=OPERATIONS_PER_PROCESS_MAX) {
            process.enter(|| match rand::random_range(0..10) {
                0 => self.vote(log),
                1 => self.purge(log),
                2 | 3 => self.truncate(log),
                _ => self.append(log),
            });
            if rand::random_bool(0.01) {
                self.hardware.disk.set_failing(true);
            }
            for _ in 0..pick(&[0, 0, 1, 2]) {
                process.tick();
            }
            self.model.check_reads(log)?;
        }
        Ok(())
    }

    /// Syncs some entries and then two more writes, so that no damaged entry can pass for a torn write.
    fn settle(&mut self, process: &mut Process, log: &Log) -> Result<()> {
        process.enter(|| self.append(log));
        self.await_sync(process)?;
        for _ in 0..2 {
            process.enter(|| self.vote(log));
            self.await_sync(process)?;
        }
        Ok(())
    }

    fn await_sync(&self, process: &mut Process) -> Result<()> {
        for _ in 0..SYNC_TICKS_MAX {
            if self.acknowledged.load(Ordering::Relaxed) + 1 == self.versions.len() {
                return Ok(());
            }
            process.tick();
        }
        bail!("a write to a healthy disk is not acknowledged; submitted: {}", self.model)
    }

    fn append(&mut self, log: &Log) {
        let mut records = Vec::new();
        for _ in 0..rand::random_range(1..=ENTRIES_PER_APPEND_MAX) {
            let length = rand::random_range(PAYLOAD_BYTES_MIN..=self.payload_bytes_max);
            let mut payload = vec![0_u8; length];
            // The zeros that may be left make an entry compressible.
            rand::fill(&mut payload[..pick(&[PAYLOAD_BYTES_MIN, length])]);
            let position = LogPosition::new(self.term, self.model.next_index());
            let record = LogRecord { position, kind: rand::random(), payload: payload.into() };
            self.model.entries.push(record.clone());
            self.versions.push(self.model.clone());
            records.push(record);
        }
        log.append(records, self.acknowledgement());
    }

    fn vote(&mut self, log: &Log) {
        self.term += 1;
        let vote = Bytes::from(self.term.to_string());
        self.model.vote = Some(vote.clone());
        self.versions.push(self.model.clone());
        log.save_vote(vote, self.acknowledgement());
    }

    fn truncate(&mut self, log: &Log) {
        self.term += 1;
        let kept = self.model.entries.len().saturating_sub(pick(&[0, 1, 2, 3, 10]));
        self.model.entries.truncate(kept);
        self.versions.push(self.model.clone());
        log.truncate_after(self.model.last(), self.acknowledgement());
    }

    /// Sometimes purges beyond the last entry, as the installation of a snapshot does.
    fn purge(&mut self, log: &Log) {
        let upto = if self.model.entries.is_empty() || rand::random_bool(0.1) {
            LogPosition::new(self.term, self.model.next_index() + pick(&[0_u64, 1, 20]))
        } else {
            pick(&self.model.entries).position
        };
        self.model.purged = Some(upto);
        self.model.entries.retain(|entry| entry.position.index > upto.index);
        self.versions.push(self.model.clone());
        log.purge(upto, self.acknowledgement());
    }

    /// The callback for the write that leads to the newest version.
    fn acknowledgement(&self) -> Done {
        let (acknowledged, version) = (self.acknowledged.clone(), self.versions.len() - 1);
        Box::new(move |outcome| {
            if outcome.is_ok() {
                acknowledged.fetch_max(version, Ordering::Relaxed);
            }
        })
    }
}
