//! Random, valid key-value requests on a few keys.

use std::ops::Range;

use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::range_request::{SortOrder, SortTarget};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use api::mvccpb::KeyValue;
use bytes::Bytes;
use rand::seq::{IndexedRandom, SliceRandom};

use super::journal::Journal;
use super::{PREFIX, PREFIX_END};
use crate::clients::mix;
use crate::setup::pick;

/// The numbers of the keys. They have one digit, so that their order is the keys' order.
pub const KEYS: Range<u8> = 0..8;

const FILLER_BYTES: [usize; 6] = [0, 0, 0, 0, 100, 1500];

/// How far a past revision lies behind the newest one.
const REVISIONS_BEHIND: [i64; 10] = [0, 0, 1, 1, 2, 3, 5, 10, 20, 60];

#[derive(Clone, Copy)]
enum Kind {
    Put,
    Delete,
    Txn,
    ReadOnlyTxn,
    Range,
    ReadAll,
}

const KINDS: [(&str, u32, Kind); 6] = [
    ("model put", 30, Kind::Put),
    ("model deletion", 7, Kind::Delete),
    ("model transaction", 25, Kind::Txn),
    ("model read-only transaction", 5, Kind::ReadOnlyTxn),
    ("model range", 18, Kind::Range),
    ("model read of all keys", 15, Kind::ReadAll),
];

/// What a client remembers in order to choose requests that often succeed.
#[derive(Default)]
pub struct Generator {
    /// The pairs of the client's last read of all keys.
    pub seen: Vec<KeyValue>,
    /// Leases that were granted, and may have ended since.
    pub leases: Vec<i64>,
}

impl Generator {
    pub fn request(&self, journal: &Journal) -> Request {
        let (revision, serializable) = (pick(&[0, some_revision(journal)]), rand::random());
        match mix::choose(&KINDS) {
            Kind::Put => Request::RequestPut(self.put(KEYS)),
            Kind::Delete => Request::RequestDeleteRange(delete(KEYS)),
            Kind::Txn => Request::RequestTxn(self.txn(KEYS)),
            Kind::ReadOnlyTxn => Request::RequestTxn(self.read_only_txn()),
            Kind::Range => {
                Request::RequestRange(RangeRequest { revision, serializable, ..self.range() })
            }
            Kind::ReadAll => {
                Request::RequestRange(RangeRequest { revision, serializable, ..read_all() })
            }
        }
    }

    fn put(&self, keys: Range<u8>) -> PutRequest {
        let (ignore_value, ignore_lease) = (rand::random_bool(0.1), rand::random_bool(0.1));
        let lease = self.leases.choose(&mut rand::rng()).copied().unwrap_or_default();
        let value = format!("{:x}{}", rand::random::<u64>(), " ".repeat(pick(&FILLER_BYTES)));
        PutRequest {
            key: key(rand::random_range(keys)),
            value: if ignore_value { Bytes::new() } else { value.into() },
            lease: if ignore_lease { 0 } else { pick(&[0, lease]) },
            prev_kv: rand::random(),
            ignore_value,
            ignore_lease,
        }
    }

    /// A linearizable read of the current revision.
    fn range(&self) -> RangeRequest {
        let (key, range_end) = some_range(KEYS);
        let (order, target) = if rand::random_bool(0.6) {
            (SortOrder::None, SortTarget::Key)
        } else {
            use SortTarget::{Create, Key, Mod, Value, Version};
            let order = pick(&[SortOrder::Ascend, SortOrder::Descend]);
            (order, pick(&[Key, Version, Create, Mod, Value]))
        };
        let rarely = |revision: i64| if rand::random_bool(0.07) { revision } else { 0 };
        RangeRequest {
            key,
            range_end,
            limit: pick(&[0, 0, 1, 2, 4]),
            sort_order: order.into(),
            sort_target: target.into(),
            keys_only: rand::random_bool(0.2),
            count_only: rand::random_bool(0.1),
            min_mod_revision: rarely(self.some_pair().mod_revision),
            max_mod_revision: rarely(self.some_pair().mod_revision),
            min_create_revision: rarely(self.some_pair().create_revision),
            max_create_revision: rarely(self.some_pair().create_revision),
            ..RangeRequest::default()
        }
    }

