//! Decides the leader's next step for the cluster version.

use crate::member::model::version::Version;

/// The inputs of the decision.
#[derive(Clone, Copy, Debug)]
pub struct VersionInputs<'a> {
    /// The version the cluster has agreed on.
    pub cluster: Option<Version>,
    /// The target version of a downgrade in progress.
    pub target: Option<Version>,
    /// This member's version.
    pub own: Version,
    /// The versions of all members, including this one; `None` if any member has not responded.
    pub members: Option<&'a [Version]>,
}

/// The leader's next action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Nothing to do until the cluster version or the downgrade changes.
    Idle,
    /// Check again later: a member was unreachable or does not run the required version yet.
    Wait,
    /// Propose this cluster version.
    Agree(Version),
    /// All members run the downgrade's target version: end the downgrade.
    Complete,
}

/// Returns the next step. Pure, so a new leader resumes from the same inputs.
pub fn decide(known: VersionInputs<'_>) -> Step {
    let Some(cluster) = known.cluster else { return Step::Agree(known.own) };
    let lowest = known.members.and_then(|members| members.iter().min().copied());
    match (known.target, known.members) {
        (Some(target), _) if cluster != target => Step::Agree(target),
        (Some(target), Some(members)) if members.iter().all(|member| *member == target) => {
            Step::Complete
        }
        (Some(_), _) => Step::Wait,
        // The cluster version goes up when the last member does, and down only by a downgrade.
        (None, _) if cluster >= known.own => Step::Idle,
        (None, _) => match lowest {
            Some(lowest) if lowest > cluster => Step::Agree(lowest),
            _ => Step::Wait,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> Version {
        Version::parse(text).expect("a version")
    }

    fn step(cluster: &str, target: &str, own: &str, members: &[&str]) -> Step {
        let members: Vec<Version> = members.iter().map(|text| version(text)).collect();
        decide(VersionInputs {
            cluster: Version::parse(cluster),
            target: Version::parse(target),
            own: version(own),
            members: (!members.is_empty()).then_some(&members[..]),
        })
    }

    #[test]
    fn new_cluster_takes_the_version_of_its_leader() {
        assert_eq!(step("", "", "3.7.1", &[]), Step::Agree(version("3.7")));
        assert_eq!(step("3.7.0", "", "3.7.1", &[]), Step::Idle);
    }

    #[test]
    fn cluster_version_rises_after_the_last_member_is_upgraded() {
        assert_eq!(step("3.6.0", "", "3.7.0", &[]), Step::Wait, "one member has not responded");
        assert_eq!(step("3.6.0", "", "3.7.0", &["3.7.0", "3.6.5"]), Step::Wait);
        assert_eq!(step("3.6.0", "", "3.7.0", &["3.7.0", "3.7.2"]), Step::Agree(version("3.7")));
        assert_eq!(
            step("3.7.0", "", "3.6.0", &["3.6.0", "3.6.0"]),
            Step::Idle,
            "the version is never lowered without a downgrade"
        );
    }

    #[test]
    fn a_downgrade_lowers_the_version_first_and_ends_when_all_have_followed() {
        assert_eq!(step("3.7.0", "3.6.0", "3.7.0", &["3.7.0"; 3]), Step::Agree(version("3.6")));
        assert_eq!(step("3.6.0", "3.6.0", "3.7.0", &["3.7.0"; 3]), Step::Wait);
        assert_eq!(step("3.6.0", "3.6.0", "3.6.0", &["3.6.1", "3.7.0", "3.6.1"]), Step::Wait);
        assert_eq!(step("3.6.0", "3.6.0", "3.6.0", &[]), Step::Wait);
        assert_eq!(step("3.6.0", "3.6.0", "3.6.0", &["3.6.1"; 3]), Step::Complete);
    }

    #[test]
    fn cluster_version_rises_again_after_a_canceled_downgrade() {
        assert_eq!(step("3.6.0", "", "3.7.0", &["3.7.0"; 3]), Step::Agree(version("3.7")));
    }
}
