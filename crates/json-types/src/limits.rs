//! The requests and responses of `GET /v1/limits`, `POST /v1/limits` and `POST /v1/limits/remove`.
//!
//! A `name` is escaped as in `quoratectl usage`, in both directions: `\xNN` stands for one byte.

use serde::{Deserialize, Serialize};

/// The body of `POST /v1/limits`, which replaces all values of the target. The response is a [`LimitChange`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetLimitRequest {
    /// `prefix`, `user` or `address`.
    pub kind: String,
    /// The prefix, user name or IP address.
    pub name: String,
    /// The size of a prefix's live keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// A prefix's live keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<u64>,
    /// A caller's call rate on each member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calls_per_s: Option<u64>,
    /// A caller's traffic on each member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes_per_s: Option<u64>,
    /// A caller's open watches on each member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watches: Option<u64>,
    /// A caller's leases on each member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leases: Option<u64>,
    /// Count the requests that exceed the limit, and neither slow nor refuse them.
    #[serde(default)]
    pub report_only: bool,
}

/// The body of `POST /v1/limits/remove`. The response is a [`LimitChange`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RemoveLimitRequest {
    /// `prefix`, `user` or `address`.
    pub kind: String,
    /// The prefix, user name or IP address.
    pub name: String,
}

/// A limit was set or removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LimitChange {
    /// The target had a limit before the request.
    pub existed: bool,
    /// As in [`LimitRow`].
    #[serde(skip_serializing_if = "String::is_empty")]
    pub no_effect: String,
}

/// The response of `GET /v1/limits`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LimitList {
    /// Exceeded limits first, then those that are near, then the others.
    pub limits: Vec<LimitRow>,
    /// The number of limits that did not fit into the response.
    pub limits_omitted: u64,
    /// The member could not reach a quorum, so recent changes may be missing.
    pub is_stale: bool,
    /// The members whose usage is missing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing_members: Vec<String>,
}

/// The output of `quoratectl limit list`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LimitListOutput {
    /// All limits: prefixes, then users, then addresses.
    pub limits: Vec<LimitRow>,
    /// As in [`LimitList`].
    pub is_stale: bool,
    /// All usage is 0, because it includes v2 data and the caller is not the v2 root user.
    pub is_v2_withheld: bool,
    /// The members whose usage is missing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing_members: Vec<String>,
}

/// One limit, with its usage.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LimitRow {
    /// `prefix`, `user` or `address`.
    pub kind: String,
    /// The prefix, user name or IP address.
    pub name: String,
    /// The values that are set.
    pub values: Vec<LimitValue>,
    /// The limit neither slows nor refuses.
    pub report_only: bool,
    /// At least 80% of one of the values is in use.
    pub is_near: bool,
    /// Requests that were delayed in about the last minute.
    pub slowed_recently: u64,
    /// Requests that were refused in about the last minute.
    pub refused_recently: u64,
    /// Why the limit can match no request; empty if it can.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub no_effect: String,
}

/// One value of a limit.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LimitValue {
    /// The field of [`SetLimitRequest`] that sets the value, such as `calls_per_s`.
    pub resource: String,
    /// The most that is allowed.
    pub limit: u64,
    /// The current usage, which may be above the limit. For a report-only rate, the peak of the last minute.
    pub used: u64,
}
