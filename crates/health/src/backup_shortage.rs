//! What is wrong with a cluster's backups.

use serde::{Deserialize, Serialize};

use crate::FindingKind;

/// What a backup job has given up to leave disk space to the member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BackupShortage {
    /// New backups do not fit.
    Stopped,
    /// Backups go on, but old ones are deleted early.
    RetentionShortened,
}

impl BackupShortage {
    /// The kind of finding that reports this shortage.
    pub fn kind(self) -> FindingKind {
        match self {
            Self::Stopped => FindingKind::BackupsStopped,
            Self::RetentionShortened => FindingKind::BackupRetention,
        }
    }

    /// One line with the remedy. `member` received the job's report, and usually runs on the same host.
    pub fn advice(self, member: &str) -> String {
        let effect = match self {
            Self::Stopped => "have stopped",
            Self::RetentionShortened => "have a shortened retention",
        };
        format!(
            "backups through member {member} {effect} for lack of disk space: free or add space for the backup \
             store and the spool, delete the folders of old timelines, or back up to another disk or a bucket"
        )
    }
}

/// Why a cluster has no recent backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingBackup {
    /// No backup was reported since the cluster was bootstrapped, restored or recovered.
    Never,
    /// The backup after the last one is overdue.
    Late,
}

impl MissingBackup {
    /// One line with the remedy.
    pub fn advice(self) -> &'static str {
        match self {
            Self::Never => {
                "the cluster has no backup: if backups are scheduled, read their log; otherwise run quoratectl backup run"
            }
            Self::Late => {
                "the next backup is late: if backups are scheduled, read their log; otherwise run quoratectl backup run"
            }
        }
    }
}
