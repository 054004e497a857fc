//! The responses of the admin API's maintenance, membership and lock calls.

use serde::{Deserialize, Serialize};

use crate::auth::RedactedString;
use crate::status::{Alarm, State};

/// The response of `POST /v1/compact`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompactResponse {
    /// The oldest revision that is kept.
    pub revision: i64,
    /// The history was already compacted to the current revision.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_compacted: bool,
}

/// The response of `POST /v1/defragment`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DefragmentResponse {
    /// Size of the database's files before the call.
    pub bytes_before: u64,
    /// Size of the database's files after the call.
    pub bytes_after: u64,
}

/// The response of `POST /v1/alarms/disarm`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisarmResponse {
    /// The alarms that were cleared.
    pub disarmed: Vec<Alarm>,
}

/// The response of `POST /v1/leave`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaveResponse {
    /// The process state after leaving.
    pub state: State,
}

/// The response of `POST /v1/remove`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveResponse {
    /// Member ID as 16 hex digits.
    pub removed: String,
}

/// The response of `POST /v1/confirm-move`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmMoveResponse {
    /// False if the member was already taking part in raft before the request.
    pub was_held: bool,
}

/// The response of `POST /v1/choose`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChooseResponse {
    /// The ID of the chosen cluster, as 16 hex digits.
    pub kept: String,
    /// The writes that the other side gives up. They stay in its members' archives.
    pub discarded_writes: u64,
}

/// The response of `GET /v1/lost-keys`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostKeysResponse {
    /// The directory that has the data.
    pub path: String,
    /// Both clusters have the changes up to this revision.
    pub after_revision: i64,
    /// In the order of the keys.
    pub keys: Vec<LostKey>,
    /// At most this many further writes are not in `keys`: to v2 keys, users, roles or limits, or compacted ones.
    #[serde(default)]
    pub other_writes: u64,
    /// False if there are other writes, or too many keys for one response.
    pub is_complete: bool,
}

/// A key whose last change only one side of a conflict has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostKey {
    /// The key. Bytes that are not printable ASCII are escaped.
    pub key: String,
    /// The revision of the change.
    pub revision: i64,
    /// Whether the change is a deletion.
    pub is_deleted: bool,
}

/// The response of `POST /v1/reset-password`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetResponse {
    /// The name from the request.
    pub user: String,
    /// The only place where the new password appears in clear text.
    pub password: RedactedString,
}

/// The response of `POST /v1/turn`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeResponse {
    /// Name of the member that now holds the lock.
    pub holder: String,
}

/// The response of `DELETE /v1/turn`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseResponse {}
