//! The request bodies of the admin API.
//!
//! A member rejects a request with an unknown field. Omit a new field while it has its default value, so that members
//! of the previous release still accept the request.

use serde::{Deserialize, Serialize};

/// The TTL of a lock whose request gives none.
const TTL_S_DEFAULT: i64 = 120;

/// The body of a `POST` without parameters.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Empty {}

/// The body of `POST /v1/auth`. The member reads a list of [`Change`](crate::auth::Change); `quorate admin` forwards
/// the operator's JSON unchecked, so that the member decides which changes are valid.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChangeRequest<Changes> {
    /// Applied in order, until the first failure.
    pub changes: Changes,
}

/// The body of `POST /v1/compact`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CompactRequest {
    /// The revision to compact to; the current revision if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<i64>,
    /// Wait until the rows are deleted from this member's database.
    #[serde(default)]
    pub physical: bool,
}

/// The body of `POST /v1/recovery`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecoverRequest {
    /// The recovery plan's confirmation token.
    pub confirm: String,
    /// How far to raise the revision; `None` for the member's default.
    pub bump_revision: Option<i64>,
}

/// The body of `POST /v1/remove`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RemoveRequest {
    /// Member ID as 16 hex digits, or a name.
    pub member: String,
    /// `scale-in` or `operator`.
    #[serde(default = "reason_default")]
    pub reason: String,
}

/// The body of `POST /v1/choose`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChooseRequest {
    /// The ID of the cluster that goes on, in hex.
    pub keep: String,
}

/// The body of `POST /v1/reset-password`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResetRequest {
    /// The user's name, such as root.
    pub user: String,
    /// The user belongs to the v2 API.
    #[serde(default)]
    pub v2: bool,
}

/// The body of `POST /v1/turn`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TakeRequest {
    /// Name of the lock: lower-case letters, digits and dashes.
    pub name: String,
    /// Seconds after which the lock expires.
    #[serde(default = "ttl_s_default")]
    pub ttl_s: i64,
}

/// The body of `POST /v1/usage`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UsageQuery {
    /// Count only the keys with this prefix.
    #[serde(default)]
    pub prefix: String,
    /// Levels of prefixes to report; `None` for the member's default.
    pub depth: Option<u32>,
    /// How many of the largest prefixes to report; `None` for the member's default.
    pub limit: Option<u32>,
    /// Report the keys of the v2 API.
    #[serde(default)]
    pub v2: bool,
}

fn reason_default() -> String {
    "operator".to_owned()
}

fn ttl_s_default() -> i64 {
    TTL_S_DEFAULT
}
