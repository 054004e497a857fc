//! What v2 responses have said about the keys at each index. No two statements may contradict each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::{Range, RangeInclusive};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    Absent,
    Present {
        value: String,
        modified: u64,
    },
    /// The key exists, and a comparison with this modified index has failed.
    NotModifiedAt(u64),
}

/// A key has had a state throughout some indexes.
#[derive(Clone)]
struct Fact {
    key: String,
    indexes: RangeInclusive<u64>,
    state: State,
    /// The request and the server that responded.
    source: String,
}

#[derive(Default)]
pub struct History {
    facts: Vec<Fact>,
    /// The key that each index has changed.
    changes: BTreeMap<u64, String>,
    /// The indexes that watches have passed without an event, each with the watch.
    skipped: Vec<(Range<u64>, String)>,
    /// The values of the writes that have certainly failed.
    rejected: BTreeSet<String>,
    /// The highest index in any response.
    pub index_max: u64,
}

impl History {
    /// What the responses have said about the indexes up to `last`.
    pub fn up_to(&self, last: u64) -> Self {
        Self {
            facts: self.facts.iter().filter(|it| *it.indexes.end() <= last).cloned().collect(),
            changes: self.changes.range(..=last).map(|(at, key)| (*at, key.clone())).collect(),
            skipped: self.skipped.iter().filter(|(it, _)| it.end <= last).cloned().collect(),
            rejected: BTreeSet::new(),
            index_max: self.index_max.min(last),
        }
    }

    /// Records the state of `key` at `index`. A value has been there since its modified index.
    pub fn state(
        &mut self,
        key: &str,
        index: u64,
        state: State,
        source: &str,
    ) -> Result<(), String> {
        let mut since = index;
        if let State::Present { value, modified } = &state {
            if *modified > index {
                return Err(format!("{source} has {state:?} at the earlier index {index}"));
            }
            if self.rejected.contains(value) {
                return Err(format!("{source} has {state:?}, although that write failed"));
            }
            self.change(key, *modified, source)?;
            since = *modified;
        }
        let fact =
            Fact { key: key.to_owned(), indexes: since..=index, state, source: source.to_owned() };
        if let Some(other) = self.facts.iter().find(|other| fact.contradicts(other)) {
            return Err(format!("{fact}, but {other}"));
        }
        self.facts.push(fact);
        Ok(())
    }

    /// Records that `index` has changed `key`.
    pub fn change(&mut self, key: &str, index: u64, source: &str) -> Result<(), String> {
        if let Some((_, watch)) = self.skipped.iter().find(|(indexes, _)| indexes.contains(&index))
        {
            return Err(format!("{watch} missed the change of {key} at index {index}"));
        }
        match self.changes.insert(index, key.to_owned()).filter(|other| other != key) {
            Some(other) => Err(format!("index {index} changed {other}, but {key} for {source}")),
            None => Ok(()),
        }
    }

    /// Records that a watch of all keys has found no event at `indexes`.
    pub fn skip(&mut self, indexes: Range<u64>, source: &str) -> Result<(), String> {
        if let Some((index, key)) = self.changes.range(indexes.clone()).next() {
            return Err(format!("{source} missed the change of {key} at index {index}"));
        }
        self.skipped.push((indexes, source.to_owned()));
        Ok(())
    }

    /// Records that the write of `value` has failed.
    pub fn reject(&mut self, value: &str, source: &str) -> Result<(), String> {
        self.rejected.insert(value.to_owned());
        match self.facts.iter().find(|fact| fact.value() == Some(value)) {
            Some(fact) => Err(format!("{source} failed, but was applied: {fact}")),
            None => Ok(()),
        }
    }
}

impl Fact {
    fn contradicts(&self, other: &Self) -> bool {
        let is_simultaneous = self.indexes.start() <= other.indexes.end()
            && other.indexes.start() <= self.indexes.end();
        // Every write has its own value, so one value at two modified indexes was applied twice.
        let is_same_write = self.value().is_some() && self.value() == other.value();
        (is_simultaneous || is_same_write)
            && self.key == other.key
            && !self.state.agrees_with(&other.state)
    }

    fn value(&self) -> Option<&str> {
        match &self.state {
            State::Present { value, .. } => Some(value),
            State::Absent | State::NotModifiedAt(_) => None,
        }
    }
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, indexes, state, source } = self;
        write!(f, "{key} is {state:?} at the indexes {indexes:?} for {source}")
    }
}

impl State {
    fn agrees_with(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::NotModifiedAt(_), Self::NotModifiedAt(_)) => true,
            (Self::NotModifiedAt(index), Self::Present { modified, .. })
            | (Self::Present { modified, .. }, Self::NotModifiedAt(index)) => index != modified,
            _ => self == other,
        }
    }
}
