//! DeleteRange: deletes all keys of a range in one revision.

use bytes::Bytes;
use store::{CommandKind, Op};

use super::response;
use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::member::model::fault;
use crate::services::reply::Reply;
use transport::rpc::status::Failure;

/// Answers a `DeleteRangeRequest`.
///
/// # Errors
/// Those of [`store::check_delete_range`], `PermissionDenied`, `RequestTooLarge`, and those of a
/// proposal.
pub async fn delete_range(member: &Member, access: &Access, raw: Bytes) -> Result<Reply, Failure> {
    let command = member.command(access, CommandKind::DeleteRange, &raw)?;
    drop(raw);
    let Op::DeleteRange(request) = command.op() else {
        return Err(fault::mismatched_reply().into());
    };
    store::check_delete_range(request)?;
    access.check(member, |store, who| store.auth().check_delete_range(who, request)).await?;
    let response =
        response::of_write(member, access.caller(), member.propose(access, command).await?);
    response.await
}
