//! Decides from one member's observations whether its cluster can commit.

use health::{Impairment, Quorum, VoterSet, VoterState};

/// The outcome of committing an empty entry through the observing member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CommitCheck {
    Passed,
    Failed,
    /// The member takes no writes, as a learner or with a full disk, but a linearizable read has succeeded.
    OnlyRead,
    /// Nothing is known: a scrape of the metrics must not write, and a lagging or shedding member does not try.
    Skipped,
}

/// What the observing member knows of one voter, which may be itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct VoterView {
    pub state: VoterState,
    /// True unless the voter is known to lack a leader.
    pub has_leader: bool,
}

/// `own` is the observing member, and `voters` includes it if it votes.
pub(super) fn quorum(commit: CommitCheck, own: VoterView, voters: &[VoterView]) -> Quorum {
    let voter_set = VoterSet::new(voters.iter().copied());
    let is_quorum = |counts: fn(&VoterView) -> bool| voter_set.is_quorum(counts);
    if commit == CommitCheck::Passed {
        return Quorum::Available;
    }
    // An impaired member's own failure says nothing about the others.
    if own.state != VoterState::Serving && is_quorum(VoterView::serves) {
        return Quorum::Available;
    }
    let is_quorum_reachable = is_quorum(VoterView::is_reachable);
    let has_stall = voters.iter().any(VoterView::is_stalled);
    if commit != CommitCheck::Failed && own.has_leader {
        let is_blocked = has_stall && is_quorum_reachable && !is_quorum(VoterView::can_append);
        return if is_blocked { Quorum::Stalled } else { Quorum::Available };
    }
    // Stalled disks also prevent an election. That is no quorum loss, whose remedy could be a recovery.
    if is_quorum_reachable && (own.has_leader || has_stall) {
        return Quorum::Stalled;
    }
    Quorum::Lost
}

impl VoterView {
    fn serves(&self) -> bool {
        self.state == VoterState::Serving && self.has_leader
    }

    fn is_reachable(&self) -> bool {
        self.state != VoterState::Absent
    }

    fn is_stalled(&self) -> bool {
        matches!(
            self.state,
            VoterState::Impaired(Impairment::LogStalled | Impairment::DatabaseStalled)
        )
    }

    fn can_append(&self) -> bool {
        self.is_reachable() && self.state != VoterState::Impaired(Impairment::LogStalled)
    }
}

#[cfg(test)]
mod tests {
    use super::CommitCheck::{Failed, OnlyRead, Passed, Skipped};
    use super::*;

    /// The first voter observes. `s` is sound, `w` has a stalled WAL disk, `f` is full, and `-` is unreachable. A capital
    /// letter knows a leader.
    fn seen(commit: CommitCheck, voters: &str) -> Quorum {
        let view = |letter: char| VoterView {
            state: match letter.to_ascii_lowercase() {
                's' => VoterState::Serving,
                'w' => VoterState::Impaired(Impairment::LogStalled),
                'f' => VoterState::Impaired(Impairment::DiskFull),
                _ => VoterState::Absent,
            },
            has_leader: letter.is_ascii_uppercase(),
        };
        let voters: Vec<_> = voters.chars().map(view).collect();
        quorum(commit, voters[0], &voters)
    }

    #[test]
    fn impaired_member_does_not_take_its_own_failure_for_an_outage() {
        for (commit, voters) in
            [(Failed, "WSS"), (Failed, "fSS"), (Skipped, "fSS"), (OnlyRead, "FFF"), (Passed, "SSW")]
        {
            assert_eq!(seen(commit, voters), Quorum::Available, "{voters}");
        }
    }

    #[test]
    fn stalled_disks_are_no_quorum_loss() {
        for voters in ["SWW", "WWS", "SW-", "sww", "W"] {
            for commit in [Failed, Skipped] {
                assert_eq!(seen(commit, voters), Quorum::Stalled, "{commit:?} {voters}");
            }
        }
        assert_eq!(seen(Failed, "SSS"), Quorum::Stalled);
        assert_eq!(seen(Skipped, "SSW"), Quorum::Available);
    }

    #[test]
    fn quorum_is_lost_without_enough_voters_or_a_leader() {
        for (commit, voters) in
            [(Failed, "S--"), (Failed, "w--"), (Failed, "sss"), (Skipped, "s--")]
        {
            assert_eq!(seen(commit, voters), Quorum::Lost, "{voters}");
        }
    }
}
