//! Which voters form a quorum.

/// The most replicas and learners with which a cluster admits another replica. An echo has a mark for every member, and
/// must fit one packet.
pub const REPLICAS_MAX: usize = 8;

/// The voters of a cluster. `M` is a member's ID, or whatever else the caller knows about each voter.
///
/// During a membership change the set may be joint: a quorum then needs a majority of the old voters and a majority of
/// the new ones, as in etcd-io/raft's `quorum/joint.go`.
#[derive(Clone, Debug)]
pub struct VoterSet<M> {
    configurations: Vec<Vec<M>>,
}

impl<M> VoterSet<M> {
    /// A set that is not joint. `voters` lists each voter once; without any, there is no quorum.
    pub fn new(voters: impl IntoIterator<Item = M>) -> Self {
        Self::joint([voters])
    }

    /// A set of the configurations in a raft membership: one, or two during a change. Before the first membership there
    /// is no configuration, and so none that lacks a majority.
    pub fn joint(configurations: impl IntoIterator<Item = impl IntoIterator<Item = M>>) -> Self {
        Self { configurations: configurations.into_iter().map(Vec::from_iter).collect() }
    }

    /// Whether `applies` holds for a voter of any configuration.
    pub fn any(&self, applies: impl Fn(&M) -> bool) -> bool {
        self.configurations.iter().flatten().any(applies)
    }

    /// Whether the voters for which `counts` holds are a majority of every configuration.
    pub fn is_quorum(&self, counts: impl Fn(&M) -> bool) -> bool {
        self.configurations.iter().all(|voters| {
            voters.iter().filter(|voter| counts(voter)).count() >= quorum_size(voters.len())
        })
    }
}

/// The smallest majority of `voters`, for callers that know only a number, such as a cluster's desired size. A joint
/// set has no such number: use [`VoterSet::is_quorum`].
pub const fn quorum_size(voters: usize) -> usize {
    voters / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quorum_is_more_than_half_of_the_voters() {
        assert_eq!([0, 1, 2, 3, 4, 5].map(quorum_size), [1, 1, 2, 2, 3, 3]);
        for voters in 0..8 {
            for up in 0..=voters {
                let is_quorum = VoterSet::new(0..voters).is_quorum(|id| *id < up);
                assert_eq!(is_quorum, 2 * up > voters, "{up} of {voters}");
            }
        }
    }

    #[test]
    fn joint_quorum_needs_a_majority_of_each_configuration() {
        let voters = VoterSet::joint([[1, 2, 3], [3, 4, 5]]);
        let is_quorum = |up: &[u64]| voters.is_quorum(|id| up.contains(id));
        assert!(is_quorum(&[1, 3, 4]));
        assert!(is_quorum(&[1, 2, 4, 5]));
        assert!(!is_quorum(&[1, 2, 3]), "a majority of the union is not enough");
    }
}
