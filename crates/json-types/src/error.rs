//! The body of an admin API response whose status is not 200.

use serde::{Deserialize, Serialize};

use crate::error_code;

/// Why a member has rejected a request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ErrorResponse {
    /// One line for an operator.
    pub error: String,
    /// One of [`error_code`], or the verdict that forbids a recovery.
    pub code: String,
    /// With [`error_code::TAKEN`], the member that holds the lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
    /// Set since release 0.5; readers call [`Self::is_compacted`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_compacted: bool,
}

impl ErrorResponse {
    /// True if the requested revision is already compacted.
    pub fn is_compacted(&self) -> bool {
        self.was_compacted || self.is_compacted_before_0_5()
    }

    /// Releases 0.1 to 0.4 distinguish a compacted from a future revision only by etcd's error text.
    fn is_compacted_before_0_5(&self) -> bool {
        self.code == error_code::OUT_OF_RANGE && self.error.ends_with("has been compacted")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_compacted(json: &str) -> bool {
        serde_json::from_str::<ErrorResponse>(json).unwrap().is_compacted()
    }

    #[test]
    fn compacted_revision_is_recognized_in_every_release() {
        assert!(is_compacted(r#"{"code":"out-of-range","was_compacted":true}"#));
        assert!(is_compacted(r#"{"code":"out-of-range","error":"revision has been compacted"}"#));
        assert!(!is_compacted(r#"{"code":"out-of-range","error":"a future revision"}"#));
    }
}
