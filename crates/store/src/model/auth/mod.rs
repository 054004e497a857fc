//! Users and roles, the operations on them and their effects, and the origin of a command.

mod op;
mod origin;
mod permissions;
mod user;

use std::sync::Arc;

pub use op::{AuthOp, Token};
pub use origin::{AuthInfo, Origin};
pub use permissions::RolePermissions;
pub use user::{PasswordHash, Role, User};

/// Name of the user that must exist before authentication is enabled, and of the role that may do
/// everything.
pub const ROOT: &str = "root";

/// One change of users and roles. Only [`AuthChange::is_stored`] ones reach the database.
#[derive(Clone, Debug, PartialEq)]
pub enum AuthChange {
    /// Authentication was enabled or disabled.
    Enabled(bool),
    /// The auth revision moved.
    Revision(u64),
    /// A user was added or changed.
    User(User),
    /// The user with this name was deleted.
    UserRemoved(String),
    /// A role was added or changed.
    Role(Arc<Role>),
    /// The role with this name was deleted.
    RoleRemoved(String),
    /// A simple token was issued and is now valid on every member.
    TokenAssigned {
        /// The user that the token authenticates.
        user: String,
        /// The token.
        token: Token,
    },
    /// The tokens of one user, or of all users for `None`, are invalidated.
    TokensRevoked(Option<String>),
}

impl AuthChange {
    /// Whether the change is persisted. Tokens are kept only in the members' memory, as in etcd.
    pub fn is_stored(&self) -> bool {
        !matches!(self, Self::TokenAssigned { .. } | Self::TokensRevoked(_))
    }

    /// The approximate memory that the change adds for its roles or permissions, which have no limit.
    pub fn list_bytes(&self) -> usize {
        match self {
            Self::User(user) => user.roles.iter().map(|it| size_of_val(it) + it.len()).sum(),
            Self::Role(role) => role.permissions.unshared_bytes(),
            _ => 0,
        }
    }
}
