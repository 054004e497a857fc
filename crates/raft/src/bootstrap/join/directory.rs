//! Classifies a data directory. One that cannot be opened or is foreign was rejected earlier
//! (`storage::DataDirError`), so an I/O error never counts as an empty directory.

use storage::{Identity, MembershipStatus};

/// The state of a directory that could be opened and is ours or new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DirectoryState {
    /// No member yet. A join request may already have been sent.
    New,
    /// Belongs to a member, which has run or was admitted and has not run yet.
    Valid,
    /// Belongs to a member whose log or database was found to be corrupt.
    Corrupt,
    /// An older copy of a member's directory. Its log ends at this term and index.
    RolledBack { last: (u64, u64) },
    /// The cluster was recovered without this member and continues as cluster `successor_cluster`.
    Superseded { successor_cluster: u64 },
    /// The directory's member has learnt that it was removed.
    Removed,
    /// The member left at its own request.
    Left,
}

impl DirectoryState {
    /// Whether the next step is a join request, once there is a cluster to grant it.
    pub(super) fn needs_member_id(self) -> bool {
        matches!(
            self,
            Self::New | Self::Corrupt | Self::RolledBack { .. } | Self::Superseded { .. }
        )
    }
}

/// Derives the state from the identity, the rollback and superseding-cluster records, and the previous run's
/// result.
pub(super) fn state_of(
    identity: Option<&Identity>,
    rollback: Option<&str>,
    successor_cluster: Option<u64>,
    is_corrupt: bool,
) -> DirectoryState {
    let Some(identity) = identity else { return DirectoryState::New };
    if let Some(successor_cluster) = successor_cluster
        && identity.standing != MembershipStatus::Left
    {
        return DirectoryState::Superseded { successor_cluster };
    }
    if let Some(line) = rollback {
        let last = line
            .split_once(' ')
            .and_then(|(term, index)| term.parse().ok().zip(index.parse().ok()));
        // A log of unknown length may be the longest.
        return DirectoryState::RolledBack { last: last.unwrap_or((u64::MAX, u64::MAX)) };
    }
    match identity.standing {
        MembershipStatus::Member if is_corrupt => DirectoryState::Corrupt,
        MembershipStatus::Member => DirectoryState::Valid,
        MembershipStatus::Removed => DirectoryState::Removed,
        MembershipStatus::Left => DirectoryState::Left,
    }
}
