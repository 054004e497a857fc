//! Narrows a search among sorted keys without dereferencing the keys.
//!
//! Each key is a separate allocation, so a binary search over them misses the CPU cache at every step. The common
//! prefix and the next four bytes of each key (its "head") fit in a few cache lines.

use std::cmp::Ordering;
use std::ops::Range;

/// The common prefix and four-byte heads of a sorted run of keys.
#[derive(Default)]
pub(super) struct Heads {
    /// The prefix shared by all keys.
    prefix: Box<[u8]>,
    heads: Vec<u32>,
}

impl Heads {
    pub fn of<'a>(keys: impl DoubleEndedIterator<Item = &'a [u8]> + Clone) -> Self {
        let first = keys.clone().next().unwrap_or_default();
        let last = keys.clone().next_back().unwrap_or_default();
        let common = first.iter().zip(last).take_while(|(left, right)| left == right).count();
        Self {
            prefix: first[..common].into(),
            heads: keys.map(|key| head(&key[common..])).collect(),
        }
    }

    /// Returns the positions that may hold `key`. Keys before the range are smaller, keys after it are greater.
    pub fn candidates(&self, key: &[u8]) -> Range<usize> {
        let (begin, rest) = key.split_at(key.len().min(self.prefix.len()));
        let (head, all) = (head(rest), self.heads.len());
        match begin.cmp(&self.prefix) {
            Ordering::Less => 0..0,
            Ordering::Greater => all..all,
            // New keys often ascend.
            Ordering::Equal if self.heads.last() < Some(&head) => all..all,
            Ordering::Equal => {
                let from = self.heads.partition_point(|other| *other < head);
                from..from + self.heads[from..].iter().take_while(|other| **other == head).count()
            }
        }
    }

    /// Inserts the head of `key`. Returns false if there are no heads yet or `key` lacks the common prefix; the caller
    /// must then rebuild all heads.
    #[must_use]
    pub fn insert(&mut self, position: usize, key: &[u8]) -> bool {
        if self.heads.is_empty() {
            return false;
        }
        let Some(rest) = key.strip_prefix(&*self.prefix) else { return false };
        self.heads.insert(position, head(rest));
        true
    }
}

/// The first four bytes, zero-padded. Heads sort like their keys, except that different keys can tie.
fn head(rest: &[u8]) -> u32 {
    u32::from_be_bytes(std::array::from_fn(|at| rest.get(at).copied().unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn key() -> impl Strategy<Value = Vec<u8>> {
        let rest = vec(prop::sample::select(&[0, 1, 255][..]), 0..7);
        (0..7_usize, rest).prop_map(|(common, rest)| [vec![1; common], rest].concat())
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn candidate_range_never_excludes_the_key(new in vec(key(), 0..30)) {
            let (mut keys, mut heads) = (Vec::<&[u8]>::new(), Heads::default());
            for key in new.iter().map(Vec::as_slice) {
                for wanted in new.iter().map(Vec::as_slice) {
                    let found = heads.candidates(wanted);
                    prop_assert!(keys[..found.start].iter().all(|key| *key < wanted));
                    prop_assert!(keys[found.end..].iter().all(|key| *key > wanted));
                }
                let Err(position) = keys.binary_search(&key) else { continue };
                keys.insert(position, key);
                if !heads.insert(position, key) {
                    heads = Heads::of(keys.iter().copied());
                }
            }
        }
    }

    #[test]
    fn keys_with_a_long_common_prefix_are_distinguished() {
        let keys =
            ["/registry/pods/a1", "/registry/pods/a2", "/registry/pods/b"].map(str::as_bytes);
        assert_eq!(Heads::of(keys.into_iter()).candidates(keys[1]), 1..2);
    }
}
