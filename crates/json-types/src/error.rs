//! The body of an admin API response whose status is not 200.

use serde::{Deserialize, Serialize};

/// Why a member has rejected a request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ErrorResponse {
    /// One line for an operator.
    pub error: String,
    /// One of [`crate::error_code`], or the verdict that forbids a recovery.
    pub code: String,
    /// With [`crate::error_code::TAKEN`], the member that holds the lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
    /// With [`crate::error_code::OUT_OF_RANGE`], true if the requested revision is already compacted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_compacted: bool,
}
