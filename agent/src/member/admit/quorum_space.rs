//! Whether a quorum has the disk space for a write.
//!
//! A voter with a full disk still stores entries, in the reserve that it keeps for deletions and compactions. If a quorum
//! needs that voter, writes must stop before they use up the reserve: without it nothing commits, not even a deletion.
//! The voters' reports lag behind the writes, so near the end of the space a write waits for newer reports.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::Error;
use health::VoterSet;
use store::MemberId;
use tokio::time::Instant;

use crate::member::admit::space::Space;
use crate::member::model::core::Core;

/// How often a waiting write looks for newer reports.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// The bytes of the writes that this member has admitted, and that have not completed.
#[derive(Debug, Default)]
pub struct AdmittedBytes(AtomicU64);

/// Counts one write in [`AdmittedBytes`] until dropped.
pub struct Reservation<'a> {
    admitted: &'a AdmittedBytes,
    bytes: u64,
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.admitted.0.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// What happens to a write now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Admission {
    Admit,
    /// A quorum has reported disk space, but earlier writes may have used it up since.
    AwaitReports,
    Reject,
}

/// What this member knows of a voter's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VoterDisk {
    /// Also a reachable voter whose first report has not arrived.
    HasSpace,
    Full,
    /// The voter is unreachable, or its raft log is stalled.
    Unavailable,
}

/// Whether a write can commit without the reserve of a full disk, according to the voters' latest reports.
pub fn is_available(core: &Core) -> bool {
    suffices(&core.node.voter_set(), |id| disk_of(core, *id))
}

/// Counts a write of `bytes` against the voters' headroom. Waits while earlier writes may have filled a disk that the
/// quorum needs.
///
/// # Errors
/// `NoSpace` if no quorum has disk space. `NotProposed` if the voters' reports do not catch up with the earlier writes
/// within the request timeout, for which etcd would also hold the write.
pub async fn reserve(space: &Space, bytes: u64) -> Result<Reservation<'_>, Error> {
    let mut waiting_since = None;
    loop {
        let earlier_bytes = space.admitted_bytes.0.fetch_add(bytes, Ordering::Relaxed);
        let reservation = Reservation { admitted: &space.admitted_bytes, bytes };
        // Every voter may be admitting as much, unknown to this member. The write's own bytes do not count, or a write
        // that exceeds the headroom would be neither admitted nor rejected.
        let further_bytes = earlier_bytes * space.core.node.voters().max(1) as u64;
        let has_headroom = |id: &MemberId| space.core.node.has_headroom(*id, further_bytes);
        match admission(&space.core.node.voter_set(), |id| disk_of(&space.core, *id), has_headroom)
        {
            Admission::Admit => return Ok(reservation),
            Admission::Reject => return Err(Error::NoSpace),
            Admission::AwaitReports => drop(reservation),
        }
        if waiting_since.get_or_insert_with(Instant::now).elapsed()
            >= space.core.node.request_timeout()
        {
            return Err(Error::NotProposed);
        }
        Box::pin(tokio::time::sleep(CHECK_INTERVAL)).await;
    }
}

fn admission<M>(
    voters: &VoterSet<M>,
    disk: impl Fn(&M) -> VoterDisk,
    has_headroom: impl Fn(&M) -> bool,
) -> Admission {
    let at_worst = |voter: &M| match disk(voter) {
        VoterDisk::HasSpace if !has_headroom(voter) => VoterDisk::Full,
        reported => reported,
    };
    if suffices(voters, at_worst) {
        return Admission::Admit;
    }
    if suffices(voters, disk) { Admission::AwaitReports } else { Admission::Reject }
}

fn suffices<M>(voters: &VoterSet<M>, disk: impl Fn(&M) -> VoterDisk) -> bool {
    // Quorum loss without a full disk has errors of its own.
    if !voters.any(|voter| disk(voter) == VoterDisk::Full) {
        return true;
    }
    voters.is_quorum(|voter| disk(voter) == VoterDisk::HasSpace)
}

fn disk_of(core: &Core, id: MemberId) -> VoterDisk {
    let is_own = id == core.node.member_id();
    let condition = if is_own { Some(core.node.condition()) } else { core.node.peer_condition(id) };
    match condition {
        Some(condition) if condition.is_disk_full => VoterDisk::Full,
        Some(condition) if condition.is_log_stalled => VoterDisk::Unavailable,
        None if core.is_alive(id) == Some(false) => VoterDisk::Unavailable,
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

    #[test]
    fn write_waits_only_if_the_quorum_needs_a_disk_without_headroom() {
        let judge = |disks: &[(VoterDisk, bool)]| {
            admission(&VoterSet::new(disks), |voter| voter.0, |voter| voter.1)
        };
        let (large, tight, full) = ((HasSpace, true), (HasSpace, false), (Full, false));
        assert_eq!(judge(&[large, large, large]), Admission::Admit);
        assert_eq!(judge(&[large, large, tight]), Admission::Admit);
        assert_eq!(judge(&[large, tight, tight]), Admission::AwaitReports);
        assert_eq!(judge(&[large, tight, full]), Admission::AwaitReports);
        assert_eq!(judge(&[large, tight, (Unavailable, true)]), Admission::AwaitReports);
        assert_eq!(judge(&[tight]), Admission::AwaitReports);
        assert_eq!(judge(&[large, full, full]), Admission::Reject);
    }
}
