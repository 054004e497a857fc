//! From the store's reply to a put, deletion or transaction to the client's response.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::TxnResponse;
use futures::future::{Either, ready};
use prost::Message;
use store::{Deferred, Outcome, SharedStore};

use super::long_range::LongRange;
use crate::member::Member;
use crate::member::model::caller::CallerId;
use crate::member::model::fault;
use crate::services::reply::Reply;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// The response to a request that was applied.
///
/// # Errors
/// `ResourceExhausted` when it is too large; the message says that the request was applied.
// Not an `async fn`: the store's reply is large, and would become part of every write's future.
pub(super) fn of_write(
    member: &Member,
    caller: CallerId,
    reply: store::Reply,
) -> impl Future<Output = Result<Reply, Failure>> {
    let frame = match reply {
        store::Reply::Put(mut response) => {
            member.complete(&mut response.header);
            Frame::encode(&response)
        }
        store::Reply::DeleteRange(mut response) => {
            member.complete(&mut response.header);
            Frame::encode(&response)
        }
        store::Reply::Txn(mut response) => {
            member.complete(&mut response.header);
            Frame::encode(&response)
        }
        store::Reply::Deferred(mut deferred) => {
            member.complete(deferred.header_mut());
            let applied_at = deferred.header_mut().map(|header| header.revision);
            return Either::Right(Box::pin(of_deferred(member, caller, deferred, applied_at)));
        }
        _ => return Either::Left(ready(Err(fault::mismatched_reply().into()))),
    };
    Either::Left(ready(Ok(Reply::Whole(frame))))
}

/// A response that is encoded while it is sent; `applied_at` is the revision of a write.
pub(super) async fn of_deferred(
    member: &Member,
    caller: CallerId,
    deferred: Box<Deferred>,
    applied_at: Option<i64>,
) -> Result<Reply, Failure> {
    Ok(Reply::Long(Box::new(LongRange::of_deferred(member, caller, deferred, applied_at).await?)))
}

/// Turns a deferred reply into [`store::Reply::Txn`]. For the member's own transactions, which read
/// one or two keys.
///
/// # Errors
/// Those of `outcome`; `Unavailable` when the transaction was applied but its rows cannot be read.
pub async fn whole_txn(store: Arc<SharedStore>, outcome: Outcome) -> Outcome {
    let Ok(store::Reply::Deferred(deferred)) = outcome else { return outcome };
    let read = host::task::spawn_blocking(move || deferred.into_pieces(&store)?.next(usize::MAX));
    let encoded = read.await.map_err(|_| Error::Stopped)?;
    let encoded = encoded.map_err(|error| Error::Unavailable(fault::read(error).to_string()))?;
    let response = TxnResponse::decode(encoded.unwrap_or_default());
    response.map(store::Reply::Txn).map_err(|_| fault::mismatched_reply())
}
