//! Finds the corrupt members by majority vote over their hashes.

use std::collections::BTreeMap;

use health::quorum_size;
use raft::MemberInfo;
use store::{HashKv, MemberId};

/// The result of a hash comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HashComparison {
    /// All comparable hashes match.
    Same,
    /// A majority of all voters has the same hash, and these members differ from it.
    Differ(Vec<MemberId>),
    /// These learners differ from the voters, which agree but are too few to tell who is right.
    Undecided(Vec<MemberId>),
    /// Voters differ from each other, and no hash has a majority of all voters.
    NoMajority,
}

impl HashComparison {
    /// Whether the hashes of further members could not change the result for those compared.
    pub fn is_settled(&self) -> bool {
        matches!(self, Self::Same | Self::Differ(_))
    }
}

/// The IDs of the voting members.
pub fn voters(members: &[MemberInfo]) -> Vec<MemberId> {
    members.iter().filter(|member| member.votes).map(|member| member.id).collect()
}

/// Compares hashes of the same revision and compaction; `voters` includes unreachable ones. Learners are
/// checked but do not count towards the majority, so a corrupt member's replacement cannot break the
/// majority while it joins.
pub fn compare_hashes(voters: &[MemberId], hashes: &BTreeMap<MemberId, HashKv>) -> HashComparison {
    let mut holders: BTreeMap<u32, usize> = BTreeMap::new();
    for (id, digest) in hashes {
        *holders.entry(digest.hash).or_default() += usize::from(voters.contains(id));
    }
    if holders.len() <= 1 {
        return HashComparison::Same;
    }
    holders.retain(|_, count| *count > 0);
    let others = |hash: u32| {
        hashes.iter().filter(|(_, digest)| digest.hash != hash).map(|(id, _)| *id).collect()
    };
    match holders.iter().max_by_key(|(_, count)| **count) {
        Some((&hash, &count)) if count >= quorum_size(voters.len()) => {
            HashComparison::Differ(others(hash))
        }
        Some((&hash, _)) if holders.len() == 1 => HashComparison::Undecided(others(hash)),
        _ => HashComparison::NoMajority,
    }
}

/// Whether two hashes cover the same range of revisions.
pub fn are_comparable(one: &HashKv, other: &HashKv) -> bool {
    (one.compact_revision, one.hash_revision) == (other.compact_revision, other.hash_revision)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hashes(of: &[u32]) -> BTreeMap<MemberId, HashKv> {
        let digest = |hash: &u32| HashKv { hash: *hash, compact_revision: 5, hash_revision: 9 };
        (1..).map(MemberId).zip(of.iter().map(digest)).collect()
    }

    fn differ(ids: &[u64]) -> HashComparison {
        HashComparison::Differ(ids.iter().copied().map(MemberId).collect())
    }

    #[test]
    fn hash_of_the_majority_of_all_voters_wins() {
        for (voters, of, agreement) in [
            (3, &[7, 7, 7][..], HashComparison::Same),
            (3, &[7, 7], HashComparison::Same),
            (3, &[7], HashComparison::Same),
            (3, &[7, 7, 8], differ(&[3])),
            (3, &[8, 7, 7], differ(&[1])),
            (5, &[7, 8, 7, 9, 7], differ(&[2, 4])),
            // Two of three answer and differ: the third would have to say.
            (3, &[7, 8], HashComparison::NoMajority),
            (3, &[7, 8, 9], HashComparison::NoMajority),
            (2, &[7, 8], HashComparison::NoMajority),
            (4, &[7, 7, 8, 8], HashComparison::NoMajority),
            (5, &[7, 7, 8], HashComparison::NoMajority),
        ] {
            let ids: Vec<MemberId> = (1..=voters).map(MemberId).collect();
            assert_eq!(compare_hashes(&ids, &hashes(of)), agreement, "{of:?} of {voters}");
        }
    }

    #[test]
    fn learner_is_checked_but_does_not_count_toward_the_majority() {
        let voters = [1, 2, 3].map(MemberId);
        assert_eq!(compare_hashes(&voters, &hashes(&[7, 7, 7, 8])), differ(&[4]));
        assert_eq!(compare_hashes(&voters, &hashes(&[7, 8, 9, 8])), HashComparison::NoMajority);
    }

    #[test]
    fn learner_that_differs_from_too_few_voters_accuses_none_of_them() {
        let voters = [1, 8, 9].map(MemberId);
        let result = compare_hashes(&voters, &hashes(&[7, 8, 7]));
        assert_eq!(result, HashComparison::Undecided(vec![MemberId(2)]));
        assert!(!result.is_settled());
    }

    #[test]
    fn hashes_of_different_revisions_or_compactions_are_not_comparable() {
        let one = HashKv { hash: 1, compact_revision: 5, hash_revision: 9 };
        assert!(are_comparable(&one, &HashKv { hash: 2, ..one }));
        assert!(!are_comparable(&one, &HashKv { compact_revision: 6, ..one }));
        assert!(!are_comparable(&one, &HashKv { hash_revision: 8, ..one }));
    }
}
