//! The last report of a backup job about its disk space.
//!
//! Unlike the record of the last backup, the report stays with the member that received it: each host may have a job
//! and a disk of its own. It is not stored, because the job repeats it with every backup.

use client::details::BackupSpaceReport;
use health::BackupShortage;
use parking_lot::Mutex;

use crate::member::record::last_backup::BackupRecord;

/// This member's last report, if it has received one.
#[derive(Debug, Default)]
pub struct BackupSpace(Mutex<Option<Received>>);

#[derive(Clone, Copy, Debug)]
struct Received {
    report: BackupSpaceReport,
    time_s: i64,
    /// The cluster's last backup at that time.
    last_backup: Option<BackupRecord>,
}

impl BackupSpace {
    /// Replaces the previous report.
    pub fn record(&self, report: BackupSpaceReport, last_backup: Option<BackupRecord>, now_s: i64) {
        *self.0.lock() = Some(Received { report, time_s: now_s, last_backup });
    }

    /// The reported shortage, unless the report is outdated.
    pub fn shortage(
        &self,
        last_backup: Option<BackupRecord>,
        now_s: i64,
    ) -> Option<BackupShortage> {
        let received = (*self.0.lock())?;
        let report = received.report;
        if now_s.saturating_sub(received.time_s) > report.expires_after_s() {
            return None;
        }
        // Each run of a CronJob may reach another member, which then has the current report.
        let is_scheduled = report.interval_s > 0;
        if !is_scheduled && last_backup != received.last_backup {
            return None;
        }
        if report.is_stopped {
            return Some(BackupShortage::Stopped);
        }
        if report.is_retention_shortened {
            return Some(BackupShortage::RetentionShortened);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use client::details::BackupReport;

    use super::super::last_backup::LastBackup;
    use super::*;

    #[test]
    fn report_expires_and_another_hosts_backup_does_not_clear_a_scheduled_one() {
        let (space, later) = (BackupSpace::default(), LastBackup::default());
        later.record(&BackupReport::default(), 1, 5);
        let stopped = Some(BackupShortage::Stopped);
        for (interval_s, after_a_backup) in [(60, stopped), (0, None)] {
            let report =
                BackupSpaceReport { is_stopped: true, is_retention_shortened: true, interval_s };
            space.record(report, None, 0);
            assert_eq!(space.shortage(None, 10), stopped);
            assert_eq!(space.shortage(later.current(), 10), after_a_backup);
            assert_eq!(space.shortage(None, report.expires_after_s() + 1), None);
        }
    }
}
