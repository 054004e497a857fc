//! Estimates how much a write would add to each limited prefix. Reads no value and scans no range.

use std::collections::BTreeMap;

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
use api::limits::{LimitTarget, LimitValues};
use bytes::Bytes;

use crate::index::{Bounds, Entry};
use crate::model::command::Op;
use crate::model::ids::LeaseId;
use crate::model::key_range::KeyRange;
use crate::model::record::RecordView;
use crate::state::prefix_counters::PrefixUsage;
use crate::state::store::Store;

/// Deletions and shrinking puts of one transaction that offset its growth. Further ones count as no change.
const CREDITS_MAX: usize = 256;

/// A limited prefix that a write would enlarge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrefixGrowth {
    /// The target of the limit.
    pub prefix: Vec<u8>,
    /// The values in force.
    pub limit: LimitValues,
    /// The usage before the write.
    pub usage: PrefixUsage,
    /// The net growth. At least one field is above 0.
    pub added: PrefixUsage,
}

impl Store {
    /// The limited prefixes that `op` may enlarge if it is applied next, sorted. A transaction counts as its larger
    /// branch, because its comparisons may have another result by the time it is applied.
    pub fn prefix_growth(&self, op: &Op) -> Vec<PrefixGrowth> {
        if self.prefixes.is_empty() {
            return Vec::new();
        }
        let v2_nodes =
            if let Op::V2(request) = op { self.v2.growth(&request.write) } else { Vec::new() };
        let mut estimator =
            Estimator { store: self, credited: Vec::new(), credits_left: CREDITS_MAX };
        let mut deltas = Deltas::new();
        match op {
            Op::Put(put) => estimator.put(put, &mut deltas),
            Op::Txn(txn) => estimator.txn(txn, &mut deltas),
            _ => {}
        }
        for (path, added) in &v2_nodes {
            let delta = Delta { keys: added.keys as i64, bytes: added.bytes as i64 };
            estimator.charge(path.as_str().as_bytes(), delta, &mut deltas);
        }
        deltas.into_iter().filter_map(|(prefix, delta)| self.growth_of(prefix, delta)).collect()
    }

    fn is_above_limit(&self, prefix: &[u8]) -> bool {
        let limit = self.limits.get(&LimitTarget::Prefix(prefix.to_vec())).unwrap_or_default();
        let usage = self.prefix_usage(prefix).unwrap_or_default();
        limit.keys.is_some_and(|keys| usage.keys > keys)
            || limit.bytes.is_some_and(|bytes| usage.bytes > bytes)
    }

    fn growth_of(&self, prefix: &[u8], delta: Delta) -> Option<PrefixGrowth> {
        if delta.keys <= 0 && delta.bytes <= 0 {
            return None;
        }
        Some(PrefixGrowth {
            prefix: prefix.to_vec(),
            limit: self.limits.get(&LimitTarget::Prefix(prefix.to_vec()))?,
            usage: self.prefix_usage(prefix)?,
            added: PrefixUsage { keys: delta.keys.max(0) as u64, bytes: delta.bytes.max(0) as u64 },
        })
    }
}

/// A signed change of a [`PrefixUsage`].
#[derive(Clone, Copy, Default)]
struct Delta {
    keys: i64,
    bytes: i64,
}

/// The change of each limited prefix. A missing prefix is unchanged.
type Deltas<'k> = BTreeMap<&'k [u8], Delta>;

impl Delta {
    fn add_to<'k>(self, prefix: &'k [u8], deltas: &mut Deltas<'k>) {
        let sum = deltas.entry(prefix).or_default();
        sum.keys += self.keys;
        sum.bytes += self.bytes;
    }

    fn larger(self, other: Self) -> Self {
        Self { keys: self.keys.max(other.keys), bytes: self.bytes.max(other.bytes) }
    }
}

/// Walks the operations of one request in order.
struct Estimator<'a> {
    store: &'a Store,
    /// The ranges whose space an earlier operation may have subtracted. Deletions can overlap each other and, despite
    /// [`crate::check_txn`], some puts; no space may be subtracted twice.
    credited: Vec<KeyRange>,
    credits_left: usize,
}

