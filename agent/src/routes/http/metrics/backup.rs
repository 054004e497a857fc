//! Metrics for the last backup and for an unfinished migration.

use std::fmt;

use client::details::BackupReport;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::member::Member;
use crate::member::identify::certificates::now;
use crate::metrics::gauge;

/// The values at one scrape.
#[derive(Debug)]
pub struct BackupCollector {
    last: Option<BackupReport>,
    now_s: i64,
    is_migrating: bool,
}

impl BackupCollector {
    /// Reads the values from `member`.
    pub fn of(member: &Member) -> Self {
        let now_s = now();
        let last = member.last_backup.report(member.node.cluster_id(), now_s);
        Self { last, now_s, is_migrating: member.is_migrating() }
    }
}

impl Collector for BackupCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (time_s, late_s) = self.last.map_or((0, 0), |last| {
            let time_s = self.now_s - i64::from(last.age_s);
            (time_s, time_s + last.late_after_s())
        });
        let e = &mut encoder;
        let help = "Unix time of the last backup that was reported to the cluster, 0 for none";
        gauge(e, "quorate_backup_last_success_timestamp_seconds", help, time_s as f64)?;
        let help = "Unix time from which the next backup is late, 0 before the first backup";
        gauge(e, "quorate_backup_deadline_timestamp_seconds", help, late_s as f64)?;
        let help = "Whether the cluster is the target of an unfinished migration";
        gauge(e, "quorate_migration_unfinished", help, f64::from(u8::from(self.is_migrating)))
    }
}
