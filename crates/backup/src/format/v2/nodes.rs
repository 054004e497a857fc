//! The v2 data of a snapshot in plain form, for copying it through the v2 API.

use store::v2::auth_paths::{ENABLED, ROLES, SWITCH_VERSION, USERS, place};

use super::V2State;
use crate::format::read::{BackupFile, ReadError};

/// One item of a cluster's v2 data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum V2Node {
    /// A file or directory.
    Key {
        /// The path, such as `/a/b`.
        path: String,
        /// `None` for a directory.
        value: Option<String>,
        /// In nanoseconds since 1970.
        expires_ns: Option<i64>,
    },
    /// A user in the JSON of the v2 API, with its password hash.
    User(String),
    /// A role in the JSON of the v2 API.
    Role(String),
    /// v2 authentication is on.
    AuthEnabled {
        /// Then guests have no access while v3 authentication is on.
        by_earlier_release: bool,
    },
}

impl BackupFile {
    /// All v2 data; `None` if the snapshot lacks it.
    ///
    /// # Errors
    /// When the data is damaged.
    pub fn v2_nodes(&self) -> Result<Option<Vec<V2Node>>, ReadError> {
        let state = V2State::of(self, self.v2()?)?;
        let [auth, users, roles, switch] = [&[][..], &[USERS], &[ROLES], &[ENABLED]].map(place);
        let nodes = state.tree.nodes().filter_map(|(path, node)| {
            let value = node.value().map(|value| value.to_string());
            if *path != auth && !path.is_below(&auth) {
                let (path, expires_ns) = (path.as_str().to_owned(), node.expires.map(|end| end.0));
                return Some(V2Node::Key { path, value, expires_ns });
            }
            match value? {
                json if path.is_below(&users) => Some(V2Node::User(json)),
                json if path.is_below(&roles) => Some(V2Node::Role(json)),
                version => (*path == switch).then(|| V2Node::AuthEnabled {
                    by_earlier_release: version != SWITCH_VERSION.to_string(),
                }),
            }
        });
        Ok(state.gap.is_none().then(|| nodes.collect()))
    }
}