    /// A transaction that writes only `keys`.
    fn txn(&self, keys: Range<u8>) -> TxnRequest {
        TxnRequest {
            compare: (0..pick(&[0, 1, 1, 2])).map(|_| self.compare()).collect(),
            success: self.branch(keys.clone()),
            failure: self.branch(keys),
        }
    }

    fn read_only_txn(&self) -> TxnRequest {
        let read = || vec![RequestOp { request: Some(Request::RequestRange(self.range())) }];
        TxnRequest { compare: vec![self.compare()], success: read(), failure: read() }
    }

    /// At least one operation. Each writes its own part of `keys`, because etcd rejects two writes of one key.
    fn branch(&self, keys: Range<u8>) -> Vec<RequestOp> {
        let (mut ops, mut first) = (Vec::new(), keys.start);
        while first < keys.end {
            let part = first..rand::random_range(first + 1..=keys.end);
            first = part.end;
            let request = match rand::random_range(0..10) {
                0 if part.len() < keys.len() => Request::RequestTxn(self.txn(part)),
                0..5 => Request::RequestPut(self.put(part)),
                5..7 => Request::RequestDeleteRange(delete(part)),
                _ => Request::RequestRange(self.range()),
            };
            ops.push(RequestOp { request: Some(request) });
        }
        ops.shuffle(&mut rand::rng());
        ops
    }

    fn compare(&self) -> Compare {
        use CompareResult::{Equal, Greater, Less, NotEqual};
        let pair = self.some_pair();
        let (target, operand) = pick(&[
            (CompareTarget::Version, TargetUnion::Version(pair.version)),
            (CompareTarget::Create, TargetUnion::CreateRevision(pair.create_revision)),
            (CompareTarget::Mod, TargetUnion::ModRevision(pair.mod_revision)),
            (CompareTarget::Value, TargetUnion::Value(pair.value)),
            (CompareTarget::Lease, TargetUnion::Lease(pair.lease)),
        ]);
        let (key, range_end) =
            if rand::random_bool(0.25) { some_range(KEYS) } else { (pair.key, Bytes::new()) };
        Compare {
            result: pick(&[Equal, Equal, Greater, Less, NotEqual]).into(),
            target: target.into(),
            key,
            range_end,
            target_union: Some(operand),
        }
    }

    /// One of the keys as the client last saw it. A missing key has zeros.
    fn some_pair(&self) -> KeyValue {
        let key = key(rand::random_range(KEYS));
        let seen = self.seen.iter().find(|it| it.key == key).cloned();
        seen.unwrap_or(KeyValue { key, ..KeyValue::default() })
    }
}

pub fn read_all() -> RangeRequest {
    RangeRequest { key: PREFIX.into(), range_end: PREFIX_END.into(), ..RangeRequest::default() }
}

/// A positive revision: mostly a recent one, otherwise one next to the last compaction or in the near future.
pub fn some_revision(journal: &Journal) -> i64 {
    let revision = match rand::random_range(0..10) {
        0 => journal.recent_revision + pick(&[1, 2, 5]),
        1..3 => journal.compaction_requested_max + pick(&[-1, 0, 1]),
        _ => journal.recent_revision - pick(&REVISIONS_BEHIND),
    };
    revision.max(1)
}

/// The `key` and `range_end` of a single key or a range within `keys`.
pub fn some_range(keys: Range<u8>) -> (Bytes, Bytes) {
    let first = rand::random_range(keys.clone());
    match rand::random_range(0..4) {
        0 => (key(first), Bytes::new()),
        1 => (key(keys.start), key(keys.end)),
        _ => (key(first), key(rand::random_range(first + 1..=keys.end))),
    }
}

fn delete(keys: Range<u8>) -> DeleteRangeRequest {
    let (key, range_end) = some_range(keys);
    DeleteRangeRequest { key, range_end, prev_kv: rand::random() }
}

fn key(number: u8) -> Bytes {
    format!("{PREFIX}{number}").into()
}