impl Estimator<'_> {
    fn txn<'k>(&mut self, txn: &'k TxnRequest, deltas: &mut Deltas<'k>) {
        // Only one branch runs, so each may subtract the same range.
        let credited_before = self.credited.len();
        let success = self.branch(&txn.success);
        let credited_on_success = self.credited.split_off(credited_before);
        let mut failure = self.branch(&txn.failure);
        self.credited.extend(credited_on_success);
        for (prefix, delta) in success {
            delta.larger(failure.remove(prefix).unwrap_or_default()).add_to(prefix, deltas);
        }
        for (prefix, delta) in failure {
            delta.larger(Delta::default()).add_to(prefix, deltas);
        }
    }

    fn branch<'k>(&mut self, ops: &'k [RequestOp]) -> Deltas<'k> {
        let mut deltas = Deltas::new();
        for op in ops {
            match &op.request {
                Some(Request::RequestPut(put)) => self.put(put, &mut deltas),
                Some(Request::RequestDeleteRange(delete)) => self.delete(delete, &mut deltas),
                Some(Request::RequestTxn(nested)) => self.txn(nested, &mut deltas),
                Some(Request::RequestRange(_)) | None => {}
            }
        }
        deltas
    }

    fn put<'k>(&mut self, put: &'k PutRequest, deltas: &mut Deltas<'k>) {
        if self.store.prefixes.prefixes_of(&put.key).next().is_none() {
            return;
        }
        let is_credited =
            self.credited.iter().any(|range| range.start <= put.key && ends_after(range, &put.key));
        let delta = match self.store.live(&put.key) {
            // The put fails with `KeyNotFound`.
            None if put.ignore_value || put.ignore_lease => return,
            Some(entry) if !is_credited => overwrite_delta(put, entry),
            _ => creation_delta(put, self.store.current + 1),
        };
        if delta.bytes >= 0 || self.try_credit(&key_range(&put.key, &Bytes::new())) {
            self.charge(&put.key, delta, deltas);
        }
    }

    /// Only the prefixes of the range's first key are credited, so the cost does not depend on how many limits the
    /// range spans.
    fn delete<'k>(&mut self, delete: &'k DeleteRangeRequest, deltas: &mut Deltas<'k>) {
        let range = key_range(&delete.key, &delete.range_end);
        if !self.try_credit(&range) {
            return;
        }
        for prefix in self.store.prefixes.prefixes_of(&delete.key) {
            if let Some(deleted) = range.intersection(&KeyRange::with_prefix(prefix)) {
                let PrefixUsage { keys, bytes } = self.store.range_usage(&deleted);
                self.add(prefix, Delta { keys: -(keys as i64), bytes: -(bytes as i64) }, deltas);
            }
        }
    }

    /// Returns whether the space of `range` may be subtracted, and if so remembers the range.
    fn try_credit(&mut self, range: &KeyRange) -> bool {
        let overlaps =
            |other: &KeyRange| ends_after(range, &other.start) && ends_after(other, &range.start);
        if self.credits_left == 0 || self.credited.iter().any(overlaps) {
            return false;
        }
        self.credits_left -= 1;
        self.credited.push(range.clone());
        true
    }

    fn charge<'k>(&self, key: &'k [u8], delta: Delta, deltas: &mut Deltas<'k>) {
        for prefix in self.store.prefixes.prefixes_of(key) {
            self.add(prefix, delta, deltas);
        }
    }

    /// Concurrent transactions can all subtract the same key. So that this cannot go on, a prefix above its limit gets
    /// no credit.
    fn add<'k>(&self, prefix: &'k [u8], delta: Delta, deltas: &mut Deltas<'k>) {
        if delta.bytes >= 0 || !self.store.is_above_limit(prefix) {
            delta.add_to(prefix, deltas);
        }
    }
}

fn creation_delta(put: &PutRequest, main: i64) -> Delta {
    let record = RecordView {
        key: &put.key,
        create_revision: main,
        mod_revision: main,
        version: 1,
        value: &put.value,
        lease: LeaseId(put.lease),
    };
    Delta { keys: 1, bytes: record.encoded_len() as i64 }
}

/// Compares the values only. A record also grows with the varints of its revision, version and lease, and a full
/// prefix must not refuse an update for those few bytes.
fn overwrite_delta(put: &PutRequest, entry: &Entry) -> Delta {
    if put.ignore_value {
        return Delta::default();
    }
    let record = RecordView { value: &put.value, ..entry.view_without_value() };
    Delta { keys: 0, bytes: record.encoded_len() as i64 - i64::from(entry.size()) }
}

fn key_range(key: &Bytes, range_end: &Bytes) -> KeyRange {
    let bounds = Bounds::new(key, range_end);
    let end = if bounds.single { Some(bounds.after(key).start) } else { bounds.end };
    KeyRange { start: bounds.start, end }
}

fn ends_after(range: &KeyRange, key: &Bytes) -> bool {
    range.end.as_ref().is_none_or(|end| end > key)
}
