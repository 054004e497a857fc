//! Writing: one command in the log for each request.

use bytes::Bytes;
use store::v2::{Error, ErrorCode, Event, Index, Request, Write, json};
use store::{Op, Reply};
use transport::backlog::MemoryPermit;

use super::access::{Permission, Principal, refused};
use super::{Answer, first_index};
use crate::member::Member;
use crate::member::admit::{admission, quota};
use crate::member::execute::v2::now;
use crate::member::handle::proposal::Rechecked;
use crate::member::identify::auth::Access;
use crate::member::model::caller::CallerId;
use crate::member::model::fault;

/// Bytes of directory paths that one write may create. Each directory stores its whole path, so a
/// long, deep key takes up to 128 times its length.
const DIRECTORY_BYTES_MAX: usize = 512 << 10;

/// Answers a write; `tells_values` is false when the client wants none back. `permission` is the one with which the
/// request was admitted, and is checked again after the wait in the fair queue.
///
/// # Errors
/// Those of the tree; `Unauthorized`; `RaftInternal` with `RequestTooLarge`, `NoSpace` and those of a proposal.
pub async fn write(
    member: &Member,
    principal: &Principal,
    permission: Option<Permission<'_>>,
    caller: CallerId,
    write: Write,
    tells_values: bool,
) -> Result<Answer, Error> {
    admission::admit_voter(member).map_err(|error| member.unprocessed(error))?;
    admission::check_not_corrupt(member).await?;
    check_directories(member, &write)?;
    let access =
        if let Principal::V3(access) = principal { access.clone() } else { Access::open() };
    let access = &access.with_caller(caller);
    let command_of = |op: Op| match principal {
        Principal::V3(_) => member.command_of(access, op),
        // The state machine knows only v3 users. It would reject a v2 user's write as anonymous.
        Principal::Guest | Principal::User { .. } | Principal::Operator => {
            member.authorized_command(op)
        }
    };
    let request = Request { at: now(), write };
    let reservation = first_index::reservation(member, &request);
    let command = command_of(Op::V2(request))?;
    if let Some(op) = reservation {
        Box::pin(member.propose(access, command_of(op)?)).await.map_err(refused)?;
    }
    let is_still_permitted = |member: &Member| match permission {
        Some(permission) => {
            principal.check(member, permission).map_err(|_| api::Error::PermissionDenied)
        }
        None => Ok(()),
    };
    match member
        .propose_through(Rechecked(is_still_permitted), access, command)
        .await
        .map_err(refused)?
    {
        Reply::V2(outcome) => Ok(answer(&*outcome?, tells_values).await),
        _ => Err(fault::mismatched_reply().into()),
    }
}

/// Refuses a write that would create more than [`DIRECTORY_BYTES_MAX`] of directories, with `InvalidField`.
fn check_directories(member: &Member, write: &Write) -> Result<(), Error> {
    let bytes = quota::directory_bytes(member, write);
    if bytes > DIRECTORY_BYTES_MAX {
        let cause = format!(
            "the paths of the directories above this key would take {bytes} bytes, and one write \
             may create {DIRECTORY_BYTES_MAX}; use a shorter or shallower key"
        );
        return Err(Error::new(ErrorCode::InvalidField, cause, Index(0)));
    }
    Ok(())
}

/// The response to an applied write. It lacks the values when there is no memory for them.
async fn answer(event: &Event, tells_values: bool) -> Answer {
    let json = if tells_values || event.action.removes() { event_json(event).await } else { None };
    let json = json.unwrap_or_else(|| json::acknowledgement(event.action).into());
    Answer {
        is_creation: event.is_creation(),
        index: event.index(),
        path: Some(event.path.clone()),
        json,
    }
}

/// An event as JSON, within the memory limit for responses; `None` when slow clients hold it all.
pub async fn event_json(event: &Event) -> Option<Bytes> {
    let json = json::event(event);
    let bytes = json.len();
    if let Some(permit) = MemoryPermit::try_take(bytes) {
        return Some(permit.hold(json.into()));
    }
    drop(json);
    let permit = Box::pin(MemoryPermit::take(bytes)).await.ok()?;
    Some(permit.hold(json::event(event).into()))
}
