//! Why the backup store cannot be used. Each message includes its cause, so no error has a `source`.

use std::io;
use std::num::ParseIntError;
use std::process::ExitStatus;

use crate::process::quoratectl::PROGRAM;

/// Why a `quoratectl backup` command gave no usable result. The text fields quote `quoratectl`.
#[derive(Debug, thiserror::Error)]
pub enum BackupStoreError {
    #[error("cannot run {PROGRAM}: {0}")]
    Spawn(io::Error),
    #[error("{cause}; pass the matching private key with --restore-identity-file")]
    Key { cause: String },
    #[error("{cause}; set it, or pass --restore-instance-credentials")]
    Credentials { cause: String },
    #[error("{message}")]
    Reported { message: String },
    #[error("{last_line}")]
    Unreported { last_line: String },
    #[error("{status}")]
    SilentExit { status: ExitStatus },
    #[error("{0}")]
    InvalidOutput(serde_json::Error),
    #[error("{0}")]
    InvalidClusterId(ParseIntError),
    #[error("{doubt}")]
    DoubtfulTimeline { doubt: String },
    #[error("the backup store changed while it was read")]
    Changed,
    #[error("the backup store is empty")]
    Empty,
}
