//! Operations on users and roles, and their encoding in the raft log. The log holds only password hashes, never
//! passwords (CVE-2021-28235).

use api::authpb;
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleGrantPermissionRequest,
    AuthRoleRevokePermissionRequest, AuthUserDeleteRequest, AuthUserGrantRoleRequest,
    AuthUserRevokeRoleRequest,
};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;

use super::user::{PasswordHash, User};
use crate::model::command::CommandError;

/// An operation on users and roles.
#[derive(Clone, Debug, PartialEq)]
pub enum AuthOp {
    /// Enable authentication.
    Enable,
    /// Disable authentication.
    Disable,
    /// Add a user.
    UserAdd {
        /// The user name.
        name: String,
        /// The password hash; ignored with `no_password`.
        hashed_password: PasswordHash,
        /// The user can authenticate only with a client certificate.
        no_password: bool,
    },
    /// Delete a user.
    UserDelete {
        /// The user name.
        name: String,
    },
    /// Change a user's password.
    UserChangePassword {
        /// The user name.
        name: String,
        /// The new hash; ignored for a user that was added without password.
        hashed_password: PasswordHash,
    },
    /// Give a user a role.
    UserGrantRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// Revoke a role from a user.
    UserRevokeRole {
        /// The user.
        user: String,
        /// The role.
        role: String,
    },
    /// Add a role.
    RoleAdd {
        /// The role name.
        name: String,
    },
    /// Delete a role and revoke it from all users.
    RoleDelete {
        /// The role name.
        name: String,
    },
    /// Grant a permission to a role.
    RoleGrantPermission {
        /// The role.
        role: String,
        /// The permission; `None` if the client omitted it, which is rejected.
        permission: Option<authpb::Permission>,
    },
    /// Revoke a permission from a role.
    RoleRevokePermission {
        /// The role.
        role: String,
        /// Key of the permission.
        key: Bytes,
        /// Range end of the permission, exactly as granted.
        range_end: Bytes,
    },
    /// A user's password was verified. Replicated so that every member accepts the token.
    Authenticate {
        /// The user.
        name: String,
        /// The issued token; empty with JWT tokens, which need no replication. Never printed in logs.
        simple_token: Token,
        /// The auth revision at which the password was verified. If the revision has changed since, the result is
        /// `AuthOldRevision` and the proposer verifies the password again.
        checked_revision: u64,
    },
}

/// A simple token. `Debug` output omits the value.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Token(pub String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token")
    }
}

/// First byte of the body. Numbers are never reused.
const ENABLE: u8 = 1;
const DISABLE: u8 = 2;
const USER_ADD: u8 = 3;
const USER_DELETE: u8 = 4;
const USER_CHANGE_PASSWORD: u8 = 5;
const USER_GRANT_ROLE: u8 = 6;
const USER_REVOKE_ROLE: u8 = 7;
const ROLE_ADD: u8 = 8;
const ROLE_DELETE: u8 = 9;
const ROLE_GRANT_PERMISSION: u8 = 10;
const ROLE_REVOKE_PERMISSION: u8 = 11;
const AUTHENTICATE: u8 = 12;

impl AuthOp {
    /// Encodes the command body: one byte for the operation, then its payload, usually an etcd protobuf message.
    pub(crate) fn encode(&self) -> Bytes {
        match self.clone() {
            Self::Enable => Bytes::from_static(&[ENABLE]),
            Self::Disable => Bytes::from_static(&[DISABLE]),
            Self::UserAdd { name, hashed_password, no_password } => {
                let user = User { name, password: hashed_password, no_password, roles: vec![] };
                body(USER_ADD, &user.to_message())
            }
            Self::UserDelete { name } => body(USER_DELETE, &AuthUserDeleteRequest { name }),
            Self::UserChangePassword { name, hashed_password } => {
                let user = User { name, password: hashed_password, ..User::default() };
                body(USER_CHANGE_PASSWORD, &user.to_message())
            }
            Self::UserGrantRole { user, role } => {
                body(USER_GRANT_ROLE, &AuthUserGrantRoleRequest { user, role })
            }
            Self::UserRevokeRole { user, role } => {
                body(USER_REVOKE_ROLE, &AuthUserRevokeRoleRequest { name: user, role })
            }
            Self::RoleAdd { name } => body(ROLE_ADD, &AuthRoleAddRequest { name }),
            Self::RoleDelete { name } => body(ROLE_DELETE, &AuthRoleDeleteRequest { role: name }),
            Self::RoleGrantPermission { role, permission } => {
                let request = AuthRoleGrantPermissionRequest { name: role, perm: permission };
                body(ROLE_GRANT_PERMISSION, &request)
            }
            Self::RoleRevokePermission { role, key, range_end } => {
                let request = AuthRoleRevokePermissionRequest { role, key, range_end };
                body(ROLE_REVOKE_PERMISSION, &request)
            }
            Self::Authenticate { name, simple_token, checked_revision } => {
                let mut buffer = BytesMut::new();
                buffer.put_u8(AUTHENTICATE);
                buffer.put_u64_le(checked_revision);
                let name_bytes = u32::try_from(name.len()).expect("requests are far below 4 GiB");
                buffer.put_u32_le(name_bytes);
                buffer.put_slice(name.as_bytes());
                buffer.put_slice(simple_token.0.as_bytes());
                buffer.freeze()
            }
        }
    }

