//! What a v3 request asks for, read from its message. Only keys and names are taken.

use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    AlarmRequest, AuthRoleGrantPermissionRequest, AuthRoleRevokePermissionRequest,
    AuthUserGrantRoleRequest, CompactionRequest, DeleteRangeRequest, DowngradeRequest,
    LeaseGrantRequest, MemberAddRequest, MemberUpdateRequest, RangeRequest, TxnRequest,
};
use api::limits::LimitValues;
use api::v3electionpb::ResignRequest;
use bytes::Bytes;
use client::audit::KeyAction;
use client::limits::{LimitRemoveRequest, LimitSetRequest};
use prost::{DecodeError, Message};
use transport::rpc::method::Method;

use crate::member::model::audit_event::{AuditClass, AuditEvent};

/// The first field of the many requests that begin with a key or a name. Later fields, such as a password, are skipped.
#[derive(Message)]
struct Named {
    #[prost(bytes = "bytes", tag = "1")]
    name: Bytes,
}

/// The first field of the requests that begin with the ID of a member or lease.
#[derive(Message)]
struct Numbered {
    #[prost(uint64, tag = "1")]
    id: u64,
}

/// Adds the keys and names of `message` to `event`. A malformed message adds nothing.
pub(super) fn describe(event: &mut AuditEvent, method: Method, message: Bytes, txn_ops_max: usize) {
    if method == Method::Txn && store::check_txn_size(&message, txn_ops_max).is_err() {
        return;
    }
    // The handler has failed on the same bytes, and the line has that result.
    let _ =
        add_keys(event, method, message.clone()).and_then(|()| add_target(event, method, message));
}

fn add_keys(event: &mut AuditEvent, method: Method, message: Bytes) -> Result<(), DecodeError> {
    let none = Bytes::new();
    match method {
        Method::Range | Method::RangeStream => {
            let range = RangeRequest::decode(message)?;
            event.add_keys(KeyAction::Get, range.key, range.range_end);
        }
        Method::DeleteRange => {
            let range = DeleteRangeRequest::decode(message)?;
            event.add_keys(KeyAction::Delete, range.key, range.range_end);
        }
        Method::Put | Method::Lock | Method::ElectionCampaign => {
            event.add_keys(KeyAction::Put, Named::decode(message)?.name, none);
        }
        Method::Unlock => event.add_keys(KeyAction::Delete, Named::decode(message)?.name, none),
        Method::ElectionLeader | Method::ElectionObserve => {
            event.add_keys(KeyAction::Get, Named::decode(message)?.name, none);
        }
        // Both begin with the leader's key.
        Method::ElectionProclaim | Method::ElectionResign => {
            let action =
                if method == Method::ElectionResign { KeyAction::Delete } else { KeyAction::Put };
            event.add_keys(
                action,
                ResignRequest::decode(message)?.leader.unwrap_or_default().key,
                none,
            );
        }
        Method::Txn => {
            add_txn(event, TxnRequest::decode(message)?);
            if event.keys.iter().all(|key| key.action == KeyAction::Get) {
                event.class = AuditClass::Read;
            }
        }
        _ => {}
    }
    Ok(())
}

/// Adds both branches, since it is not known which one was or would be taken.
fn add_txn(event: &mut AuditEvent, txn: TxnRequest) {
    for op in txn.success.into_iter().chain(txn.failure).filter_map(|op| op.request) {
        match op {
            Request::RequestRange(range) => {
                event.add_keys(KeyAction::Get, range.key, range.range_end)
            }
            Request::RequestPut(put) => event.add_keys(KeyAction::Put, put.key, Bytes::new()),
            Request::RequestDeleteRange(range) => {
                event.add_keys(KeyAction::Delete, range.key, range.range_end)
            }
            Request::RequestTxn(nested) => add_txn(event, nested),
        }
    }
    for compare in txn.compare {
        event.add_keys(KeyAction::Get, compare.key, compare.range_end);
    }
}

fn add_target(event: &mut AuditEvent, method: Method, message: Bytes) -> Result<(), DecodeError> {
    let name =
        || Named::decode(message.clone()).map(|it| String::from_utf8_lossy(&it.name).into_owned());
    let id = || Numbered::decode(message.clone()).map(|it| it.id);
    match method {
        Method::Authenticate
        | Method::UserAdd
        | Method::UserGet
        | Method::UserDelete
        | Method::UserChangePassword => {
            event.add_target("user", name()?);
        }
        Method::RoleAdd | Method::RoleGet | Method::RoleDelete => event.add_target("role", name()?),
        Method::UserGrantRole | Method::UserRevokeRole => {
            let request = AuthUserGrantRoleRequest::decode(message)?;
            event.add_target("user", request.user);
            event.add_target("role", request.role);
        }
        Method::RoleGrantPermission => {
            let request = AuthRoleGrantPermissionRequest::decode(message)?;
            let permission = request.perm.unwrap_or_default();
            event.add_target("role", request.name);
            event.add_target("permission", permission.perm_type().as_str_name());
            event.add_target_range(&permission.key, &permission.range_end);
        }
        Method::RoleRevokePermission => {
            let request = AuthRoleRevokePermissionRequest::decode(message)?;
            event.add_target("role", request.role);
            event.add_target_range(&request.key, &request.range_end);
        }
        Method::MemberAdd => {
            MemberAddRequest::decode(message)?
                .peer_ur_ls
                .iter()
                .for_each(|url| event.add_target("peer URL", url));
        }
        Method::MemberUpdate => {
            let request = MemberUpdateRequest::decode(message)?;
            event.add_target("member", format_args!("{:x}", request.id));
            request.peer_ur_ls.iter().for_each(|url| event.add_target("peer URL", url));
        }
        Method::MemberRemove | Method::MemberPromote | Method::MoveLeader => {
            event.add_target("member", format_args!("{:x}", id()?));
        }
        Method::LeaseRevoke | Method::LeaseTimeToLive => {
            event.add_target("lease", format_args!("{:016x}", id()?))
        }
        Method::LeaseGrant => event
            .add_target("lease", format_args!("{:016x}", LeaseGrantRequest::decode(message)?.id)),
        Method::Compact => {
            event.add_target("revision", CompactionRequest::decode(message)?.revision)
        }
        Method::Usage => event.add_target("prefix", name()?),
        Method::LimitSet => {
            let request = LimitSetRequest::decode(message)?;
            event.add_limit(&request.target, request.values);
        }
        Method::LimitRemove => {
            event.add_limit(&LimitRemoveRequest::decode(message)?.target, LimitValues::default());
        }
        Method::Downgrade => {
            let request = DowngradeRequest::decode(message)?;
            event.add_target(request.action().as_str_name(), &request.version);
        }
        Method::Alarm => {
            let request = AlarmRequest::decode(message)?;
            event.add_target(request.action().as_str_name(), request.alarm().as_str_name());
            if request.action() == AlarmAction::Get {
                event.class = AuditClass::Routine;
            }
        }
        _ => {}
    }
    Ok(())
}
