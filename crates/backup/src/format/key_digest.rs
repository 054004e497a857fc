//! Stands in for keys in a set or map, so that its memory does not depend on their length.

use std::hash::{BuildHasher, RandomState};

/// A keyed hash of 128 bits. Without the random key, nobody can choose two keys with the same digest.
pub(crate) type KeyDigest = [u64; 2];

/// Makes digests that can be compared with each other.
#[derive(Default)]
pub(crate) struct KeyDigester([RandomState; 2]);

impl KeyDigester {
    pub fn digest(&self, key: &[u8]) -> KeyDigest {
        self.0.each_ref().map(|hasher| hasher.hash_one(key))
    }
}
