//! What state a data directory is in. Whatever cannot be opened or is somebody else's has been
//! refused before (`storage::DataDirError`): an I/O error is never an empty directory.

use storage::{Identity, Standing};

/// The state of a directory that could be opened and is ours or new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DirectoryState {
    /// It belongs to no member yet; it may have begun to claim.
    New,
    /// It belongs to a member: one that runs, or that was admitted and never ran.
    Valid,
    /// It belongs to a member whose log or database was found to be wrong.
    Corrupt,
    /// It is an older copy of a member's, whose log ends at this term and index.
    RolledBack { last: (u64, u64) },
    /// Its cluster was recovered without it, and goes on as `heir`.
    Superseded { heir: u64 },
    /// Its member has learnt that it was removed.
    Removed,
    /// Its member left by itself.
    Left,
}

impl DirectoryState {
    /// Whether its next step is a claim, once there is a cluster to grant it.
    pub(super) fn needs_place(self) -> bool {
        matches!(
            self,
            Self::New | Self::Corrupt | Self::RolledBack { .. } | Self::Superseded { .. }
        )
    }
}

/// Tells from the identity, the records of a rollback and of an heir, and from what the last attempt to run has found.
pub(super) fn state_of(
    identity: Option<&Identity>,
    rollback: Option<&str>,
    heir: Option<u64>,
    is_corrupt: bool,
) -> DirectoryState {
    let Some(identity) = identity else { return DirectoryState::New };
    if let Some(heir) = heir.filter(|_| identity.standing != Standing::Left) {
        return DirectoryState::Superseded { heir };
    }
    if let Some(line) = rollback {
        let last = line
            .split_once(' ')
            .and_then(|(term, index)| term.parse().ok().zip(index.parse().ok()));
        // A log of unknown length may be the longest.
        return DirectoryState::RolledBack { last: last.unwrap_or((u64::MAX, u64::MAX)) };
    }
    match identity.standing {
        Standing::Member if is_corrupt => DirectoryState::Corrupt,
        Standing::Member => DirectoryState::Valid,
        Standing::Removed => DirectoryState::Removed,
        Standing::Left => DirectoryState::Left,
    }
}
