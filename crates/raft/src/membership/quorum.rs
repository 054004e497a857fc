//! Whether a member can be removed safely: pure functions of the voters and their liveness.

use health::{VoterSet, quorum_size};

use super::admission::Liveness;

/// Why a removal would harm the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RemovalRisk {
    /// No voter would remain.
    LastVoter,
    /// The remaining live voters would not form a quorum.
    QuorumLoss {
        /// Live voters after the removal.
        alive: usize,
        /// Voters after the removal.
        voters: usize,
    },
}

/// `voters` lists all voters; `target` is one of them or a learner. Removing an unresponsive voter is always safe
/// while there is a quorum, because the required quorum does not grow.
pub(crate) fn check_removal(voters: &[(u64, Liveness)], target: u64) -> Result<(), RemovalRisk> {
    let Some((_, liveness)) = voters.iter().find(|(id, _)| *id == target) else { return Ok(()) };
    let left: Vec<_> = voters.iter().filter(|(id, _)| *id != target).collect();
    let alive = left.iter().filter(|(_, liveness)| *liveness == Liveness::Alive).count();
    if left.is_empty() {
        return Err(RemovalRisk::LastVoter);
    }
    if *liveness == Liveness::Silent {
        return Ok(());
    }
    let voters = left.len();
    if alive >= quorum_size(voters) {
        return Ok(());
    }
    Err(RemovalRisk::QuorumLoss { alive, voters })
}

/// Whether the live voters form a quorum.
pub(crate) fn is_majority_alive(voters: &[(u64, Liveness)]) -> bool {
    VoterSet::new(voters).is_quorum(|(_, liveness)| *liveness == Liveness::Alive)
}

/// Whether a member can be removed safely right now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemovalSafety {
    /// The removal is safe.
    Clear,
    /// The leader was elected too recently to tell.
    Undecided,
    /// The removal is unsafe.
    Unsafe,
}

/// The clearance for a requested removal. Voters of unknown liveness matter only if the live ones are too few.
pub(crate) fn assess_removal(voters: &[(u64, Liveness)], target: u64) -> RemovalSafety {
    match check_removal(voters, target) {
        Ok(()) => RemovalSafety::Clear,
        Err(RemovalRisk::QuorumLoss { .. }) if is_unclear(voters) => RemovalSafety::Undecided,
        Err(_) => RemovalSafety::Unsafe,
    }
}

/// Whether any voter's liveness is unknown.
pub(crate) fn is_unclear(voters: &[(u64, Liveness)]) -> bool {
    voters.iter().any(|(_, liveness)| *liveness == Liveness::Unknown)
}

/// The clearance for replacing a member that was unresponsive. It may have come back since.
pub(crate) fn assess_replacement(old: Liveness) -> RemovalSafety {
    match old {
        Liveness::Silent => RemovalSafety::Clear,
        Liveness::Unknown => RemovalSafety::Undecided,
        Liveness::Alive => RemovalSafety::Unsafe,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voters(lives: &str) -> Vec<(u64, Liveness)> {
        let liveness = |letter| match letter {
            'a' => Liveness::Alive,
            's' => Liveness::Silent,
            _ => Liveness::Unknown,
        };
        (1..).zip(lives.chars().map(liveness)).collect()
    }

    #[test]
    fn live_voter_is_removed_only_if_a_live_quorum_remains() {
        for (lives, allowed) in [
            ("aa", true),
            ("aaa", true),
            ("aas", false),
            ("aa?", false),
            ("aaas", true),
            ("aaass", false),
            ("aaaas", true),
        ] {
            assert_eq!(check_removal(&voters(lives), 1).is_ok(), allowed, "{lives}");
        }
    }

    #[test]
    fn voter_of_unknown_liveness_delays_a_removal_only_if_quorum_needs_it() {
        for (lives, removal_safety) in [
            ("aa?", RemovalSafety::Undecided),
            ("aaa?", RemovalSafety::Clear),
            ("aaas?", RemovalSafety::Undecided),
            ("aass", RemovalSafety::Unsafe),
            ("?", RemovalSafety::Unsafe),
            ("a", RemovalSafety::Unsafe),
        ] {
            assert_eq!(assess_removal(&voters(lives), 1), removal_safety, "{lives}");
        }
    }

    #[test]
    fn unreachable_voter_or_learner_is_always_removable_and_last_voter_never() {
        assert_eq!(check_removal(&voters("saa"), 1), Ok(()));
        assert_eq!(check_removal(&voters("sa"), 1), Ok(()));
        assert_eq!(check_removal(&voters("aas"), 9), Ok(()), "a learner");
        assert_eq!(check_removal(&voters("a"), 1), Err(RemovalRisk::LastVoter));
        let harm = Err(RemovalRisk::QuorumLoss { alive: 1, voters: 2 });
        assert_eq!(check_removal(&voters("aas"), 1), harm);
    }
}
