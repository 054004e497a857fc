//! Replicated users and roles.

use std::fmt;

use api::authpb;
use bytes::Bytes;

use super::permissions::RolePermissions;

/// A password hash, normally in bcrypt's text format. `Debug` output omits the value.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct PasswordHash(pub Bytes);

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PasswordHash")
    }
}

/// A user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct User {
    /// The user name.
    pub name: String,
    /// Empty when there is no password.
    pub password: PasswordHash,
    /// The user has no password and can authenticate only with a client certificate.
    pub no_password: bool,
    /// The names of the user's roles, sorted.
    pub roles: Vec<String>,
}

impl User {
    /// Whether the user has been granted `role`.
    pub fn has_role(&self, role: &str) -> bool {
        self.roles.binary_search_by(|known| known.as_str().cmp(role)).is_ok()
    }

    /// Whether the user has the root role.
    pub fn is_root(&self) -> bool {
        self.has_role(super::ROOT)
    }

    /// Converts to the protobuf message that etcd stores.
    pub fn to_message(&self) -> authpb::User {
        authpb::User {
            name: Bytes::copy_from_slice(self.name.as_bytes()),
            password: self.password.0.clone(),
            roles: self.roles.clone(),
            options: Some(authpb::UserAddOptions { no_password: self.no_password }),
        }
    }

    /// The inverse of [`Self::to_message`]; `None` when the name is not text.
    pub fn from_message(message: authpb::User) -> Option<Self> {
        let mut roles = message.roles;
        roles.sort_unstable();
        Some(Self {
            name: String::from_utf8(message.name.to_vec()).ok()?,
            password: PasswordHash(Bytes::copy_from_slice(&message.password)),
            no_password: message.options.is_some_and(|options| options.no_password),
            roles,
        })
    }
}

/// A role.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Role {
    /// The role name.
    pub name: String,
    /// The key ranges that the role may read or write.
    pub permissions: RolePermissions,
}

impl Role {
    /// Converts to the protobuf message that etcd stores.
    pub fn to_message(&self) -> authpb::Role {
        authpb::Role {
            name: Bytes::copy_from_slice(self.name.as_bytes()),
            key_permission: self.permissions.to_vec(),
        }
    }

    /// The inverse of [`Self::to_message`]; `None` when the name is not text.
    pub fn from_message(message: authpb::Role) -> Option<Self> {
        let permissions = message.key_permission.into_iter().collect();
        Some(Self { name: String::from_utf8(message.name.to_vec()).ok()?, permissions })
    }
}
