//! A summary of a member's log, one record per term, by which two members detect a fork.
//!
//! Raft relies on disks that keep what they have synced. A disk that was rolled back can vote twice in one
//! term, or for a candidate that lacks committed entries. Two logs then hold different entries at one index,
//! possibly under the same term, which raft's own consistency check cannot see. So each record also says where
//! its term starts and which command came first in it: command IDs are unique, so two leaders of one term differ
//! there.
//!
//! Everything here is pure. Every recorded fact stays true while raft's assumptions hold, so summaries taken at
//! different times can be compared.

#[cfg(test)]
mod tests;

use bytes::{Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use storage::LogPosition;
use store::CommandId;

use crate::model::codec::{DecodeError, Wire};

/// Terms remembered. A fork is detected as long as fewer terms than this have passed on both sides.
pub(super) const TERMS_MAX: usize = 64;

/// What is known about the start of a term, in order of increasing knowledge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum TermStart {
    /// The term may have earlier entries, which this member received in a snapshot.
    Unknown,
    /// The term starts at `first_index`, and has no command up to `last_index`.
    Known,
    /// The term starts at `first_index`, and this is its first command.
    Command { index: u64, member: u64, sequence: u64 },
}

/// The entries `first_index..=last_index` all belong to `term`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct TermSpan {
    term: u64,
    first_index: u64,
    last_index: u64,
    start: TermStart,
}

impl TermSpan {
    fn extend_to(&mut self, index: u64) {
        if self.last_index < index && self.start == TermStart::Known {
            // The first command may be among the skipped entries.
            self.start = TermStart::Unknown;
        }
        self.last_index = self.last_index.max(index);
    }

    /// Adds what another member knows about the same term.
    fn merge(&mut self, mut other: Self) {
        other.extend_to(self.last_index);
        self.extend_to(other.last_index);
        self.first_index = self.first_index.min(other.first_index);
        self.start = self.start.max(other.start);
    }
}

/// The terms of one log, oldest first. Snapshots leave gaps between them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogHistory {
    spans: Vec<TermSpan>,
    /// Entries up to this index are committed.
    committed_index: Option<u64>,
}

impl LogHistory {
    /// Records an appended entry, with its command if it has one.
    pub(crate) fn append(&mut self, entry: LogPosition, command: Option<CommandId>) {
        let next_index = self.last().map_or(0, |last| last.index + 1);
        if entry.index != next_index {
            self.skip_to(entry);
        } else if self.last().is_none_or(|last| last.term != entry.term) {
            self.push(entry, TermStart::Known);
        }
        let span = self.spans.last_mut().expect("the entry's term was recorded above");
        span.last_index = entry.index;
        if let (TermStart::Known, Some(CommandId { member, sequence })) = (span.start, command) {
            span.start = TermStart::Command { index: entry.index, member: member.0, sequence };
        }
    }

    /// Records that the newest term continues up to `index`, with entries that were not examined.
    pub(super) fn extend_to(&mut self, index: u64) {
        if let Some(span) = self.spans.last_mut() {
            span.extend_to(index);
        }
    }

    /// Records that the newest term's first command could not be identified.
    pub(super) fn forget_term_start(&mut self) {
        if let Some(span) = self.spans.last_mut() {
            span.start = TermStart::Unknown;
        }
    }

    /// Forgets the entries after `index`; all of them for `None`.
    pub(crate) fn truncate_after(&mut self, index: Option<u64>) {
        self.committed_index = self.committed_index.min(index);
        self.spans.retain(|span| Some(span.first_index) <= index);
        let Some((span, index)) = self.spans.last_mut().zip(index) else { return };
        span.last_index = span.last_index.min(index);
        if matches!(span.start, TermStart::Command { index: first, .. } if first > index) {
            span.start = TermStart::Known;
        }
    }

    /// Records that `entry` is committed. Ignored unless the log holds that very entry: after a snapshot, the log
    /// may still end with entries that were never committed.
    pub(crate) fn commit(&mut self, entry: LogPosition) {
        if self.term_at(entry.index) == Some(entry.term) {
            self.committed_index = self.committed_index.max(Some(entry.index));
        }
    }

    /// Records that a snapshot covers the log up to `entry`. The snapshot may be ahead of the log.
    pub(crate) fn purge(&mut self, entry: LogPosition) {
        self.commit(entry);
        if self.committed_index < Some(entry.index) {
            self.skip_to(entry);
            self.commit(entry);
        }
    }

    /// Continues at `entry` after a gap. Uncommitted entries before the gap may have been overwritten.
    fn skip_to(&mut self, entry: LogPosition) {
        self.truncate_after(self.committed_index.min(entry.index.checked_sub(1)));
        self.spans.retain(|span| span.term <= entry.term);
        match self.last() {
            Some(last) if last.term == entry.term => self.extend_to(entry.index),
            _ => self.push(entry, TermStart::Unknown),
        }
    }

    fn push(&mut self, LogPosition { term, index }: LogPosition, start: TermStart) {
        self.spans.push(TermSpan { term, first_index: index, last_index: index, start });
        self.drop_oldest();
    }

    fn drop_oldest(&mut self) {
        self.keep_newest(TERMS_MAX);
    }

    /// Forgets all but this many terms.
    pub(crate) fn keep_newest(&mut self, terms: usize) {
        self.spans.drain(..self.spans.len().saturating_sub(terms));
    }

    /// The last entry of the log.
    pub(crate) fn last(&self) -> Option<LogPosition> {
        self.spans.last().map(|span| LogPosition { term: span.term, index: span.last_index })
    }

    /// The last entry that is known to be committed.
    pub(crate) fn committed(&self) -> Option<LogPosition> {
        let index = self.committed_index?;
        Some(LogPosition { term: self.term_at(index)?, index })
    }

