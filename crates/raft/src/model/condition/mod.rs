//! Whether a member is able to serve, as it reports to its peers in every echo response.
//!
//! [`judge`] derives the condition from each [`sample`], with the [`thresholds`], and returns a [`verdict`].

mod history;
pub(crate) mod judge;
mod preference;
pub(crate) mod sample;
pub(crate) mod thresholds;
#[cfg(test)]
mod traces;
pub(crate) mod verdict;

use bytes::{Bytes, BytesMut};

use crate::model::codec::{DecodeError, Wire};

/// A member's own view of its ability to serve.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    /// Writes to the raft log are pending, and none has completed for several seconds.
    pub is_log_stalled: bool,
    /// The same for the database.
    pub is_database_stalled: bool,
    /// The raft log or the database cannot grow.
    pub is_disk_full: bool,
    /// The member has not applied an entry that a peer had applied several seconds ago, or writes through it take
    /// seconds while the leader commits promptly.
    pub is_lagging: bool,
    /// The member has had no leader, or none whose responses arrive in time, for longer than an election takes.
    pub is_leaderless: bool,
    /// The member is a voter that accepts clients, and nothing known keeps a write through it from committing.
    pub serves: bool,
    /// The voters that the member reaches, and whose raft log is not stalled, are a quorum.
    pub has_write_quorum: bool,
    /// The member leads, serves, and has applied every entry that was in its raft log a second ago.
    pub commits_promptly: bool,
}

impl Condition {
    /// Whether the member itself is at fault, so that the cluster cannot count on it.
    pub fn is_impaired(self) -> bool {
        self.is_log_stalled || self.is_database_stalled || self.is_disk_full || self.is_lagging
    }
}

/// One byte, with the first field in the lowest bit.
impl Wire for Condition {
    fn put(&self, buffer: &mut BytesMut) {
        let fields = [
            self.is_log_stalled,
            self.is_database_stalled,
            self.is_disk_full,
            self.is_lagging,
            self.is_leaderless,
            self.serves,
            self.has_write_quorum,
            self.commits_promptly,
        ];
        let bits: u8 = (0..).zip(fields).map(|(bit, is_set)| u8::from(is_set) << bit).sum();
        bits.put(buffer);
    }

    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let bits = u8::parse(bytes)?;
        let is_set = |bit: u8| bits & (1 << bit) != 0;
        Ok(Self {
            is_log_stalled: is_set(0),
            is_database_stalled: is_set(1),
            is_disk_full: is_set(2),
            is_lagging: is_set(3),
            is_leaderless: is_set(4),
            serves: is_set(5),
            has_write_quorum: is_set(6),
            commits_promptly: is_set(7),
        })
    }
}

/// How quickly a member's raft log syncs. It follows the condition in an echo response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogSpeed {
    #[default]
    Fast = 0,
    /// Fast now, but a member with a slow log should not transfer leadership to this one.
    RecentlySlow = 1,
    /// Commits may be waiting for this log.
    Slow = 2,
}

/// One byte. A value that a later release adds counts as slow.
impl Wire for LogSpeed {
    fn put(&self, buffer: &mut BytesMut) {
        (*self as u8).put(buffer);
    }

    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        Ok(match u8::parse(bytes)? {
            0 => Self::Fast,
            1 => Self::RecentlySlow,
            _ => Self::Slow,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bit_keeps_its_meaning() {
        for bits in 0..=u8::MAX {
            let condition = Condition::parse(&mut Bytes::from(vec![bits])).expect("one byte");
            assert_eq!(condition.to_bytes()[..], [bits]);
            assert_eq!(condition.is_impaired(), bits & 0x0f != 0);
        }
    }
}
