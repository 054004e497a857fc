//! The keys at one revision, and what etcd's API says that a request does to them.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use api::etcdserverpb::compare::{CompareResult, TargetUnion};
use api::etcdserverpb::range_request::{SortOrder, SortTarget};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{
    Compare, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, RangeRequest,
    RangeResponse, ResponseOp, TxnRequest, TxnResponse,
};
use api::mvccpb::event::EventType;
use api::mvccpb::{Event, KeyValue};
use bytes::Bytes;

use super::PREFIX;

/// The keys under [`PREFIX`].
#[derive(Clone, Debug, Default)]
pub struct State {
    pub keys: BTreeMap<Bytes, KeyValue>,
}

/// The result of a request. The response has no headers, and the events have no `prev_kv`.
pub struct Effect {
    pub response: Response,
    pub events: Vec<Event>,
}

/// A request in progress. It must not write a key twice.
struct Execution<'a> {
    /// Comparisons see this state, also those of a nested transaction.
    before: &'a State,
    now: State,
    /// The revision that the changes get.
    revision: i64,
    events: Vec<Event>,
}

impl State {
    pub fn apply(&mut self, event: &Event) {
        let changed = pair_of(event);
        if event.r#type() == EventType::Delete {
            self.keys.remove(&changed.key);
        } else if is_modelled(&changed.key) {
            self.keys.insert(changed.key.clone(), changed.clone());
        }
    }

    /// Runs `request`, whose changes get `revision`. `None` if a put keeps the value or lease of a missing key.
    /// Assumes that leases exist, and ignores the revision of a range.
    pub fn execute(&self, request: &Request, revision: i64) -> Option<Effect> {
        let mut execution =
            Execution { before: self, now: self.clone(), revision, events: Vec::new() };
        let response = execution.run(request)?;
        Some(Effect { response, events: execution.events })
    }

    /// The events of a revocation of `lease` at `revision`.
    pub fn revocation(&self, lease: i64, revision: i64) -> Vec<Event> {
        let attached = self.keys.values().filter(|it| it.lease == lease);
        attached.map(|it| deletion(&it.key, revision)).collect()
    }

    fn select(&self, key: &[u8], range_end: &[u8]) -> Vec<KeyValue> {
        self.keys.values().filter(|it| is_in_range(&it.key, key, range_end)).cloned().collect()
    }

    fn range(&self, request: &RangeRequest) -> RangeResponse {
        let mut kvs = self.select(&request.key, &request.range_end);
        let count = kvs.len() as i64;
        let is_within =
            |revision: i64, min: i64, max: i64| revision >= min && (max == 0 || revision <= max);
        kvs.retain(|it| {
            !request.count_only
                && is_within(it.mod_revision, request.min_mod_revision, request.max_mod_revision)
                && is_within(
                    it.create_revision,
                    request.min_create_revision,
                    request.max_create_revision,
                )
        });
        // The sort is stable, so ties stay in key order.
        kvs.sort_by(|one, other| match request.sort_order() {
            SortOrder::Descend => order(request.sort_target(), other, one),
            SortOrder::Ascend | SortOrder::None => order(request.sort_target(), one, other),
        });
        let more = request.limit > 0 && kvs.len() as i64 > request.limit;
        if more {
            kvs.truncate(request.limit as usize);
        }
        if request.keys_only {
            kvs.iter_mut().for_each(|it| it.value.clear());
        }
        RangeResponse { header: None, kvs, more, count }
    }

    /// Every key in the range must match. An empty range counts as one key whose numbers are 0, and fails on values.
    fn satisfies(&self, compare: &Compare) -> bool {
        let found = self.select(&compare.key, &compare.range_end);
        if found.is_empty() {
            let is_by_value = matches!(compare.target_union, Some(TargetUnion::Value(_)));
            return !is_by_value && pair_satisfies(&KeyValue::default(), compare);
        }
        found.iter().all(|it| pair_satisfies(it, compare))
    }
}

