//! A table of fixed size that keeps the names with the most load.
//!
//! It uses the Space-Saving algorithm (Metwally, Agrawal and El Abbadi, 2005) within each set of entries: a new name
//! replaces the entry with the lowest weight and inherits that weight, so a busy name displaces any number of rare ones.
//! The load is not inherited. It counts from the name's insertion, and is never too high.

use client::top::Load;

const SETS: usize = 64;
const ENTRIES_PER_SET: usize = 4;

/// The names that one table holds.
pub(super) const ENTRIES_MAX: usize = SETS * ENTRIES_PER_SET;

/// This many bytes weigh as much as one request, so that a client with a few large responses is kept too.
const BYTES_PER_REQUEST: u64 = 4096;

/// Load by name. Names are told apart by their 64-bit hash alone.
#[derive(Default)]
pub(super) struct Table<Name> {
    /// Empty until the first use.
    entries: Vec<Entry<Name>>,
}

#[derive(Default)]
struct Entry<Name> {
    hash: u64,
    /// 0 in a free entry.
    weight: u64,
    load: Load,
    /// Kept when the entry is freed, so that the next name reuses its buffers.
    name: Option<Box<Name>>,
}

impl<Name: Default> Table<Name> {
    /// Adds load to the name with this hash. `write_name` is called only if the table does not hold that name.
    pub(super) fn add(&mut self, hash: u64, load: Load, write_name: impl FnOnce(&mut Name)) {
        if self.entries.is_empty() {
            self.entries.resize_with(ENTRIES_MAX, Entry::default);
        }
        let first = (hash % SETS as u64) as usize * ENTRIES_PER_SET;
        let set = &mut self.entries[first..first + ENTRIES_PER_SET];
        let entry = match set.iter().position(|entry| entry.hash == hash && entry.weight > 0) {
            Some(position) => &mut set[position],
            None => {
                let entry =
                    set.iter_mut().min_by_key(|entry| entry.weight).expect("a set has entries");
                (entry.hash, entry.load) = (hash, Load::default());
                write_name(entry.name.get_or_insert_default());
                entry
            }
        };
        entry.weight += weight(&load).max(1);
        entry.load += load;
    }

    /// The names in the table, each with its hash and its load.
    pub(super) fn entries(&self) -> impl Iterator<Item = (u64, &Name, Load)> {
        let used = self.entries.iter().filter(|entry| entry.weight > 0);
        used.filter_map(|entry| Some((entry.hash, entry.name.as_deref()?, entry.load)))
    }

    pub(super) fn clear(&mut self) {
        self.entries.iter_mut().for_each(|entry| entry.weight = 0);
    }
}

/// How much a load counts when names compete for a place.
pub(super) fn weight(load: &Load) -> u64 {
    load.requests + load.watches + (load.received_bytes + load.sent_bytes) / BYTES_PER_REQUEST
}
