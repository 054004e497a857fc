//! Changing users and roles: through the log, in the caller's name.

use api::Error;
use api::etcdserverpb::ResponseHeader;
use store::{AuthOp, Op, Reply};

use crate::member::Member;
use crate::member::identify::auth::Access;
use crate::member::model::fault;

/// Longest name of a user or role, in bytes: in a backup it is a key of a bucket (etcd ends its
/// process when it is given a longer one).
const NAME_BYTES_MAX: usize = bolt::KEY_BYTES_MAX;

/// Refuses a name that no backup could hold.
///
/// # Errors
/// `RequestTooLarge`.
pub(super) fn check_name(name: &str) -> Result<(), Error> {
    if name.len() > NAME_BYTES_MAX { Err(Error::RequestTooLarge) } else { Ok(()) }
}

/// Proposes an auth change and returns the response header, which is all that most responses contain.
///
/// # Errors
/// The error from applying the change, and those of a proposal.
pub(in crate::services) async fn propose(
    member: &Member,
    access: &Access,
    op: AuthOp,
) -> Result<Option<ResponseHeader>, Error> {
    access.check_root(member).await?;
    let command = member.command_of(access, Op::Auth(op))?;
    match member.propose(access, command).await? {
        Reply::Auth(mut reply) => {
            member.complete(&mut reply.header);
            Ok(reply.header)
        }
        _ => Err(fault::mismatched_reply()),
    }
}
