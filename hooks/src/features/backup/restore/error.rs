//! Errors of a restore.

use std::path::PathBuf;

/// Why the file to restore cannot be delivered to this unit's member.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The unit is waiting or blocked.
    #[error("{status}")]
    MemberCannotRun {
        /// The unit's status message.
        status: String,
    },
    /// The unit is leaving the cluster, or has left.
    #[error("this unit has left the cluster: run the action on another one")]
    UnitLeft,
    /// The unit has no member yet.
    #[error("this unit is not set up yet: see juju status, and try again")]
    NotSetUp,
    /// The member's service was started, but does not respond.
    #[error(
        "this unit's member is not responding: run the action on another unit, or see journalctl -u {service}; if its data \
         is damaged, run systemctl stop {service} and {} archive --data-dir {} on this unit, and try again",
        program.display(), data_dir.display()
    )]
    NotResponding {
        /// The member's systemd service.
        service: String,
        /// The member's executable.
        program: PathBuf,
        /// The member's data directory.
        data_dir: PathBuf,
    },
    /// No snapshot file is attached.
    #[error("resource snapshot is empty: run juju attach-resource {app} snapshot=FILE.gz")]
    NoSnapshot {
        /// This application's name.
        app: String,
    },
}
