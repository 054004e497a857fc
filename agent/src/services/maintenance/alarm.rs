//! Alarm: list, raise, clear.

use api::Error;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmMember, AlarmRequest, AlarmResponse, AlarmType};
use bytes::Bytes;
use store::{Op, Reply};

use crate::member::admit::admission::admit_voter;
use crate::member::identify::auth::Access;
use crate::member::model::fault;
use crate::member::{Member, decode};
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

/// Answers an `AlarmRequest`. Without a quorum a list is this member's view, so that alarms can be seen then.
///
/// # Errors
/// Those of a proposal; `PermissionDenied` for raising and clearing without the root role.
pub async fn alarm(member: &Member, access: &Access, raw: Bytes) -> Result<Frame, Failure> {
    let request: AlarmRequest = decode(raw)?;
    let mut response = match AlarmAction::try_from(request.action) {
        Ok(AlarmAction::Get) => {
            member.catch_up().await;
            list(member, request.alarm)
        }
        Ok(AlarmAction::Activate | AlarmAction::Deactivate) => {
            change(member, access, request).await?
        }
        // etcd ignores an unknown action and returns an empty response.
        Err(_) => AlarmResponse::default(),
    };
    member.complete(&mut response.header);
    Ok(Frame::encode(&response))
}

fn list(member: &Member, of_type: i32) -> AlarmResponse {
    let mut alarms = member.store.read(|store| store.alarms());
    alarms.retain(|alarm| of_type == AlarmType::None as i32 || alarm.alarm == of_type);
    AlarmResponse { header: Some(member.header()), alarms }
}

/// Clears one alarm for an internal caller, without a permission check.
///
/// # Errors
/// Those of a proposal, and `NotSupportedForLearner`.
pub async fn disarm(member: &Member, alarm: &AlarmMember) -> Result<(), Error> {
    let request = AlarmRequest {
        action: AlarmAction::Deactivate.into(),
        member_id: alarm.member_id,
        alarm: alarm.alarm,
    };
    admit_voter(member)?;
    settled(member.node.propose_op(Op::Alarm(request)).await?).map(drop)
}

async fn change(
    member: &Member,
    access: &Access,
    request: AlarmRequest,
) -> Result<AlarmResponse, Error> {
    admit_voter(member)?;
    access.check_root(member).await?;
    let command = member.command_of(access, Op::Alarm(request))?;
    settled(member.propose(access, command).await?)
}

fn settled(reply: Reply) -> Result<AlarmResponse, Error> {
    match reply {
        Reply::Alarm(response) => Ok(response),
        _ => Err(fault::mismatched_reply()),
    }
}
