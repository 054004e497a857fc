//! Converts entries of etcd's WAL to Quorate commands.

use api::etcdserverpb::{AuthUserAddRequest, LeaseGrantRequest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::Message;
use store::{AuthInfo, AuthOp, Command, CommandId, LeaseId, Op, Origin, PasswordHash};

use super::messages::{Request, RequestHeader};

/// The shortest time to live that etcd grants with its own election timeout, seconds. It raises a shorter one
/// when it applies the command.
const LEASE_TTL_S_MIN: i64 = 2;

/// etcd's default bcrypt cost.
const BCRYPT_COST: u32 = 10;

/// Converts an entry's data to a command. Returns `None` if the entry does not change the v3 store.
pub(super) fn command_of(id: CommandId, data: Bytes) -> Option<Command> {
    // An entry may also hold an unwrapped v2 request, which is skipped.
    let request = Request::decode(data).ok().filter(|request| request.v2.is_none())?;
    let (origin, op) = op_of(request)?;
    Some(Command::with_origin(id, origin, op))
}

fn op_of(mut request: Request) -> Option<(Origin, Op)> {
    let client = Origin::Client(request.header.take().and_then(user));
    // The etcd member that accepted the request has already checked its permission.
    if let Some(request) = request.compaction {
        return Some((Origin::Member, Op::Compact(request)));
    }
    if let Some(request) = request.alarm {
        return Some((Origin::Member, Op::Alarm(request)));
    }
    // etcd 3.4 and 3.5 grant a lease to any client, even one without credentials.
    if let Some(request) = request.lease_grant {
        let ttl = request.ttl.max(LEASE_TTL_S_MIN);
        return Some((Origin::Member, Op::LeaseGrant(LeaseGrantRequest { ttl, ..request })));
    }
    let op = if let Some(request) = request.put {
        Op::Put(request)
    } else if let Some(request) = request.delete_range {
        Op::DeleteRange(request)
    } else if let Some(request) = request.txn {
        Op::Txn(request)
    } else if let Some(request) = request.lease_revoke {
        Op::LeaseRevoke(vec![LeaseId(request.id)])
    } else {
        return auth_op_of(request).map(|op| (client, Op::Auth(op)));
    };
    Some((client, op))
}

fn user(header: RequestHeader) -> Option<AuthInfo> {
    let RequestHeader { user, auth_revision } = header;
    (!user.is_empty()).then(|| AuthInfo { user: user.into(), revision: auth_revision })
}

fn auth_op_of(request: Request) -> Option<AuthOp> {
    Some(if request.auth_enable.is_some() {
        AuthOp::Enable
    } else if request.auth_disable.is_some() {
        AuthOp::Disable
    } else if let Some(request) = request.user_add {
        user_add(request)
    } else if let Some(request) = request.user_delete {
        AuthOp::UserDelete { name: request.name }
    } else if let Some(request) = request.user_change_password {
        let hashed_password = hashed(&request.password, &request.hashed_password);
        AuthOp::UserChangePassword { name: request.name, hashed_password }
    } else if let Some(request) = request.user_grant_role {
        AuthOp::UserGrantRole { user: request.user, role: request.role }
    } else if let Some(request) = request.user_revoke_role {
        AuthOp::UserRevokeRole { user: request.name, role: request.role }
    } else if let Some(request) = request.role_add {
        AuthOp::RoleAdd { name: request.name }
    } else if let Some(request) = request.role_delete {
        AuthOp::RoleDelete { name: request.role }
    } else if let Some(request) = request.role_grant_permission {
        AuthOp::RoleGrantPermission { role: request.name, permission: request.perm }
    } else {
        let request = request.role_revoke_permission?;
        AuthOp::RoleRevokePermission {
            role: request.role,
            key: request.key,
            range_end: request.range_end,
        }
    })
}

fn user_add(request: AuthUserAddRequest) -> AuthOp {
    let no_password = request.options.is_some_and(|options| options.no_password);
    let hashed_password = if no_password {
        PasswordHash::default()
    } else {
        hashed(&request.password, &request.hashed_password)
    };
    AuthOp::UserAdd { name: request.name, hashed_password, no_password }
}

/// Newer etcd releases log the password hash. Older ones log the plain password and hash it when applying.
fn hashed(password: &str, hash: &str) -> PasswordHash {
    let hash = if password.is_empty() {
        STANDARD.decode(hash).unwrap_or_default()
    } else {
        bcrypt::hash(password, BCRYPT_COST).unwrap_or_default().into_bytes()
    };
    PasswordHash(hash.into())
}
