//! Running totals of the keys under a set of prefixes, which may be nested.

use std::collections::BTreeMap;
use std::ops::{Add, Bound, Sub};

/// The live keys under a prefix, or an amount added to them. History is not counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrefixUsage {
    /// v3 keys, v2 files and v2 directories.
    pub keys: u64,
    /// Keys, values and metadata, as in [`crate::KeyUsage::live_bytes`].
    pub bytes: u64,
}

impl PrefixUsage {
    /// The usage of one key of this size; `None` stands for an absent key.
    pub(crate) fn of_key(bytes: Option<u64>) -> Self {
        bytes.map_or_else(Self::default, |bytes| Self { keys: 1, bytes })
    }
}

impl Add for PrefixUsage {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { keys: self.keys + other.keys, bytes: self.bytes + other.bytes }
    }
}

/// Each field saturates at 0.
impl Sub for PrefixUsage {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self {
            keys: self.keys.saturating_sub(other.keys),
            bytes: self.bytes.saturating_sub(other.bytes),
        }
    }
}

/// The usage of at most [`api::limits::LIMITS_MAX`] prefixes.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct PrefixCounters(BTreeMap<Box<[u8]>, PrefixUsage>);

impl PrefixCounters {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, prefix: &[u8]) -> Option<PrefixUsage> {
        self.0.get(prefix).copied()
    }

    pub fn insert(&mut self, prefix: &[u8], usage: PrefixUsage) {
        self.0.insert(prefix.into(), usage);
    }

    pub fn remove(&mut self, prefix: &[u8]) {
        self.0.remove(prefix);
    }

    /// Counts a change of `key` in each of its prefixes. A size of `None` stands for an absent key.
    pub fn record(&mut self, key: &[u8], old_bytes: Option<u64>, new_bytes: Option<u64>) {
        if self.is_empty() || old_bytes == new_bytes {
            return;
        }
        let mut next = self.longest_prefix(key);
        while let Some(prefix) = next {
            let usage = self.0.get_mut(prefix).expect("the prefix was found in this map");
            *usage = *usage + PrefixUsage::of_key(new_bytes) - PrefixUsage::of_key(old_bytes);
            next = self.enclosing_prefix(prefix);
        }
    }

    /// The counted prefixes that `key` starts with, longest first.
    pub fn prefixes_of<'k>(&self, key: &'k [u8]) -> impl Iterator<Item = &'k [u8]> {
        std::iter::successors(self.longest_prefix(key), move |&prefix| {
            self.enclosing_prefix(prefix)
        })
    }

    fn enclosing_prefix<'k>(&self, prefix: &'k [u8]) -> Option<&'k [u8]> {
        let (_, shorter) = prefix.split_last()?;
        self.longest_prefix(shorter)
    }

    /// Every counted prefix of `key` is also a prefix of the key's predecessor in the map, so the search continues with
    /// the bytes that both share. Those are fewer each round, and at most [`api::limits::TARGET_BYTES_MAX`].
    fn longest_prefix<'k>(&self, mut key: &'k [u8]) -> Option<&'k [u8]> {
        loop {
            let (before, _) =
                self.0.range::<[u8], _>((Bound::Unbounded, Bound::Included(key))).next_back()?;
            let shared = before.iter().zip(key).take_while(|(left, right)| left == right).count();
            key = &key[..shared];
            if shared == before.len() {
                return Some(key);
            }
        }
    }
}
