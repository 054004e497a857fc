//! Counters of key and lease operations, by etcd's rules.
//!
//! etcd counts in its storage layer. So the operations inside a transaction count one by one, every comparison and
//! every read of a previous value is a range, and a write counts on every member. A transaction is counted when one
//! storage transaction has several operations; the comparisons of a write have a storage transaction of their own.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{DeleteRangeRequest, PutRequest, TxnRequest, TxnResponse};
use store::{Op, Outcome, Record, Reply};

use super::histogram::Histogram;

/// What the state machine has done since the process started.
#[derive(Debug)]
pub struct StoreMetrics {
    pub(crate) puts: AtomicU64,
    pub(crate) put_bytes: AtomicU64,
    pub(crate) deletes: AtomicU64,
    pub(crate) ranges: AtomicU64,
    pub(crate) txns: AtomicU64,
    /// Seconds, of the leases granted.
    pub(crate) lease_ttls: Histogram,
}

impl Default for StoreMetrics {
    fn default() -> Self {
        Self {
            puts: AtomicU64::new(0),
            put_bytes: AtomicU64::new(0),
            deletes: AtomicU64::new(0),
            ranges: AtomicU64::new(0),
            txns: AtomicU64::new(0),
            lease_ttls: Histogram::numbers(1, 24),
        }
    }
}

impl StoreMetrics {
    /// Counts the key and value of a written version. The request lacks the value if it has `ignore_value`.
    pub fn version_written(&self, record: &Record) {
        let view = record.view();
        self.put_bytes.fetch_add((view.key.len() + view.value.len()) as u64, Relaxed);
    }

    /// Counts a range that this member read outside a transaction.
    pub fn range(&self) {
        self.ranges.fetch_add(1, Relaxed);
    }

    /// Counts a transaction that this member answered without the raft log.
    pub fn read_only_txn(&self, request: &TxnRequest, reply: &Reply) {
        let (mut checks, mut operations) = (0, Operations::default());
        if let Some(response) = txn_response(reply) {
            operations.txn(request, response, &mut checks);
        }
        self.add(Operations { ranges: operations.ranges + checks, ..operations });
    }

    /// Counts the operations of an applied command. A rejected command has none.
    pub fn applied(&self, op: &Op, outcome: &Outcome) {
        let Ok(reply) = outcome else { return };
        let (mut checks, mut operations) = (0, Operations::default());
        match (op, reply) {
            (Op::Put(put), _) => operations.put(put),
            (Op::DeleteRange(delete), _) => operations.delete(delete),
            (Op::Txn(request), _) => {
                let Some(response) = txn_response(reply) else { return };
                operations.txn(request, response, &mut checks);
            }
            (_, Reply::LeaseRevoke(_, leases)) => {
                for lease in leases {
                    self.add(Operations { deletes: lease.keys.len() as u64, ..operations });
                }
            }
            _ => {}
        }
        self.add(Operations { ranges: checks, ..Operations::default() });
        self.add(operations);
    }

    /// A lease was granted.
    pub fn lease(&self, ttl_s: i64) {
        self.lease_ttls.observe(ttl_s.unsigned_abs());
    }

    fn add(&self, Operations { ranges, puts, deletes }: Operations) {
        let txns = u64::from(ranges + puts + deletes > 1);
        for (counter, count) in [
            (&self.ranges, ranges),
            (&self.puts, puts),
            (&self.deletes, deletes),
            (&self.txns, txns),
        ] {
            if count > 0 {
                counter.fetch_add(count, Relaxed);
            }
        }
    }
}

/// The operations of one of etcd's storage transactions.
#[derive(Clone, Copy, Default)]
struct Operations {
    ranges: u64,
    puts: u64,
    deletes: u64,
}

impl Operations {
    fn put(&mut self, put: &PutRequest) {
        self.ranges += u64::from(put.prev_kv || put.ignore_value || put.ignore_lease);
        self.puts += 1;
    }

    fn delete(&mut self, delete: &DeleteRangeRequest) {
        self.ranges += u64::from(delete.prev_kv);
        self.deletes += 1;
    }

    /// Adds the branch that ran, and adds to `checks` the reads that precede it. etcd stops at the first comparison
    /// that fails. The response does not name that comparison, so all are counted.
    fn txn(&mut self, request: &TxnRequest, response: &TxnResponse, checks: &mut u64) {
        *checks += request.compare.len() as u64;
        let branch = if response.succeeded { &request.success } else { &request.failure };
        for (op, result) in branch.iter().zip(&response.responses) {
            match (&op.request, &result.response) {
                (Some(Request::RequestRange(_)), _) => self.ranges += 1,
                (Some(Request::RequestPut(put)), _) => {
                    *checks += u64::from(put.ignore_value || put.ignore_lease);
                    self.put(put);
                }
                (Some(Request::RequestDeleteRange(delete)), _) => self.delete(delete),
                (Some(Request::RequestTxn(nested)), Some(Response::ResponseTxn(response))) => {
                    self.txn(nested, response, checks);
                }
                _ => {}
            }
        }
    }
}

fn txn_response(reply: &Reply) -> Option<&TxnResponse> {
    match reply {
        Reply::Txn(response) => Some(response),
        Reply::Deferred(deferred) => match deferred.outline() {
            Response::ResponseTxn(response) => Some(response),
            _ => None,
        },
        _ => None,
    }
}
