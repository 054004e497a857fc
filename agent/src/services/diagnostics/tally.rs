//! Adds up keys by prefix, as `du` does for directories.
//!
//! Keys arrive in order, so the keys of one prefix are adjacent. Only the prefixes of the current key are open, and of the
//! closed ones only the largest are kept. The sums are exact, and memory does not grow with the number of keys.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use client::usage::{DEPTH_MAX, LIMIT_MAX, Usage, UsageRequest, UsageResponse};
use store::KeyUsage;
use tonic::Code;
use transport::rpc::status::Failure;

/// The longest prefix of a request.
const PREFIX_BYTES_MAX: usize = 4096;

/// How far a reported name may extend beyond the requested prefix.
const NAME_BYTES_MAX: usize = 512;

/// The length of the lists of largest and most rewritten keys.
const KEYS_MAX: usize = 10;

/// The usage of the keys that were added so far.
pub(super) struct UsageTally {
    /// The requested prefix, followed by the open prefixes from the shortest to the longest. Each holds only the keys
    /// that no later entry holds.
    open: Vec<Usage>,
    /// The keys that opened no prefix.
    unprefixed: Usage,
    depth: usize,
    name_bytes_max: usize,
    closed: u64,
    prefixes: Largest,
    largest_keys: Largest,
    most_rewritten_keys: Largest,
}

impl UsageTally {
    /// Fails with `InvalidArgument` for a request beyond the limits.
    pub(super) fn new(request: &UsageRequest) -> Result<Self, Failure> {
        if request.depth > DEPTH_MAX
            || request.limit > LIMIT_MAX
            || request.prefix.len() > PREFIX_BYTES_MAX
        {
            let text = format!(
                "the usage request is too large: use a depth up to {DEPTH_MAX}, a limit up to {LIMIT_MAX} and a \
                 prefix up to {PREFIX_BYTES_MAX} bytes"
            );
            return Err(Failure::new(Code::InvalidArgument, text));
        }
        Ok(Self {
            open: vec![Usage { name: request.prefix.clone(), ..Usage::default() }],
            unprefixed: Usage::default(),
            depth: request.depth as usize,
            name_bytes_max: request.prefix.len() + NAME_BYTES_MAX,
            closed: 0,
            prefixes: Largest::new(request.limit as usize),
            largest_keys: Largest::new(KEYS_MAX),
            most_rewritten_keys: Largest::new(KEYS_MAX),
        })
    }

    /// Counts a key towards its prefixes, and lists it if it is among the largest or most rewritten.
    pub(super) fn add_key(&mut self, key: &KeyUsage<'_>) {
        self.add_unnamed(key);
        let name = &key.key[..key.key.len().min(self.name_bytes_max)];
        let named = || Usage {
            name: name.to_vec(),
            is_truncated: name.len() < key.key.len(),
            ..counts(key)
        };
        if key.live_bytes > 0 {
            self.largest_keys.offer((key.live_bytes, 0), named);
        }
        if key.revisions > 1 || key.version > 1 {
            self.most_rewritten_keys.offer((key.revisions, key.version), named);
        }
    }

    /// Counts a key towards its prefixes only.
    pub(super) fn add_unnamed(&mut self, key: &KeyUsage<'_>) {
        let name = &key.key[..key.key.len().min(self.name_bytes_max)];
        while self.open.len() > 1 && !name.starts_with(&self.innermost().name) {
            self.close();
        }
        while self.open.len() <= self.depth {
            // A level has at least one byte, so a leading `/` is not a level of its own.
            let from = self.innermost().name.len() + 1;
            let Some(end) = name.iter().skip(from).position(|byte| *byte == b'/') else { break };
            self.open.push(Usage { name: name[..=from + end].to_vec(), ..Usage::default() });
        }
        if self.open.len() == 1 {
            add(&mut self.unprefixed, &counts(key));
        }
        add(self.innermost(), &counts(key));
    }

    pub(super) fn finish(mut self) -> UsageResponse {
        while self.open.len() > 1 {
            self.close();
        }
        let total = std::mem::take(self.innermost());
        let prefixes = self.prefixes.into_sorted();
        UsageResponse {
            total,
            prefixes_omitted: self.closed - prefixes.len() as u64,
            prefixes,
            largest_keys: self.largest_keys.into_sorted(),
            most_rewritten_keys: self.most_rewritten_keys.into_sorted(),
            is_partial: false,
            unprefixed: (self.depth > 0).then_some(self.unprefixed),
        }
    }

    fn innermost(&mut self) -> &mut Usage {
        self.open.last_mut().expect("the requested prefix is never closed")
    }

    fn close(&mut self) {
        let prefix = self.open.pop().expect("called only with an open prefix");
        add(self.innermost(), &prefix);
        self.closed += 1;
        // Of two prefixes with the same keys, the shorter one ranks higher.
        let rank = (prefix.bytes(), u64::MAX - self.open.len() as u64);
        self.prefixes.offer(rank, || prefix);
    }
}

