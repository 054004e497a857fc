//! Txn: compare, then act. One that only reads does not enter the log.

use api::etcdserverpb::TxnRequest;
use api::etcdserverpb::request_op::Request;
use bytes::Bytes;
use store::{Command, CommandKind, Op, QuickReadLimits};

use super::{range, response};
use crate::member::Member;
use crate::member::admit::admission;
use crate::member::admit::fairness::Fairness;
use crate::member::identify::auth::Access;
use crate::member::model::caller::{CallerId, Size};
use crate::member::model::fault;
use crate::metrics::request_stages::{self, Stage};
use crate::services::reply::Reply;
use transport::backlog;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers a `TxnRequest`.
///
/// # Errors
/// Those of [`store::check_txn`], `PermissionDenied`, `RequestTooLarge`, `NoSpace`, and
/// those of a proposal.
pub async fn txn(member: &Member, access: &Access, raw: Bytes) -> Result<Reply, Failure> {
    store::check_txn_size(&raw, member.limits.txn_ops_max)?;
    let command = member.command(access, CommandKind::Txn, &raw)?;
    drop(raw);
    let Op::Txn(request) = command.op() else { return Err(fault::mismatched_reply().into()) };
    store::check_txn(request, member.limits.txn_ops_max)?;
    if let Some(serializable) = read_only(request) {
        request_stages::only_reads();
        return Box::pin(read(member, access, command, serializable)).await;
    }
    access.check(member, |store, who| store.check_txn_permitted(who, request)).await?;
    let response =
        response::of_write(member, access.caller(), member.propose(access, command).await?);
    response.await
}

/// Whether a transaction only reads, and if so whether all its reads are serializable. A nested
/// transaction makes it a write even when it reads only, as in etcd.
fn read_only(request: &TxnRequest) -> Option<bool> {
    let mut serializable = true;
    for op in request.success.iter().chain(&request.failure) {
        match &op.request {
            Some(Request::RequestRange(range)) => serializable &= range.serializable,
            _ => return None,
        }
    }
    Some(serializable)
}

async fn read(
    member: &Member,
    access: &Access,
    command: Command,
    serializable: bool,
) -> Result<Reply, Failure> {
    admission::admit_read(member, serializable)?;
    if !serializable {
        member.read_index().await?;
    }
    let question = command.clone();
    let right = access.permit(member, move |store, who| match question.op() {
        Op::Txn(request) => store.check_txn_permitted(who, request),
        _ => unreachable!("checked by the caller"),
    })?;
    request_stages::passed(Stage::Checks);
    let reply = match look(member, access.caller(), command).await? {
        store::Reply::Txn(response) => Reply::Whole(Frame::encode(&response)),
        store::Reply::Deferred(deferred) => {
            response::of_deferred(member, access.caller(), deferred, None).await?
        }
        _ => return Err(fault::mismatched_reply().into()),
    };
    request_stages::passed(Stage::Read);
    right.confirm(member)?;
    Ok(reply)
}

/// Small if a read-only transaction names only single keys.
fn read_size(request: &TxnRequest) -> Size {
    let compares_range = request.compare.iter().any(|compare| !compare.range_end.is_empty());
    let lists = request.success.iter().chain(&request.failure).any(|op| {
        matches!(&op.request, Some(Request::RequestRange(range)) if !range.range_end.is_empty())
    });
    if compares_range || lists { Size::Large } else { Size::Small }
}

async fn look(
    member: &Member,
    caller: CallerId,
    command: Command,
) -> Result<store::Reply, Failure> {
    let Op::Txn(request) = command.op() else { unreachable!("checked by the caller") };
    // A longer response must wait for its caller's turn.
    let limits = range::quick_limits();
    let bytes_max = limits.bytes_max.min(Fairness::long_bytes());
    let quick =
        member.store.txn_quick(request, &member.header(), QuickReadLimits { bytes_max, ..limits });
    if let Some(reply) = quick.map_err(fault::read)? {
        member.metrics.store.read_only_txn(request, &reply);
        return Ok(reply);
    }
    let turn = member.fairness.read_turn(caller, read_size(request)).await;
    let (store, header) = (member.store.clone(), member.header());
    let metrics = member.metrics.store.clone();
    let response = host::task::spawn_blocking(move || {
        let _turn = turn;
        match command.op() {
            Op::Txn(request) => store
                .txn_read_only(request, &header, backlog::whole_bytes())
                .inspect(|reply| metrics.read_only_txn(request, reply)),
            _ => unreachable!("checked by the caller"),
        }
    });
    Ok(response.await.map_err(|_| api::Error::Stopped)?.map_err(fault::read)?)
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::{PutRequest, RangeRequest, RequestOp};

    use super::*;

    fn op(request: Request) -> RequestOp {
        RequestOp { request: Some(request) }
    }

    fn range(serializable: bool) -> RequestOp {
        op(Request::RequestRange(RangeRequest { serializable, ..Default::default() }))
    }

    fn txn(success: Vec<RequestOp>, failure: Vec<RequestOp>) -> TxnRequest {
        TxnRequest { success, failure, ..Default::default() }
    }

    #[test]
    fn one_linearizable_range_makes_the_whole_transaction_linearizable() {
        assert_eq!(read_only(&txn(vec![range(true)], vec![range(true)])), Some(true));
        assert_eq!(read_only(&txn(vec![range(true)], vec![range(false)])), Some(false));
    }

    #[test]
    fn transaction_with_a_non_range_operation_goes_through_raft() {
        let put = op(Request::RequestPut(PutRequest::default()));
        let nested = op(Request::RequestTxn(txn(vec![range(true)], vec![])));
        for other in [put, nested, RequestOp::default()] {
            assert_eq!(read_only(&txn(vec![range(true)], vec![other])), None);
        }
    }

    #[test]
    fn an_empty_transaction_reads_nothing_and_writes_nothing() {
        assert_eq!(read_only(&TxnRequest::default()), Some(true));
    }
}
