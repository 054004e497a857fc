//! The last backup of the cluster, as `quoratectl backup` reported it.
//!
//! The record stays outside the raft log, because it must consume no revision. Members exchange it directly, and
//! each keeps a copy on disk.

use api::Error;
use bytes::Bytes;
use client::details::BackupReport;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// A report with its place among the cluster's reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRecord {
    /// The applied raft index at the report, then a counter. The greatest record wins, whatever the clocks say.
    order: (u64, u64),
    /// The last revision in the backup.
    revision: i64,
    /// See [`BackupReport::interval_s`].
    interval_s: u32,
    /// Unix time in seconds by this member's clock. Between members, relative to the time of sending.
    time_s: i64,
}

/// This member's copy of the record.
#[derive(Debug, Default)]
pub struct LastBackup(watch::Sender<Option<BackupRecord>>);

impl LastBackup {
    /// The last backup of `cluster`, with its age at `now_s`.
    pub fn report(&self, cluster: u64, now_s: i64) -> Option<BackupReport> {
        let BackupRecord { revision, interval_s, time_s, .. } = (*self.0.borrow())?;
        let age_s = u32::try_from(now_s.saturating_sub(time_s).max(0)).unwrap_or(u32::MAX);
        Some(BackupReport { cluster, revision, age_s, interval_s })
    }

    /// Records a client's report, which supersedes every record that this member knows.
    pub fn record(&self, report: &BackupReport, applied_index: u64, now_s: i64) {
        self.0.send_modify(|known| {
            let (index, count) = known.map_or((0, 0), |known| known.order);
            *known = Some(BackupRecord {
                order: (index.max(applied_index), count.saturating_add(1)),
                revision: report.revision,
                interval_s: report.interval_s,
                time_s: now_s - i64::from(report.age_s),
            });
        });
    }

    /// Adopts `other` if it is newer than this member's record.
    pub fn merge(&self, other: BackupRecord) {
        self.0.send_if_modified(|known| {
            let is_newer = known.is_none_or(|known| known.order < other.order);
            if is_newer {
                *known = Some(other);
            }
            is_newer
        });
    }

    /// The newest record that this member knows.
    pub fn current(&self) -> Option<BackupRecord> {
        *self.0.borrow()
    }

    /// Follows the record's changes.
    pub fn subscribe(&self) -> watch::Receiver<Option<BackupRecord>> {
        self.0.subscribe()
    }

    /// Encodes the record for another member.
    pub fn encode(&self, now_s: i64) -> Bytes {
        let record = self.0.borrow().map(|record| record.shifted(-now_s));
        serde_json::to_vec(&record).expect("numbers are JSON").into()
    }

    /// Merges what another member has encoded.
    ///
    /// # Errors
    /// `Internal` if the message is malformed.
    pub fn receive(&self, message: &[u8], now_s: i64) -> Result<(), Error> {
        let record: Option<BackupRecord> = serde_json::from_slice(message)
            .map_err(|error| Error::Internal(format!("invalid backup record: {error}")))?;
        if let Some(record) = record {
            self.merge(record.shifted(now_s));
        }
        Ok(())
    }
}

impl BackupRecord {
    fn shifted(self, by_s: i64) -> Self {
        Self { time_s: self.time_s.saturating_add(by_s), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newest_report_wins_and_keeps_its_age_between_members_whose_clocks_differ() {
        let report = |revision, age_s| BackupReport { cluster: 1, revision, age_s, interval_s: 60 };
        let (ahead, behind) = (LastBackup::default(), LastBackup::default());
        ahead.record(&report(5, 10), 7, 9_000_000);
        let first = ahead.encode(9_000_020);
        behind.receive(&first, 100).unwrap();
        assert_eq!(behind.report(1, 101), Some(report(5, 31)));

        // This member lags in the raft log too.
        behind.record(&report(6, 0), 3, 110);
        behind.receive(&first, 110).unwrap();
        ahead.receive(&behind.encode(112), 9_000_030).unwrap();
        assert_eq!(ahead.report(1, 9_000_030), Some(report(6, 2)));
        assert_eq!(behind.report(1, 112), Some(report(6, 2)));
        assert!(ahead.receive(b"{", 0).is_err());
    }
}
