//! Estimates how much a request adds to the store, for the quota check before it is proposed. As in etcd, costs are
//! summed, and a transaction costs as much as its larger branch. Also estimates the memory of a decoded command.

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{Compare, PutRequest, RequestOp, ResponseOp, TxnRequest};

use crate::model::command::{Command, Op};

/// Bytes a row costs beside key and value.
const ROW_OVERHEAD_BYTES: u64 = 256;

/// Bytes a lease costs.
pub const LEASE_COST_BYTES: u64 = 64;

/// Bytes a put may add.
pub fn put_cost(request: &PutRequest) -> u64 {
    ROW_OVERHEAD_BYTES + request.key.len() as u64 + request.value.len() as u64
}

/// Bytes a transaction may add: those of its greater branch, nested ones included.
pub fn txn_cost(request: &TxnRequest) -> u64 {
    branch_cost(&request.success).max(branch_cost(&request.failure))
}

fn branch_cost(ops: &[RequestOp]) -> u64 {
    let cost = |op: &RequestOp| match &op.request {
        Some(Request::RequestPut(put)) => put_cost(put),
        Some(Request::RequestTxn(nested)) => txn_cost(nested),
        _ => 0,
    };
    ops.iter().map(cost).sum()
}

impl Op {
    /// Whether a put in it has `ignore_value`, and so writes more than the request contains.
    pub fn copies_values(&self) -> bool {
        sum_over_copying_puts(self, &|_| 1) > 0
    }

    /// Whether the reply can contain stored keys or values.
    pub(crate) fn returns_stored_data(&self) -> bool {
        match self {
            Self::Put(put) => put.prev_kv,
            Self::DeleteRange(delete) => delete.prev_kv,
            Self::Txn(txn) => txn_returns_stored_data(txn),
            Self::V2(_) => true,
            _ => false,
        }
    }
}

fn txn_returns_stored_data(txn: &TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).any(|op| match &op.request {
        Some(Request::RequestRange(_)) => true,
        Some(Request::RequestPut(put)) => put.prev_kv,
        Some(Request::RequestDeleteRange(delete)) => delete.prev_kv,
        Some(Request::RequestTxn(nested)) => txn_returns_stored_data(nested),
        None => false,
    })
}

/// Adds up `size` over the puts with `ignore_value`, in the greater branch of each transaction.
pub(crate) fn sum_over_copying_puts(op: &Op, size: &impl Fn(&PutRequest) -> u64) -> u64 {
    fn of_txn(txn: &TxnRequest, size: &impl Fn(&PutRequest) -> u64) -> u64 {
        let of_op = |op: &RequestOp| match &op.request {
            Some(Request::RequestPut(put)) if put.ignore_value => size(put),
            Some(Request::RequestTxn(nested)) => of_txn(nested, size),
            _ => 0,
        };
        u64::max(txn.success.iter().map(of_op).sum(), txn.failure.iter().map(of_op).sum())
    }
    match op {
        Op::Put(put) if put.ignore_value => size(put),
        Op::Txn(txn) => of_txn(txn, size),
        _ => 0,
    }
}

impl Command {
    /// Approximate memory from proposal to reply, for limits on commands in flight. An operation
    /// of a transaction can take four bytes encoded and hundreds decoded.
    pub fn memory_bytes(&self) -> usize {
        let decoded = match self.op() {
            Op::Txn(txn) => decoded_bytes(txn),
            Op::V2(request) => request.write.directory_bytes_max(),
            _ => 0,
        };
        self.encoded().len() + decoded
    }
}

fn decoded_bytes(txn: &TxnRequest) -> usize {
    let of_op = |op: &RequestOp| match &op.request {
        Some(Request::RequestTxn(nested)) => decoded_bytes(nested),
        _ => 0,
    };
    let ops = txn.success.capacity() + txn.failure.capacity();
    txn.compare.capacity() * size_of::<Compare>()
        + ops * (size_of::<RequestOp>() + size_of::<ResponseOp>())
        + txn.success.iter().chain(&txn.failure).map(of_op).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(key: &'static str) -> RequestOp {
        let put = PutRequest { key: key.into(), value: "12".into(), ..Default::default() };
        RequestOp { request: Some(Request::RequestPut(put)) }
    }

    #[test]
    fn transaction_cost_is_that_of_its_larger_branch() {
        let nested = TxnRequest { failure: vec![put("abc")], ..Default::default() };
        let nested = RequestOp { request: Some(Request::RequestTxn(nested)) };
        let txn = TxnRequest {
            success: vec![put("a"), nested],
            failure: vec![put("b")],
            ..Default::default()
        };
        assert_eq!(txn_cost(&txn), (256 + 1 + 2) + (256 + 3 + 2));
        assert_eq!(txn_cost(&TxnRequest::default()), 0);
    }
}
