//! The KV and lease requests behind a queue. They run with the client's permissions, limits and quota.

use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::range_request::{SortOrder, SortTarget};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::response_op::Response;
use api::etcdserverpb::{
    Compare, DeleteRangeRequest, DeleteRangeResponse, LeaseGrantRequest, LeaseGrantResponse,
    PutRequest, RangeRequest, RangeResponse, RequestOp, ResponseHeader, TxnRequest, TxnResponse,
};
use bytes::{Buf, Bytes};
use prost::Message;
use tonic::Code;

use super::keys::Queue;
use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::member::model::fault;
use crate::services::{kv, lease};
use transport::rpc::frame::{Frame, PREFIX_BYTES};
use transport::rpc::status::Failure;

/// Replaces the error's code with `Unknown`. etcd's lock and election services use an internal client,
/// which keeps only an error's text.
pub fn unmapped(failure: impl Into<Failure>) -> Failure {
    Failure::new(Code::Unknown, failure.into().text)
}

/// Runs a transaction.
pub(super) async fn txn(
    member: &Member,
    access: &Access,
    request: &TxnRequest,
) -> Result<TxnResponse, Failure> {
    let reply = kv::txn(member, access, request.encode_to_vec().into()).await;
    answer(reply.map_err(unmapped)?.whole().await)
}

/// Grants a lease.
pub(super) async fn grant(
    member: &Member,
    access: &Access,
    ttl_s: i64,
) -> Result<LeaseGrantResponse, Failure> {
    let request = LeaseGrantRequest { ttl: ttl_s, id: 0 };
    answer(lease::grant(member, access, request.encode_to_vec().into()).await)
}

/// Deletes a key.
///
/// # Errors
/// Those of DeleteRange, with code `Unknown`.
pub async fn delete(
    member: &Member,
    access: &Access,
    key: Bytes,
) -> Result<DeleteRangeResponse, Failure> {
    let request = DeleteRangeRequest { key, ..Default::default() };
    let reply = kv::delete_range(member, access, request.encode_to_vec().into()).await;
    answer(reply.map_err(unmapped)?.whole().await)
}

/// Reads the first key of a queue at `revision` (0 for the current one).
///
/// # Errors
/// Those of Range, with code `Unknown`.
pub async fn first_of(
    member: &Member,
    access: &Access,
    queue: &Queue,
    revision: i64,
) -> Result<RangeResponse, Failure> {
    let request = RangeRequest { revision, ..one_of(queue, SortOrder::Ascend) };
    answer(kv::range_whole(member, access, request.encode_to_vec().into()).await)
}

/// Writes a key provided it was created at a revision; `None` when it was not.
///
/// # Errors
/// Those of a transaction, with code `Unknown`.
pub async fn put_if_created_at(
    member: &Member,
    access: &Access,
    revision: i64,
    put: PutRequest,
) -> Result<Option<ResponseHeader>, Failure> {
    let compare = vec![created_at(put.key.clone(), revision)];
    let success = vec![op(Request::RequestPut(put))];
    let response = txn(member, access, &TxnRequest { compare, success, failure: vec![] }).await?;
    Ok(response.succeeded.then_some(response.header.unwrap_or_default()))
}

/// Deletes a key provided it was created at a revision; nothing happens when it was not.
///
/// # Errors
/// Those of a transaction, with code `Unknown`.
pub async fn delete_if_created_at(
    member: &Member,
    access: &Access,
    revision: i64,
    key: Bytes,
) -> Result<ResponseHeader, Failure> {
    let response = txn(member, access, &deletion(key, revision)).await?;
    Ok(response.header.unwrap_or_default())
}

/// The transaction that deletes a key provided it was created at a revision.
pub(super) fn deletion(key: Bytes, revision: i64) -> TxnRequest {
    let delete = DeleteRangeRequest { key: key.clone(), ..Default::default() };
    TxnRequest {
        compare: vec![created_at(key, revision)],
        success: vec![op(Request::RequestDeleteRange(delete))],
        failure: vec![],
    }
}

/// As [`deletion`], except that nothing happens if the key is the first of its queue.
pub(super) fn deletion_unless_first(queue: &Queue, key: Bytes, revision: i64) -> TxnRequest {
    let none_is_older = Compare {
        range_end: queue.end.clone(),
        result: CompareResult::Greater.into(),
        ..created_at(queue.prefix.clone(), revision - 1)
    };
    TxnRequest {
        compare: vec![none_is_older],
        success: vec![],
        failure: vec![op(Request::RequestTxn(deletion(key, revision)))],
    }
}

/// The key of a queue that was created first or last.
pub(super) fn one_of(queue: &Queue, order: SortOrder) -> RangeRequest {
    RangeRequest {
        key: queue.prefix.clone(),
        range_end: queue.end.clone(),
        limit: 1,
        sort_order: order as i32,
        sort_target: SortTarget::Create as i32,
        ..Default::default()
    }
}

/// Whether a key was created at a revision; 0 for one that does not exist.
pub(super) fn created_at(key: Bytes, revision: i64) -> Compare {
    equal(key, CompareTarget::Create, TargetUnion::CreateRevision(revision))
}

/// Whether a key was changed last at a revision; 0 for one that does not exist.
pub fn modified_at(key: Bytes, revision: i64) -> Compare {
    equal(key, CompareTarget::Mod, TargetUnion::ModRevision(revision))
}

fn equal(key: Bytes, target: CompareTarget, to: TargetUnion) -> Compare {
    Compare {
        key,
        result: CompareResult::Equal.into(),
        target: target.into(),
        target_union: Some(to),
        ..Default::default()
    }
}

/// Wraps `request` as an operation of a transaction.
pub fn op(request: Request) -> RequestOp {
    RequestOp { request: Some(request) }
}

/// The answer to an operation of a transaction that was a range.
pub(super) fn range_at(response: &TxnResponse, at: usize) -> Result<&RangeResponse, Failure> {
    match response.responses.get(at).and_then(|response| response.response.as_ref()) {
        Some(Response::ResponseRange(range)) => Ok(range),
        _ => Err(fault::mismatched_reply().into()),
    }
}

fn answer<A: Message + Default>(outcome: Result<Frame, Failure>) -> Result<A, Failure> {
    let mut bytes = outcome.map_err(unmapped)?.into_bytes();
    bytes.advance(PREFIX_BYTES);
    Ok(A::decode(bytes).expect("encoded by this member a moment ago"))
}