impl Execution<'_> {
    fn run(&mut self, request: &Request) -> Option<Response> {
        Some(match request {
            Request::RequestRange(range) => Response::ResponseRange(self.now.range(range)),
            Request::RequestPut(put) => Response::ResponsePut(self.put(put)?),
            Request::RequestDeleteRange(range) => Response::ResponseDeleteRange(self.delete(range)),
            Request::RequestTxn(txn) => Response::ResponseTxn(self.txn(txn)?),
        })
    }

    fn put(&mut self, request: &PutRequest) -> Option<PutResponse> {
        let previous = self.now.keys.get(&request.key).cloned();
        if previous.is_none() && (request.ignore_value || request.ignore_lease) {
            return None;
        }
        let old = previous.clone().unwrap_or_default();
        let written = KeyValue {
            key: request.key.clone(),
            create_revision: if previous.is_some() { old.create_revision } else { self.revision },
            mod_revision: self.revision,
            version: old.version + 1,
            value: if request.ignore_value { old.value } else { request.value.clone() },
            lease: if request.ignore_lease { old.lease } else { request.lease },
        };
        self.emit(Event { r#type: EventType::Put.into(), kv: Some(written), prev_kv: None });
        Some(PutResponse { header: None, prev_kv: previous.filter(|_| request.prev_kv) })
    }

    fn delete(&mut self, request: &DeleteRangeRequest) -> DeleteRangeResponse {
        let found = self.now.select(&request.key, &request.range_end);
        for pair in &found {
            self.emit(deletion(&pair.key, self.revision));
        }
        let deleted = found.len() as i64;
        let prev_kvs = if request.prev_kv { found } else { Vec::new() };
        DeleteRangeResponse { header: None, deleted, prev_kvs }
    }

    fn txn(&mut self, request: &TxnRequest) -> Option<TxnResponse> {
        let succeeded = request.compare.iter().all(|it| self.before.satisfies(it));
        let branch = if succeeded { &request.success } else { &request.failure };
        let mut responses = Vec::new();
        for request in branch.iter().filter_map(|op| op.request.as_ref()) {
            responses.push(ResponseOp { response: Some(self.run(request)?) });
        }
        Some(TxnResponse { header: None, succeeded, responses })
    }

    fn emit(&mut self, event: Event) {
        self.now.apply(&event);
        self.events.push(event);
    }
}

pub fn is_modelled(key: &[u8]) -> bool {
    key.starts_with(PREFIX.as_bytes())
}

/// Whether a request with `first` and `range_end` covers `key`.
pub fn is_in_range(key: &[u8], first: &[u8], range_end: &[u8]) -> bool {
    match range_end {
        [] => key == first,
        [0] => key >= first,
        end => (first..end).contains(&key),
    }
}

pub fn pair_of(event: &Event) -> &KeyValue {
    event.kv.as_ref().expect("every event has a key")
}

/// Splits the events of a watch response into runs with one revision.
pub fn by_revision(events: &[Event]) -> impl Iterator<Item = (i64, &[Event])> {
    events
        .chunk_by(|one, next| pair_of(one).mod_revision == pair_of(next).mod_revision)
        .map(|run| (pair_of(&run[0]).mod_revision, run))
}

pub fn without_previous(events: &[Event]) -> Vec<Event> {
    events.iter().map(|it| Event { r#type: it.r#type, kv: it.kv.clone(), prev_kv: None }).collect()
}

fn deletion(key: &Bytes, mod_revision: i64) -> Event {
    let tombstone = KeyValue { key: key.clone(), mod_revision, ..KeyValue::default() };
    Event { r#type: EventType::Delete.into(), kv: Some(tombstone), prev_kv: None }
}

fn order(target: SortTarget, one: &KeyValue, other: &KeyValue) -> Ordering {
    match target {
        SortTarget::Key => one.key.cmp(&other.key),
        SortTarget::Version => one.version.cmp(&other.version),
        SortTarget::Create => one.create_revision.cmp(&other.create_revision),
        SortTarget::Mod => one.mod_revision.cmp(&other.mod_revision),
        SortTarget::Value => one.value.cmp(&other.value),
    }
}

fn pair_satisfies(pair: &KeyValue, compare: &Compare) -> bool {
    let ordering = match compare.target_union.as_ref().expect("the clients set an operand") {
        TargetUnion::Version(version) => pair.version.cmp(version),
        TargetUnion::CreateRevision(revision) => pair.create_revision.cmp(revision),
        TargetUnion::ModRevision(revision) => pair.mod_revision.cmp(revision),
        TargetUnion::Value(value) => pair.value.cmp(value),
        TargetUnion::Lease(lease) => pair.lease.cmp(lease),
    };
    match compare.result() {
        CompareResult::Equal => ordering.is_eq(),
        CompareResult::Greater => ordering.is_gt(),
        CompareResult::Less => ordering.is_lt(),
        CompareResult::NotEqual => ordering.is_ne(),
    }
}