    /// The inverse of [`Self::encode`].
    pub(crate) fn decode(mut bytes: Bytes) -> Result<Self, CommandError> {
        let what = bytes.try_get_u8().map_err(|_| damaged("the auth operation is empty"))?;
        Ok(match what {
            ENABLE => Self::Enable,
            DISABLE => Self::Disable,
            USER_ADD => {
                let user = user(bytes)?;
                Self::UserAdd {
                    name: user.name,
                    hashed_password: user.password,
                    no_password: user.no_password,
                }
            }
            USER_DELETE => Self::UserDelete { name: parse::<AuthUserDeleteRequest>(bytes)?.name },
            USER_CHANGE_PASSWORD => {
                let user = user(bytes)?;
                Self::UserChangePassword { name: user.name, hashed_password: user.password }
            }
            USER_GRANT_ROLE => {
                let AuthUserGrantRoleRequest { user, role } = parse(bytes)?;
                Self::UserGrantRole { user, role }
            }
            USER_REVOKE_ROLE => {
                let AuthUserRevokeRoleRequest { name, role } = parse(bytes)?;
                Self::UserRevokeRole { user: name, role }
            }
            ROLE_ADD => Self::RoleAdd { name: parse::<AuthRoleAddRequest>(bytes)?.name },
            ROLE_DELETE => Self::RoleDelete { name: parse::<AuthRoleDeleteRequest>(bytes)?.role },
            ROLE_GRANT_PERMISSION => {
                let AuthRoleGrantPermissionRequest { name, perm } = parse(bytes)?;
                Self::RoleGrantPermission { role: name, permission: perm }
            }
            ROLE_REVOKE_PERMISSION => {
                let AuthRoleRevokePermissionRequest { role, key, range_end } = parse(bytes)?;
                Self::RoleRevokePermission { role, key, range_end }
            }
            AUTHENTICATE => authenticate(bytes)?,
            other => return Err(damaged(&format!("auth operation {other} is unknown"))),
        })
    }
}

fn body(what: u8, message: &impl Message) -> Bytes {
    let mut buffer = BytesMut::with_capacity(1 + message.encoded_len());
    buffer.put_u8(what);
    message.encode(&mut buffer).expect("a BytesMut grows");
    buffer.freeze()
}

fn parse<M: Message + Default>(bytes: Bytes) -> Result<M, CommandError> {
    M::decode(bytes).map_err(|error| CommandError::Body(error.to_string()))
}

fn user(bytes: Bytes) -> Result<User, CommandError> {
    User::from_message(parse(bytes)?).ok_or_else(|| damaged("the user name is not valid UTF-8"))
}

fn authenticate(mut bytes: Bytes) -> Result<AuthOp, CommandError> {
    let cut = || damaged("the authenticate operation is truncated or not valid UTF-8");
    if bytes.remaining() < 12 {
        return Err(cut());
    }
    let checked_revision = bytes.get_u64_le();
    let name_bytes = bytes.get_u32_le() as usize;
    if bytes.remaining() < name_bytes {
        return Err(cut());
    }
    let name = String::from_utf8(bytes.split_to(name_bytes).to_vec()).map_err(|_| cut())?;
    let token = String::from_utf8(bytes.to_vec()).map_err(|_| cut())?;
    Ok(AuthOp::Authenticate { name, simple_token: Token(token), checked_revision })
}

fn damaged(reason: &str) -> CommandError {
    CommandError::Body(reason.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn every_op() -> Vec<AuthOp> {
        let name = || "röle".to_owned();
        let hash = || PasswordHash("$2b$10$abc".into());
        let permission = authpb::Permission {
            perm_type: authpb::permission::Type::Readwrite as i32,
            key: "a".into(),
            range_end: "\0".into(),
        };
        vec![
            AuthOp::Enable,
            AuthOp::Disable,
            AuthOp::UserAdd { name: name(), hashed_password: hash(), no_password: false },
            AuthOp::UserAdd { name: name(), hashed_password: hash(), no_password: true },
            AuthOp::UserDelete { name: name() },
            AuthOp::UserChangePassword { name: name(), hashed_password: hash() },
            AuthOp::UserGrantRole { user: name(), role: "r".to_owned() },
            AuthOp::UserRevokeRole { user: name(), role: "r".to_owned() },
            AuthOp::RoleAdd { name: name() },
            AuthOp::RoleDelete { name: name() },
            AuthOp::RoleGrantPermission { role: name(), permission: Some(permission) },
            AuthOp::RoleGrantPermission { role: name(), permission: None },
            AuthOp::RoleRevokePermission { role: name(), key: "a".into(), range_end: "b".into() },
            AuthOp::Authenticate {
                name: name(),
                simple_token: Token("abc.7".to_owned()),
                checked_revision: 9,
            },
        ]
    }

    #[test]
    fn every_op_round_trips() {
        for op in every_op() {
            assert_eq!(AuthOp::decode(op.encode()).expect("our own bytes"), op);
        }
    }

    #[test]
    fn truncated_input_never_panics() {
        for op in every_op() {
            let bytes = op.encode();
            for length in 0..bytes.len() {
                let _ = AuthOp::decode(bytes.slice(..length));
            }
        }
        assert!(AuthOp::decode(Bytes::new()).is_err());
        assert!(AuthOp::decode(Bytes::from_static(&[99])).is_err());
        assert!(AuthOp::decode(Bytes::from_static(&[AUTHENTICATE, 1, 2])).is_err());
    }

    #[test]
    fn cve_2021_28235_neither_hash_nor_token_is_shown() {
        for op in every_op() {
            let shown = format!("{op:?}");
            assert!(!shown.contains("$2b$10") && !shown.contains("abc.7"), "{shown}");
        }
    }
}