fn counts(key: &KeyUsage<'_>) -> Usage {
    Usage {
        keys: (key.live_bytes > 0).into(),
        live_bytes: key.live_bytes,
        history_bytes: key.history_bytes,
        leased_keys: key.is_leased.into(),
        revisions: key.revisions,
        writes: key.version,
        ..Usage::default()
    }
}

fn add(sum: &mut Usage, part: &Usage) {
    sum.keys += part.keys;
    sum.live_bytes += part.live_bytes;
    sum.history_bytes += part.history_bytes;
    sum.leased_keys += part.leased_keys;
    sum.revisions += part.revisions;
    sum.writes += part.writes;
}

/// Compared first by the first number.
type Rank = (u64, u64);

/// The entries with the highest ranks. Of equal ranks, the first in key order stays.
struct Largest {
    entries_max: usize,
    /// The lowest rank is on top.
    heap: BinaryHeap<(Reverse<Rank>, Usage)>,
}

impl Largest {
    fn new(entries_max: usize) -> Self {
        Self { entries_max, heap: BinaryHeap::new() }
    }

    fn offer(&mut self, rank: Rank, entry: impl FnOnce() -> Usage) {
        if self.heap.len() < self.entries_max {
            self.heap.push((Reverse(rank), entry()));
        } else if let Some(mut lowest) = self.heap.peek_mut().filter(|lowest| lowest.0.0 < rank) {
            *lowest = (Reverse(rank), entry());
        }
    }

    fn into_sorted(self) -> Vec<Usage> {
        self.heap.into_sorted_vec().into_iter().map(|(_, entry)| entry).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn tally(keys: &BTreeMap<String, u64>, prefix: &str, depth: u32, limit: u32) -> UsageResponse {
        let mut tally =
            UsageTally::new(&UsageRequest { prefix: prefix.into(), depth, limit }).unwrap();
        for (key, live_bytes) in keys.iter().filter(|(key, _)| key.starts_with(prefix)) {
            tally.add_key(&KeyUsage {
                key: key.as_bytes(),
                live_bytes: *live_bytes,
                ..KeyUsage::default()
            });
        }
        tally.finish()
    }

    fn sizes(list: &[Usage]) -> Vec<(&str, u64)> {
        list.iter().map(|usage| (str::from_utf8(&usage.name).unwrap(), usage.bytes())).collect()
    }

    #[test]
    fn every_level_is_listed_largest_first() {
        let keys =
            [("/a/b/c/d", 4), ("/a/k", 1), ("/a/z/k", 2), ("/k", 8), ("b/k", 16), ("flat", 32)];
        let keys = keys.map(|(key, bytes)| (key.to_owned(), bytes)).into();
        let all = tally(&keys, "", 2, 10);
        assert_eq!(sizes(&all.prefixes), [("b/", 16), ("/a/", 7), ("/a/b/", 4), ("/a/z/", 2)]);
        assert_eq!(
            (all.total.keys, all.total.bytes(), sizes(&all.largest_keys)[0]),
            (6, 63, ("flat", 32))
        );
        assert_eq!(all.unprefixed.map(|it| (it.keys, it.bytes())), Some((2, 40)), "/k and flat");
        let limited = tally(&keys, "/a/", 2, 1);
        assert_eq!((sizes(&limited.prefixes), limited.prefixes_omitted), (vec![("/a/b/", 4)], 2));
    }

    #[test]
    fn very_long_key_is_cut() {
        let response = tally(&[("k".repeat(5000) + "/k", 1)].into(), "", 2, 10);
        let key = &response.largest_keys[0];
        assert_eq!((key.name.len(), key.is_truncated, response.prefixes.len()), (512, true, 0));
    }

    proptest! {
        #[test]
        fn each_prefix_holds_exactly_the_keys_that_begin_with_it(
            keys in prop::collection::btree_map("[/ab.]{1,7}", 1..100u64, 0..40),
            prefix in "[/a]{0,2}",
            depth in 0..4u32,
        ) {
            let response = tally(&keys, &prefix, depth, LIMIT_MAX);
            if depth > 0 {
                let is_unprefixed = |key: &str| {
                    key.starts_with(&prefix) && sizes(&response.prefixes).iter().all(|(name, _)| !key.starts_with(name))
                };
                let expected: u64 = keys.iter().filter(|(key, _)| is_unprefixed(key)).map(|(_, bytes)| bytes).sum();
                prop_assert_eq!(response.unprefixed.as_ref().map(|rest| rest.bytes()), Some(expected));
            }
            for (name, bytes) in sizes(&response.prefixes).into_iter().chain([(&*prefix, response.total.bytes())]) {
                let below = keys.iter().filter(|(key, _)| key.starts_with(name));
                prop_assert_eq!(bytes, below.map(|(_, bytes)| bytes).sum::<u64>(), "{}", name);
            }
        }
    }
}
