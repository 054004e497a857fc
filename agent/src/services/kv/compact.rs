//! Compact: history below a revision becomes unreadable at once; its rows are removed in the background.

use api::etcdserverpb::{CompactionRequest, CompactionResponse};
use bytes::Bytes;
use store::{CommandKind, Op, Reply};

use crate::member::Member;
use crate::member::admit::admission;
use crate::member::identify::auth::Access;
use crate::member::model::fault;
use transport::rpc::frame::Frame;
use transport::rpc::method::Method;
use transport::rpc::status::Failure;

/// Answers a `CompactionRequest`; with `physical` only when this member has removed the rows, or keeps them
/// only for a running snapshot.
///
/// # Errors
/// `Compacted`, `FutureRevision`, and those of a proposal.
pub async fn compact(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    access.check_root(member).await?;
    let command = member.command(access, CommandKind::Compact, &raw)?;
    let Op::Compact(request) = *command.op() else { return Err(fault::mismatched_reply().into()) };
    let reply = member.propose(access, command).await?;
    Ok(Frame::encode(&finish(member, request, reply).await?))
}

/// Compacts for an internal caller, without a permission check.
///
/// # Errors
/// As [`compact`], and `NotSupportedForLearner`, which gRPC clients already get at admission.
pub async fn compact_to(
    member: &Member,
    request: CompactionRequest,
) -> Result<CompactionResponse, Failure> {
    admission::admit(member, Method::Compact, false).await?;
    let reply = member.node.propose_op(Op::Compact(request)).await?;
    finish(member, request, reply).await
}

async fn finish(
    member: &Member,
    CompactionRequest { revision, physical }: CompactionRequest,
    reply: Reply,
) -> Result<CompactionResponse, Failure> {
    let Reply::Compact(mut response) = reply else { return Err(fault::mismatched_reply().into()) };
    if physical {
        member.applied.removed_up_to(revision).await;
    }
    member.complete(&mut response.header);
    Ok(response)
}
