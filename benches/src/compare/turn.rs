//! One turn: a case's load on one cluster, with the compactions and the deferred work that the load causes.

use std::path::Path;
use std::thread::{self, ScopedJoinHandle};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::compare::cases::{Dataset, Spec};
use crate::compare::cluster::Cluster;
use crate::compare::outcome::RoundResult;
use crate::compare::{client, device};
use crate::load::{self, Report, WindowBoundary, Workload};
use crate::process::Usage;

/// A turn that is ready to run.
pub struct Turn<'a> {
    /// Running and healthy.
    pub cluster: &'a Cluster,
    /// The case that `workload` was built from.
    pub spec: &'a Spec,
    /// Has the cluster's credentials.
    pub workload: Workload,
    /// The length of the measured window.
    pub window: Duration,
    /// A path on the cluster's disk; `None` if other clusters write to that disk at the same time.
    pub disk: Option<&'a Path>,
}

impl Turn<'_> {
    /// Measures the cluster, then suspends it.
    ///
    /// # Errors
    /// When the load cannot run, none of its operations succeeds, or a compaction fails.
    pub fn run(&self) -> Result<RoundResult> {
        let written_before = self.written_bytes()?;
        let (report, used_before) = self.load()?;
        ensure!(report.operations > 0, "no operation succeeded: {:?}", report.error_texts);
        if self.spec.writes() {
            // Each turn pays for removing its own history, and leaves none to the next case.
            if self.cluster.is_production() {
                self.compact(self.revision()?)?;
            }
            self.cluster.wait_until_idle()?;
        }
        let used = self.cluster.usage()? - used_before;
        let mut disk_bytes_per_value_byte = None;
        if let (Some(before), Some(after)) = (written_before, self.written_bytes()?)
            && report.total_value_bytes > 0
        {
            let per_member = (after - before) as f64 / self.workload.endpoints.len() as f64;
            disk_bytes_per_value_byte = Some(per_member / report.total_value_bytes as f64);
        }
        // Not measured. Without any compaction, long values would reach the quota within a few rounds.
        if !self.cluster.is_production()
            && self.spec.writes()
            && self.spec.dataset != Dataset::Small
        {
            self.compact(self.revision()?)?;
            self.cluster.wait_until_idle()?;
        }
        self.cluster.pause();
        let cpu_us_per_op = used.cpu.as_secs_f64() * 1e6 / report.total_operations as f64;
        Ok(RoundResult { report, cpu_us_per_op, disk_bytes_per_value_byte })
    }

    /// Also returns the servers' CPU time between the clients' set-up and their first operation.
    fn load(&self) -> Result<(Report, Usage)> {
        let compacts = self.cluster.is_production() && self.spec.is_compacted_under_load();
        thread::scope(|scope| {
            let beside = self.spec.beside(&self.workload);
            let beside = beside.map(|beside| scope.spawn(move || load::run(&beside, &mut |_| {})));
            let (mut used_before, mut compactor) = (None, None);
            let report = load::run(&self.workload, &mut |edge| match edge {
                WindowBoundary::Ready => used_before = Some(self.cluster.usage()),
                WindowBoundary::Start if compacts => {
                    compactor = Some(scope.spawn(move || self.compact_under_load()));
                }
                WindowBoundary::Start | WindowBoundary::End => {}
            })?;
            beside.map(join).transpose()?;
            compactor.map(join).transpose()?;
            Ok((report, used_before.context("the load did not start")??))
        })
    }

    /// Like Kubernetes, compacts up to an earlier revision, so that a watcher may lag a little.
    fn compact_under_load(&self) -> Result<()> {
        thread::sleep(self.window / 3);
        let revision = self.revision()?;
        thread::sleep(self.window / 3);
        self.compact(revision)
    }

    fn revision(&self) -> Result<i64> {
        client::revision(&self.workload.endpoints[0], &self.cluster.root)
    }

    fn compact(&self, revision: i64) -> Result<()> {
        match client::compact(&self.workload.endpoints[0], &self.cluster.root, revision, true) {
            // In a short turn, no write may have been committed since the previous compaction.
            Err(error) if error.to_string().contains("has been compacted") => Ok(()),
            outcome => outcome.context("the compaction failed"),
        }
    }

    fn written_bytes(&self) -> Result<Option<u64>> {
        match self.disk {
            Some(path) if self.spec.writes() => device::written_bytes(path),
            _ => Ok(None),
        }
    }
}

fn join<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().expect("the thread returns errors and does not panic")
}
