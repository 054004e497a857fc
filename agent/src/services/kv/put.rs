//! Put: one key written, one revision.

use bytes::Bytes;
use store::{CommandKind, Op};

use super::response;
use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::member::model::fault;
use crate::services::reply::Reply;
use transport::rpc::status::Failure;

/// Answers a `PutRequest`.
///
/// # Errors
/// Those of [`store::check_put`], `PermissionDenied`, `RequestTooLarge`, `NoSpace`, and
/// those of a proposal.
pub async fn put(member: &Member, access: &Access, raw: Bytes) -> Result<Reply, Failure> {
    let command = member.command(access, CommandKind::Put, &raw)?;
    drop(raw);
    let Op::Put(request) = command.op() else { return Err(fault::mismatched_reply().into()) };
    store::check_put(request)?;
    access.check(member, |store, who| store.check_put_permitted(who, request)).await?;
    let response =
        response::of_write(member, access.caller(), member.propose(access, command).await?);
    response.await
}
