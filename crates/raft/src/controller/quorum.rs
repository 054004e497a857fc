//! Whether a member can be removed safely: pure functions of the voters and their liveness.

use super::admission::Life;

/// Why a removal would harm the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    /// No voter would remain.
    LastVoter,
    /// The remaining live voters would not form a quorum.
    NoMajority {
        /// Live voters after the removal.
        alive: usize,
        /// Voters after the removal.
        voters: usize,
    },
}

/// `voters` lists all voters; `target` is one of them or a learner. Removing an unresponsive voter is always safe
/// while there is a quorum, because the required quorum does not grow.
pub(crate) fn check_removal(voters: &[(u64, Life)], target: u64) -> Result<(), Harm> {
    let Some((_, life)) = voters.iter().find(|(id, _)| *id == target) else { return Ok(()) };
    let left: Vec<_> = voters.iter().filter(|(id, _)| *id != target).collect();
    let alive = left.iter().filter(|(_, life)| *life == Life::Alive).count();
    match left.len() {
        0 => Err(Harm::LastVoter),
        _ if *life == Life::Silent => Ok(()),
        voters if alive > voters / 2 => Ok(()),
        voters => Err(Harm::NoMajority { alive, voters }),
    }
}

/// Whether the live voters form a quorum.
pub(crate) fn is_majority_alive(voters: &[(u64, Life)]) -> bool {
    let alive = voters.iter().filter(|(_, life)| *life == Life::Alive).count();
    alive > voters.len() / 2
}

/// Whether a member can be removed safely right now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Clearance {
    /// The removal is safe.
    Clear,
    /// The leader was elected too recently to tell.
    Unclear,
    /// The removal is unsafe.
    Harmful,
}

/// The clearance for a requested removal. Voters of unknown liveness matter only if the live ones are too few.
pub(crate) fn clear_removal(voters: &[(u64, Life)], target: u64) -> Clearance {
    match check_removal(voters, target) {
        Ok(()) => Clearance::Clear,
        Err(Harm::NoMajority { .. }) if is_unclear(voters) => Clearance::Unclear,
        Err(_) => Clearance::Harmful,
    }
}

/// Whether any voter's liveness is unknown.
pub(crate) fn is_unclear(voters: &[(u64, Life)]) -> bool {
    voters.iter().any(|(_, life)| *life == Life::Unknown)
}

/// The clearance for replacing a member that was unresponsive. It may have come back since.
pub(crate) fn clear_replacement(old: Life) -> Clearance {
    match old {
        Life::Silent => Clearance::Clear,
        Life::Unknown => Clearance::Unclear,
        Life::Alive => Clearance::Harmful,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voters(lives: &str) -> Vec<(u64, Life)> {
        let life = |letter| match letter {
            'a' => Life::Alive,
            's' => Life::Silent,
            _ => Life::Unknown,
        };
        (1..).zip(lives.chars().map(life)).collect()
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
        for (lives, clearance) in [
            ("aa?", Clearance::Unclear),
            ("aaa?", Clearance::Clear),
            ("aaas?", Clearance::Unclear),
            ("aass", Clearance::Harmful),
            ("?", Clearance::Harmful),
            ("a", Clearance::Harmful),
        ] {
            assert_eq!(clear_removal(&voters(lives), 1), clearance, "{lives}");
        }
    }

    #[test]
    fn unreachable_voter_or_learner_is_always_removable_and_last_voter_never() {
        assert_eq!(check_removal(&voters("saa"), 1), Ok(()));
        assert_eq!(check_removal(&voters("sa"), 1), Ok(()));
        assert_eq!(check_removal(&voters("aas"), 9), Ok(()), "a learner");
        assert_eq!(check_removal(&voters("a"), 1), Err(Harm::LastVoter));
        let harm = Err(Harm::NoMajority { alive: 1, voters: 2 });
        assert_eq!(check_removal(&voters("aas"), 1), harm);
    }
}
