//! What the judge remembers of earlier samples. These types measure times, and decide nothing.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use super::sample::{Disk, Peer};

/// The batches of uncommitted entries that a leader tells apart. Later entries count as part of a later batch.
const BATCHES_MAX: usize = 64;

/// Since when something has been true in every sample.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Streak(Option<Instant>);

impl Streak {
    pub(super) fn note(&mut self, now: Instant, holds: bool) {
        self.0 = if holds { self.0.or(Some(now)) } else { None };
    }

    pub(super) fn since(self) -> Option<Instant> {
        self.0
    }

    pub(super) fn has_lasted(self, now: Instant, time: Duration) -> bool {
        self.0.is_some_and(|since| now - since >= time)
    }
}

/// How long a disk has had pending writes and made no progress.
#[derive(Debug, Default)]
pub(super) struct Standstill {
    progress: u64,
    pending: Streak,
    time: Duration,
}

impl Standstill {
    /// A suspension of the process restarts the wait. It does not lower the time either: only progress does.
    pub(super) fn note(&mut self, now: Instant, disk: Disk, was_suspended: bool) {
        if !disk.is_busy || disk.progress != self.progress {
            *self = Self { progress: disk.progress, ..Self::default() };
        }
        if was_suspended {
            self.pending = Streak::default();
        }
        self.pending.note(now, disk.is_busy);
        let waited = self.pending.since().map_or(Duration::ZERO, |since| now - since);
        self.time = self.time.max(waited);
    }

    pub(super) fn time(&self) -> Duration {
        self.time
    }
}

/// The latest run of slow fsyncs.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlowRun {
    /// When the first and the last of them ended.
    pub(super) first: Instant,
    pub(super) last: Instant,
}

/// The value that an index had a fixed time ago.
#[derive(Debug, Default)]
pub(super) struct DelayedIndex {
    /// The index at each sample of that time, and at the last one before it.
    samples: VecDeque<(Instant, u64)>,
}

impl DelayedIndex {
    /// Records the index, and returns its value `delay` ago; 0 until that much time has passed.
    pub(super) fn note(&mut self, now: Instant, index: u64, delay: Duration) -> u64 {
        let is_old = |(at, _): &(Instant, u64)| now - *at >= delay;
        self.samples.push_back((now, index));
        while self.samples.get(1).is_some_and(is_old) {
            self.samples.pop_front();
        }
        let oldest = self.samples[0];
        if is_old(&oldest) { oldest.1 } else { 0 }
    }
}

/// The entries that were appended between two samples.
#[derive(Clone, Copy, Debug)]
pub(super) struct Batch {
    pub(super) seen: Instant,
    pub(super) bytes: u64,
    last_index: u64,
}

/// A leader's entries that are not committed yet.
#[derive(Debug, Default)]
pub(super) struct Uncommitted {
    batches: VecDeque<Batch>,
    appended_bytes: u64,
}

impl Uncommitted {
    /// Returns the batch that has waited longest.
    pub(super) fn note(
        &mut self,
        now: Instant,
        last_index: u64,
        appended_bytes: u64,
        committed: u64,
    ) -> Option<Batch> {
        let is_new = self.batches.back().is_none_or(|batch| batch.last_index < last_index);
        if is_new && self.batches.len() < BATCHES_MAX {
            let bytes = appended_bytes - self.appended_bytes;
            self.batches.push_back(Batch { seen: now, bytes, last_index });
            self.appended_bytes = appended_bytes;
        }
        self.batches.retain(|batch| batch.last_index > committed);
        self.batches.front().copied()
    }

    /// The size of all these entries.
    pub(super) fn bytes(&self) -> u64 {
        self.batches.iter().map(|batch| batch.bytes).sum()
    }

    /// Forgets the entries, because this member does not lead.
    pub(super) fn clear(&mut self, appended_bytes: u64) {
        self.batches.clear();
        self.appended_bytes = appended_bytes;
    }
}

/// What one peer has reported over time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PeerHistory {
    pub(super) serves: Streak,
    /// Its latest report, however old, says that it leads and commits promptly.
    pub(super) is_prompt: Streak,
    applied: u64,
    /// When the first report with its latest applied index arrived.
    pub(super) advanced_at: Option<Instant>,
}

impl PeerHistory {
    pub(super) fn note(&mut self, now: Instant, peer: &Peer) {
        self.serves.note(now, peer.reports(|condition| condition.serves));
        let Some(report) = peer.report else { return };
        self.is_prompt.note(report.received, report.condition.commits_promptly);
        if report.applied != self.applied {
            (self.applied, self.advanced_at) = (report.applied, Some(report.received));
        }
    }
}
