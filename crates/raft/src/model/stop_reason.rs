//! Why a running member stops without having been asked to.

use storage::BackendError;
use thiserror::Error;

/// Why a running member cannot continue. The variant decides whether the member exits, restarts or is rebuilt;
/// the text is only for the operator.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum StopReason {
    /// The cluster has removed this member.
    #[error(
        "this member has been removed from the cluster; to join again, add it as a new member and start it with a new data directory"
    )]
    Removed,
    /// Another member has recovered the cluster without this one.
    #[error(
        "the cluster lost its quorum and another member has recovered it without this member; after a \
         restart this member joins the recovered cluster and archives its old data"
    )]
    Superseded,
    /// The disk has lost entries that this member had acknowledged.
    #[error(
        "the data directory is an older copy: it lacks entries that this member has acknowledged, so this \
         member must not vote; after a restart it joins as a new member once the others have a quorum, and \
         archives this data"
    )]
    RolledBack,
    /// This member stops in order to recover its cluster from quorum loss.
    #[error(
        "quorum is lost: a majority of members lost their data, and this member has the newest copy"
    )]
    QuorumLost,
    /// The database or the raft log was read and is damaged. A self-healing member is rebuilt from the others.
    #[error("{0}")]
    Corrupt(String),
    /// Any other failure, such as an I/O error. The data may be intact, so it is never replaced.
    #[error("{0}")]
    Failed(String),
}

impl From<&BackendError> for StopReason {
    fn from(error: &BackendError) -> Self {
        match error {
            BackendError::Corrupt { .. } => Self::Corrupt(error.to_string()),
            _ => Self::Failed(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_damage_counts_as_corruption_whatever_the_text_says() {
        let damage = BackendError::Corrupt { path: "db".into(), reason: "checksum".to_owned() };
        let text = damage.to_string();
        assert_eq!(StopReason::from(&damage), StopReason::Corrupt(text.clone()));
        let io = BackendError::Io { doing: "reading", path: text.clone().into(), reason: text };
        assert!(matches!(StopReason::from(&io), StopReason::Failed(_)));
    }
}
