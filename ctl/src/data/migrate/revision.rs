//! A revision of the source, and the guarded transactions that make the same revision on the target.
//!
//! The API cannot compare a store's revision, so the guards compare the keys that a revision changes.

use std::collections::{HashMap, HashSet};

use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{Compare, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
use api::mvccpb::KeyValue;
use bytes::Bytes;

use super::side::probe;

/// The operations per transaction reserved for guards and nesting.
const GUARD_OPS: usize = 8;

/// A larger revision is replayed by itself.
const PLAIN_BYTES_MAX: usize = 256 << 10;

/// The maximum revisions and bytes in an [`any_order`] transaction, which is sent once per revision in it.
pub const ANY_ORDER_MAX: usize = 16;
const ANY_ORDER_BYTES_MAX: usize = 6 << 10;

/// The changes of one revision, in order; never empty. A deletion has version 0.
pub struct Revision(pub Vec<KeyValue>);

impl Revision {
    /// The revision number.
    pub fn number(&self) -> i64 {
        self.0[0].mod_revision
    }

    /// Bytes of keys and values.
    pub fn bytes(&self) -> usize {
        self.0.iter().map(|change| change.key.len() + change.value.len()).sum()
    }

    /// Whether the revision can be replayed with one operation for each change.
    pub fn is_plain(&self, ops_max: usize) -> bool {
        self.0.len() + GUARD_OPS <= ops_max
            && self.bytes() <= PLAIN_BYTES_MAX
            && !self.repeats_a_key()
    }

    /// Whether the revision changes a key twice, which nested transactions and open-ended deletions can do.
    pub fn repeats_a_key(&self) -> bool {
        let mut keys = HashSet::new();
        self.0.len() > 1 && !self.0.iter().all(|change| keys.insert(&change.key[..]))
    }

    /// A transaction that runs `success` unless the target already has this revision.
    pub fn once(&self, success: Vec<RequestOp>) -> TxnRequest {
        let first = &self.0[0];
        let before = if is_put(first) {
            version(first, CompareResult::Equal, first.version - 1)
        } else {
            version(first, CompareResult::Greater, 0)
        };
        let compare = vec![before, modified(first, CompareResult::Less)];
        TxnRequest { compare, success, failure: Vec::new() }
    }

    /// As [`once`](Self::once), but the transaction also does nothing if it arrives before `previous` is applied.
    pub fn after(&self, previous: Option<&Self>) -> TxnRequest {
        let mut txn = self.once(self.operations());
        let Some(previous) = previous else { return txn };
        match previous.0.iter().find(|change| is_put(change)) {
            Some(put) => txn.compare.push(modified(put, CompareResult::Equal)),
            // A deletion leaves no key to compare, but reading at a future revision fails the transaction.
            None => txn.success.insert(0, op(Request::RequestRange(probe(previous.number())))),
        }
        txn
    }

    fn operations(&self) -> Vec<RequestOp> {
        self.0.iter().map(operation).collect()
    }
}

/// How many of these revisions [`any_order`] can tell apart: no key may be both put and deleted.
pub fn any_order_count(revisions: &[Revision]) -> usize {
    let (mut kinds, mut bytes) = (HashMap::new(), 0);
    let fitting = revisions.iter().take(ANY_ORDER_MAX).take_while(|&revision| {
        bytes += revision.bytes();
        let mut changes = revision.0.iter().map(|change| (&change.key[..], is_put(change)));
        bytes <= ANY_ORDER_BYTES_MAX
            && changes.all(|(key, kind)| *kinds.entry(key).or_insert(kind) == kind)
    });
    fitting.count()
}

/// A transaction that finds the first of these revisions that the target lacks, by binary search, and applies it.
/// Copies of it may be reordered, as concurrent requests are in etcd, and can still share an fsync.
pub fn any_order(revisions: &[Revision]) -> TxnRequest {
    let (early, late) = revisions.split_at(revisions.len() / 2);
    let Some(middle) = early.last().map(|revision| &revision.0[0]) else {
        return late[0].after(None);
    };
    let is_missing = if is_put(middle) {
        modified(middle, CompareResult::Less)
    } else {
        version(middle, CompareResult::Greater, 0)
    };
    let [success, failure] =
        [early, late].map(|half| vec![op(Request::RequestTxn(any_order(half)))]);
    TxnRequest { compare: vec![is_missing], success, failure }
}

/// Whether a change is a put rather than a deletion.
pub fn is_put(change: &KeyValue) -> bool {
    change.version > 0
}

/// The operation that makes one change.
pub fn operation(change: &KeyValue) -> RequestOp {
    let KeyValue { key, value, lease, .. } = change.clone();
    if is_put(change) {
        op(Request::RequestPut(PutRequest { key, value, lease, ..Default::default() }))
    } else {
        delete(key, Bytes::new())
    }
}

/// Deletes a range.
pub fn delete(key: Bytes, range_end: Bytes) -> RequestOp {
    op(Request::RequestDeleteRange(DeleteRangeRequest { key, range_end, prev_kv: false }))
}

/// Wraps several operations in one nested transaction.
pub fn nested(operations: &[RequestOp]) -> RequestOp {
    op(Request::RequestTxn(TxnRequest { success: operations.to_vec(), ..Default::default() }))
}

fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

fn version(change: &KeyValue, result: CompareResult, version: i64) -> Compare {
    let target_union = Some(TargetUnion::Version(version));
    Compare { target: CompareTarget::Version.into(), target_union, ..modified(change, result) }
}

/// Compares the key's mod revision on the target with that of the change.
fn modified(change: &KeyValue, result: CompareResult) -> Compare {
    Compare {
        result: result.into(),
        target: CompareTarget::Mod.into(),
        key: change.key.clone(),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::ModRevision(change.mod_revision)),
    }
}
