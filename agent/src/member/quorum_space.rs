//! Whether a quorum has the disk space for a write.
//!
//! A voter with a full disk still stores entries, in the reserve that it keeps for deletions and compactions. If a quorum
//! needs that voter, writes must stop before they use up the reserve: without it nothing commits, not even a deletion.

use health::VoterSet;
use store::MemberId;

use super::Member;
use super::health::is_alive;

/// What this member knows of a voter's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VoterDisk {
    /// Also a reachable voter of a release before 0.5, which does not report its disk.
    HasSpace,
    Full,
    /// The voter is unreachable, or its raft log is stalled.
    Unavailable,
}

/// Whether a write can commit without the reserve of a full disk, according to the voters' latest reports.
pub fn is_available(member: &Member) -> bool {
    suffices(&member.node.voter_set(), |id| disk_of(member, *id))
}

fn suffices<M>(voters: &VoterSet<M>, disk: impl Fn(&M) -> VoterDisk) -> bool {
    // Quorum loss without a full disk has errors of its own.
    if !voters.any(|voter| disk(voter) == VoterDisk::Full) {
        return true;
    }
    voters.is_quorum(|voter| disk(voter) == VoterDisk::HasSpace)
}

fn disk_of(member: &Member, id: MemberId) -> VoterDisk {
    let is_own = id == member.node.member_id();
    let condition =
        if is_own { Some(member.node.condition()) } else { member.node.peer_condition(id) };
    match condition {
        Some(condition) if condition.is_disk_full => VoterDisk::Full,
        Some(condition) if condition.is_log_stalled => VoterDisk::Unavailable,
        None if is_alive(member, id) == Some(false) => VoterDisk::Unavailable,
        _ => VoterDisk::HasSpace,
    }
}

#[cfg(test)]
mod tests {
    use super::VoterDisk::{Full, HasSpace, Unavailable};
    use super::*;

    #[test]
    fn write_is_rejected_if_every_quorum_needs_a_full_disk() {
        let admits = |disks: &[VoterDisk]| suffices(&VoterSet::new(disks), |disk| **disk);
        assert!(admits(&[HasSpace, HasSpace, Full]));
        assert!(admits(&[HasSpace, HasSpace, HasSpace, Full, Unavailable]));
        assert!(!admits(&[HasSpace, Full, Full]));
        assert!(!admits(&[HasSpace, Full, Unavailable]));
        assert!(!admits(&[HasSpace, Full]));
        assert!(admits(&[HasSpace, Unavailable, Unavailable]), "quorum loss is no lack of space");
    }
}
