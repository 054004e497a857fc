//! `--experimental-serializable-ordering`: reads through this proxy never go back in revision, although
//! each may reach another member.

use std::sync::atomic::{AtomicI64, Ordering};

use api::etcdserverpb::request_op::Request as Operation;
use api::etcdserverpb::{RangeRequest, TxnRequest};
use bytes::Bytes;
use http::{Request, Response};
use prost::Message;
use tonic::Code;
use transport::rpc::method::Method;
use transport::rpc::request_body::RequestBody;
use transport::rpc::response_body::Answer;
use transport::rpc::{read_message, status};

use super::messages::REQUEST_BYTES_MAX;
use super::namespace::TXN_OPS_MAX;
use super::reads::unary;
use super::reply::Reply;

const STALE: &str = "grpc-proxy: the members that answered are behind an earlier response; retry";

/// The highest revision that a `Range` or `Txn` response has shown to a client.
#[derive(Default)]
pub struct RevisionFloor(AtomicI64);

impl RevisionFloor {
    /// Makes a `Range` or `Txn` call through `send`. A read that a lagging member answered is repeated
    /// once, as a linearizable read.
    pub async fn call<F>(
        &self,
        method: Method,
        request: Request<RequestBody>,
        send: impl Fn(Request<RequestBody>) -> F,
    ) -> Response<Answer>
    where
        F: Future<Output = Response<Answer>>,
    {
        let (head, mut body) = request.into_parts();
        let message = match read_message::read(&mut body, REQUEST_BYTES_MAX).await {
            Ok(message) => message,
            Err(failure) => return status::failure(failure.code, &failure.text),
        };
        let floor = self.0.load(Ordering::Acquire);
        let is_stale = |reply: &Reply| reply.revision().is_some_and(|revision| revision < floor);
        let mut reply = Reply::of(send(unary(head.clone(), message.clone())).await).await;
        if is_stale(&reply)
            && let Some((again, is_linearizable)) = linearized(method, message)
        {
            reply = Reply::of(send(unary(head, again)).await).await;
            // A linearizable read is below the floor only after a restore, and is right then.
            if !is_linearizable && is_stale(&reply) {
                return status::failure(Code::Unavailable, STALE);
            }
        }
        self.0.fetch_max(reply.revision().unwrap_or(0), Ordering::AcqRel);
        reply.answer().expect("the reply is not shared")
    }
}

/// The request with all its reads linearizable, and whether it has any: a transaction of comparisons alone
/// stays serializable. `None` for a request that may write, which must not be repeated.
fn linearized(method: Method, message: Bytes) -> Option<(Bytes, bool)> {
    if method == Method::Range {
        let range = RangeRequest { serializable: false, ..RangeRequest::decode(message).ok()? };
        return Some((range.encode_to_vec().into(), true));
    }
    store::check_txn_size(&message, TXN_OPS_MAX).ok()?;
    let mut txn = TxnRequest::decode(message).ok()?;
    let has_reads = linearize(&mut txn)?;
    Some((txn.encode_to_vec().into(), has_reads))
}

/// The decoder's recursion limit bounds the depth.
fn linearize(txn: &mut TxnRequest) -> Option<bool> {
    let mut has_reads = false;
    for operation in txn.success.iter_mut().chain(&mut txn.failure) {
        match operation.request.as_mut()? {
            Operation::RequestRange(range) => (range.serializable, has_reads) = (false, true),
            Operation::RequestTxn(nested) => has_reads |= linearize(nested)?,
            Operation::RequestPut(_) | Operation::RequestDeleteRange(_) => return None,
        }
    }
    Some(has_reads)
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::{PutRequest, RangeResponse, RequestOp, ResponseHeader};
    use transport::rpc::frame::{Frame, PREFIX_BYTES};

    use super::*;

    /// The revision that a client sees when the member is at `local` and the cluster at 9.
    async fn read(floor: &RevisionFloor, local: i64) -> Option<i64> {
        let member = |request: Request<RequestBody>| async move {
            let RequestBody::Whole(frame) = request.into_body() else { panic!("buffered") };
            let range = RangeRequest::decode(&frame[PREFIX_BYTES..]).expect("a range");
            let revision = if range.serializable { local } else { 9 };
            let header = Some(ResponseHeader { revision, ..Default::default() });
            let response = RangeResponse { header, ..Default::default() };
            status::with_body(Answer::Unary(Frame::encode(&response)))
        };
        let range = RangeRequest { serializable: true, ..Default::default() };
        let request = Request::new(RequestBody::Whole(Frame::encode(&range).into_bytes()));
        Reply::of(floor.call(Method::Range, request, member).await).await.revision()
    }

    #[tokio::test]
    async fn a_read_from_a_lagging_member_is_repeated_as_linearizable() {
        let floor = RevisionFloor::default();
        for (local, seen) in [(5, 5), (5, 5), (7, 7), (6, 9), (8, 9)] {
            assert_eq!(read(&floor, local).await, Some(seen), "the member is at {local}");
        }
    }

    #[test]
    fn a_transaction_that_may_write_is_never_repeated() {
        let with = |operation| TxnRequest {
            failure: vec![RequestOp { request: Some(operation) }],
            ..Default::default()
        };
        let nested = |operation| with(Operation::RequestTxn(with(operation)));
        assert_eq!(linearize(&mut nested(Operation::RequestPut(PutRequest::default()))), None);
        let mut reads = nested(Operation::RequestRange(RangeRequest::default()));
        assert_eq!(linearize(&mut reads), Some(true));
    }
}
