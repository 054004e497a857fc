//! Extensions of the Status and Snapshot RPCs through which backups reach v2 data (docs/design/formats/backup.md).
//!
//! etcd skips the unknown field. It returns an ordinary status, and a snapshot without v2 data.

use prost::Message;

/// A point in the history of the v2 keys.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct V2Position {
    /// The index of the last write; 0 before the first.
    #[prost(uint64, tag = "1")]
    pub index: u64,
    /// When that write was proposed, in nanoseconds since 1970. Distinguishes histories that reach the same index.
    #[prost(int64, tag = "2")]
    pub time_ns: i64,
}

/// A `StatusRequest` or `SnapshotRequest` that asks about v2 data.
#[derive(Clone, PartialEq, Message)]
pub struct V2Request {
    /// Absent in the requests of etcd's clients.
    #[prost(message, optional, tag = "1000")]
    pub query: Option<V2Query>,
}

/// The content of a [`V2Request`].
#[derive(Clone, PartialEq, Message)]
#[prost(skip_debug)]
pub struct V2Query {
    /// A v2 user with the root role. If empty, the common name of the client certificate is the user.
    #[prost(string, tag = "1")]
    pub user: String,
    /// The password of `user`.
    #[prost(string, tag = "2")]
    pub password: String,
    /// The position that the caller already has.
    #[prost(message, optional, tag = "3")]
    pub since: Option<V2Position>,
    /// Snapshot only: omit all v3 data, and send only the events after `since` if the member still has them.
    #[prost(bool, tag = "4")]
    pub is_v2_only: bool,
}

/// The response to a Status call with a [`V2Request`].
#[derive(Clone, PartialEq, Message)]
pub struct V2Response {
    /// Absent if the server does not know the extension.
    #[prost(message, optional, tag = "1000")]
    pub status: Option<V2Status>,
}

/// The state of the v2 keys, read linearizably.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct V2Status {
    /// The last write.
    #[prost(message, required, tag = "1")]
    pub position: V2Position,
    /// v2 authentication is on and the caller lacks the v2 root role.
    #[prost(bool, tag = "2")]
    pub is_withheld: bool,
    /// [`V2Query::since`] is known not to be in this cluster's history.
    #[prost(bool, tag = "3")]
    pub diverges: bool,
}

impl V2Query {
    /// A query with the name and password of a v2 user, if there are any.
    pub fn with_login(login: Option<&(String, String)>) -> Self {
        let (user, password) = login.cloned().unwrap_or_default();
        Self { user, password, ..Self::default() }
    }
}

impl std::fmt::Debug for V2Query {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("V2Query").field("user", &self.user).finish_non_exhaustive()
    }
}

impl From<V2Query> for V2Request {
    fn from(query: V2Query) -> Self {
        Self { query: Some(query) }
    }
}
