//! Errors of a restore.

use std::path::{Path, PathBuf};

use crate::features::backup::QuoratectlError;

/// Why a restore cannot replace this unit's data.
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
    /// The unit has no member yet, or an earlier attempt has not been undone.
    #[error("this unit is not set up yet: see juju status, and try again")]
    NotSetUp,
    /// The new data directory has no cluster ID.
    #[error("no member in {}", path.display())]
    NoStagedMember {
        /// The new data directory.
        path: PathBuf,
    },
    /// The member was started with the restored data, but does not serve.
    #[error("the restored member did not become ready: see journalctl -u {service}")]
    NotReady {
        /// The member's systemd service.
        service: String,
    },
    /// No snapshot file is attached.
    #[error("resource snapshot is empty: run juju attach-resource {app} snapshot=FILE.gz")]
    NoSnapshot {
        /// This application's name.
        app: String,
    },
    /// `quoratectl snapshot restore` failed.
    #[error("{}", in_juju_terms(&error.to_string(), file))]
    Snapshot {
        /// The attached file.
        file: PathBuf,
        /// The error in quoratectl's terms.
        error: Box<QuoratectlError>,
    },
}

/// Replaces the path and the flag in quoratectl's message by the resource and the parameter.
pub(super) fn in_juju_terms(line: &str, file: &Path) -> String {
    line.replace(&file.display().to_string(), "resource snapshot")
        .replace("--skip-hash-check", "skip-hash-check=true")
}
