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
    /// There are differences and no majority of all voters.
    NoMajority,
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
    let Some((&right, _)) = holders.iter().find(|(_, count)| **count >= quorum_size(voters.len()))
    else {
        return HashComparison::NoMajority;
    };
    let differs = hashes.iter().filter(|(_, digest)| digest.hash != right).map(|(id, _)| *id);
    HashComparison::Differ(differs.collect())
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
    fn hashes_of_different_revisions_or_compactions_are_not_comparable() {
        let one = HashKv { hash: 1, compact_revision: 5, hash_revision: 9 };
        assert!(are_comparable(&one, &HashKv { hash: 2, ..one }));
        assert!(!are_comparable(&one, &HashKv { compact_revision: 6, ..one }));
        assert!(!are_comparable(&one, &HashKv { hash_revision: 8, ..one }));
    }
}
