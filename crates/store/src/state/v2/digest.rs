//! A running hash of all nodes, for comparing members.

use std::collections::VecDeque;

use crc32c::{crc32c, crc32c_append};

use crate::model::v2::{Index, Node, Path};

/// Earlier hashes that are kept, so that a member can answer for an index that it has passed.
const EARLIER_MAX: usize = 4096;

/// The wrapping sum of the nodes' CRC32C, which does not depend on the order of writes or of loading.
#[derive(Debug, Default)]
pub(super) struct Digest {
    pub current: u32,
    /// In index order. Not stored, so it starts empty after a restart.
    earlier: VecDeque<(Index, u32)>,
}

impl Digest {
    pub fn add(&mut self, path: &Path, node: &Node) {
        self.current = self.current.wrapping_add(hash(path, node));
    }

    pub fn remove(&mut self, path: &Path, node: &Node) {
        self.current = self.current.wrapping_sub(hash(path, node));
    }

    /// Records the current hash as that of `index`.
    pub fn remember(&mut self, index: Index) {
        if self.earlier.back().is_some_and(|(last, _)| *last == index) {
            return;
        }
        if self.earlier.len() == EARLIER_MAX {
            self.earlier.pop_front();
        }
        self.earlier.push_back((index, self.current));
    }

    pub fn earlier(&self, index: Index) -> Option<u32> {
        let at = self.earlier.binary_search_by_key(&index, |(index, _)| *index).ok()?;
        Some(self.earlier[at].1)
    }
}

/// Earlier hashes are not replicated state.
impl PartialEq for Digest {
    fn eq(&self, other: &Self) -> bool {
        self.current == other.current
    }
}

/// Members exchange sums of this value, so a change needs a new peer request (docs/design/formats/peer.md).
fn hash(path: &Path, node: &Node) -> u32 {
    let expires = node.expires.map_or(0, |end| end.0.cast_unsigned());
    let length = node.value().map_or(u64::MAX, |value| value.len() as u64);
    let numbers = [node.created.0, node.modified.0, expires, length].map(u64::to_le_bytes);
    let crc = crc32c_append(crc32c(numbers.as_flattened()), path.as_str().as_bytes());
    node.value().map_or(crc, |value| crc32c_append(crc, value.as_bytes()))
}
