//! `GET` and `POST /v1/auth`: the v3 users and roles.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

/// The authentication state, without passwords.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreAuth {
    /// Whether clients must authenticate.
    pub enabled: bool,
    /// The v3 users by name.
    pub users: BTreeMap<String, StoreUser>,
    /// The prefixes that each role may read and write. Other permissions are left out.
    #[serde(default)]
    pub roles: BTreeMap<String, BTreeSet<String>>,
    /// The names of the v2 API's users.
    #[serde(default)]
    pub v2_users: BTreeSet<String>,
    /// Clients without credentials have access to v2 keys through the role `guest`.
    #[serde(default)]
    pub v2_guest_access: bool,
}

/// A v3 user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoreUser {
    /// The names of the granted roles.
    pub roles: BTreeSet<String>,
    /// The user can authenticate only by certificate.
    pub no_password: bool,
}

/// One change to users and roles. A member rejects an unknown field, so that it never applies a part of a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "kebab-case", deny_unknown_fields)]
#[allow(missing_docs, reason = "the variants are the calls of etcd's Auth service")]
pub enum Change {
    Enable,
    Disable,
    /// Without a password, the user can authenticate only by certificate.
    AddUser {
        user: String,
        password: Option<RedactedString>,
    },
    DeleteUser {
        user: String,
    },
    /// Keeps the user's tokens if the password is already the same.
    SetPassword {
        user: String,
        password: RedactedString,
    },
    AddRole {
        role: String,
    },
    DeleteRole {
        role: String,
    },
    GrantRole {
        user: String,
        role: String,
    },
    RevokeRole {
        user: String,
        role: String,
    },
    GrantPrefix {
        role: String,
        prefix: String,
    },
    RevokePrefix {
        role: String,
        prefix: String,
    },
}

/// The result of a list of changes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeResponse {
    /// The number of changes that were written to the raft log.
    pub applied: usize,
}

/// A string that is redacted in debug output.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RedactedString(pub String);

impl fmt::Debug for RedactedString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(private)")
    }
}