    /// The term of the entry at `index`, if that entry is known and committed.
    pub(crate) fn committed_term_at(&self, index: u64) -> Option<u64> {
        if Some(index) <= self.committed_index { self.term_at(index) } else { None }
    }

    fn term_at(&self, index: u64) -> Option<u64> {
        let covers = |span: &&TermSpan| (span.first_index..=span.last_index).contains(&index);
        self.spans.iter().rev().find(covers).map(|span| span.term)
    }

    fn up_to(&self, index: Option<u64>) -> Self {
        let mut prefix = self.clone();
        prefix.truncate_after(index);
        prefix
    }

    /// The committed history without the progress inside its newest term. The result changes about once per
    /// election, so it is cheap to keep on disk.
    pub(crate) fn checkpoint(&self) -> Self {
        let committed = self.up_to(self.committed_index);
        committed.up_to(committed.spans.last().map(|span| match span.start {
            TermStart::Command { index, .. } => index,
            TermStart::Known | TermStart::Unknown => span.first_index,
        }))
    }

    /// The lowest index at which the two logs are known to hold different entries that raft will not repair;
    /// `None` when they can belong to one history. Symmetric.
    pub(crate) fn fork_index(&self, other: &Self) -> Option<u64> {
        let two_leaders = pairs(self, other).filter_map(|(a, b)| different_leaders(a, b)).min();
        let (own, other) = (self.up_to(self.committed_index), other.up_to(other.committed_index));
        let overwritten = pairs(&own, &other).filter_map(|(a, b)| terms_out_of_order(a, b)).min();
        two_leaders.into_iter().chain(overwritten).min()
    }

    /// Whether this log is known to hold, as committed, the last entry that `other` has committed.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        other.committed().is_none_or(|last| self.committed_term_at(last.index) == Some(last.term))
    }

    /// Fills the gaps that snapshots have left from the history of the leader, which must not contradict this one.
    /// Otherwise a cluster would forget its past as its members are replaced. An echo supplies the newest terms, and the
    /// next handshake the others.
    pub(crate) fn fill_from(&mut self, leader: &Self) {
        let Some(committed) = self.committed() else { return };
        if !leader.includes(self) {
            return;
        }
        let is_final = |span: &TermSpan| {
            span.term < committed.term || matches!(span.start, TermStart::Command { .. })
        };
        for theirs in leader.up_to(Some(committed.index)).spans.into_iter().filter(is_final) {
            match self.spans.binary_search_by_key(&theirs.term, |span| span.term) {
                Ok(at) => self.spans[at].merge(theirs),
                Err(at) => self.spans.insert(at, theirs),
            }
        }
        self.drop_oldest();
    }
}

fn pairs<'a>(
    one: &'a LogHistory,
    other: &'a LogHistory,
) -> impl Iterator<Item = (&'a TermSpan, &'a TermSpan)> {
    one.spans.iter().flat_map(|a| other.spans.iter().map(move |b| (a, b)))
}

/// A term has one leader, so it starts at one index and with one command, whether committed or not.
fn different_leaders(a: &TermSpan, b: &TermSpan) -> Option<u64> {
    if a.term != b.term {
        return None;
    }
    let (earlier, later) = if a.first_index <= b.first_index { (a, b) } else { (b, a) };
    if earlier.first_index < later.first_index && later.start != TermStart::Unknown {
        return Some(earlier.first_index);
    }
    match (a.start, b.start) {
        (TermStart::Command { index: one, .. }, TermStart::Command { index: other, .. }) => {
            (a.start != b.start).then_some(one.min(other))
        }
        (TermStart::Command { index, .. }, TermStart::Known) => {
            (index <= b.last_index).then_some(index)
        }
        (TermStart::Known, TermStart::Command { index, .. }) => {
            (index <= a.last_index).then_some(index)
        }
        _ => None,
    }
}

/// In the committed log, every entry of an older term precedes every entry of a newer term.
fn terms_out_of_order(a: &TermSpan, b: &TermSpan) -> Option<u64> {
    let (older, newer) = if a.term < b.term { (a, b) } else { (b, a) };
    (older.term < newer.term && older.last_index >= newer.first_index).then_some(newer.first_index)
}

impl Wire for TermSpan {
    fn put(&self, buffer: &mut BytesMut) {
        [self.term, self.first_index, self.last_index].iter().for_each(|it| it.put(buffer));
        match self.start {
            TermStart::Unknown => 0u8.put(buffer),
            TermStart::Known => 1u8.put(buffer),
            TermStart::Command { index, member, sequence } => {
                2u8.put(buffer);
                [index, member, sequence].iter().for_each(|it| it.put(buffer));
            }
        }
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let (term, first_index, last_index) =
            (u64::parse(bytes)?, u64::parse(bytes)?, u64::parse(bytes)?);
        let start = match u8::parse(bytes)? {
            0 => TermStart::Unknown,
            1 => TermStart::Known,
            2 => TermStart::Command {
                index: u64::parse(bytes)?,
                member: u64::parse(bytes)?,
                sequence: u64::parse(bytes)?,
            },
            _ => return Err(DecodeError::Undefined("the start of a term")),
        };
        Ok(Self { term, first_index, last_index, start })
    }
}

impl Wire for LogHistory {
    fn put(&self, buffer: &mut BytesMut) {
        self.committed_index.put(buffer);
        self.spans.put(buffer);
    }
    fn parse(bytes: &mut Bytes) -> Result<Self, DecodeError> {
        let mut history =
            Self { committed_index: Option::parse(bytes)?, spans: Vec::parse(bytes)? };
        history.drop_oldest();
        Ok(history)
    }
}
