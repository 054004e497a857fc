//! Status texts about scheduled backups. Invalid options and relations are shown as their errors.

use std::fmt;

/// Why scheduled backups do not arrive.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BackupText<'a> {
    /// `problem` is the stored result of the last check, with its remedy.
    Failing { problem: &'a str },
}

impl fmt::Display for BackupText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Failing { problem } => write!(f, "backups are failing: {problem}"),
        }
    }
}
