//! A line of the audit log, as members write it and `quoratectl audit` reads it (docs/reference/audit.md).
//!
//! Every text that a client can choose is [escaped](crate::printable).

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

/// The `msg` of an audit line, which tells it from other lines in a shared output.
pub const MESSAGE: &str = "audit";

/// The `msg` of a line that reports lost lines.
pub const DROPPED_MESSAGE: &str = "audit lines were dropped because this output did not keep up";

/// The `result` of a successful request.
pub const OK: &str = "OK";

/// One line. Empty fields are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditLine<'a> {
    /// When the request finished, in RFC 3339 and UTC with milliseconds.
    pub ts: Cow<'a, str>,
    /// [`MESSAGE`] or [`DROPPED_MESSAGE`].
    pub msg: Cow<'a, str>,
    /// The name of the member that wrote the line.
    pub member: Cow<'a, str>,
    /// `grpc`, `json`, `v2`, `admin`, or `cluster` for a change that no client requested.
    pub api: Cow<'a, str>,
    /// The authenticated user.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub user: Cow<'a, str>,
    /// The common name of the client certificate.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub certificate: Cow<'a, str>,
    /// The client's IP address and port.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<std::net::SocketAddr>,
    /// Chosen by the client.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub user_agent: Cow<'a, str>,
    /// The gRPC method, or the name of another operation.
    pub operation: Cow<'a, str>,
    /// The user, role, member or lease that the operation concerns.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub target: Cow<'a, str>,
    /// The keys that the request touched, or asked for if it failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<AuditKey<'a>>,
    /// Further keys of the same request follow in another line, or were left out if it was refused.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_more_keys: bool,
    /// The revision after the write, or its v2 index. Present only if the write was applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<i64>,
    /// [`OK`], the name of a gRPC code, or an HTTP status.
    pub result: Cow<'a, str>,
    /// The error text that the client received.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub error: Cow<'a, str>,
    /// The caller failed authentication or lacked a permission.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_refused: bool,
    /// The number of lost lines, with [`DROPPED_MESSAGE`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dropped: Option<u64>,
}

/// What a request did to one key or range.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditKey<'a> {
    /// What was done.
    pub action: KeyAction,
    /// The key, or the start of the range.
    pub key: Cow<'a, str>,
    /// The exclusive end of the range, as in etcd's requests.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub range_end: Cow<'a, str>,
    /// The number of keys that were deleted, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deleted: Option<i64>,
    /// `key` or `range_end` is only the beginning of a very long key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_truncated: bool,
}

/// An operation on a key or range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyAction {
    /// A read, comparison or watch.
    Get,
    /// A write.
    Put,
    /// A deletion.
    Delete,
}
