//! Admin API errors: an HTTP status, a machine-readable code and a message.

use api::Error;
use http::StatusCode;
use raft::{LeaveError, RemoveError};
use serde::Serialize;
use tonic::Code;

use crate::services::operator_lock::LockError;
use transport::rpc::status::Failure;

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AdminError {
    #[serde(skip)]
    pub status: StatusCode,
    /// One line.
    pub error: String,
    /// The error code, in kebab case. Programs match on this code.
    pub code: &'static str,
    /// The holder of the requested lock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
}

impl AdminError {
    pub fn new(status: StatusCode, code: &'static str, error: impl Into<String>) -> Self {
        Self { status, error: error.into(), code, holder: None }
    }

    /// The request itself is wrong.
    pub fn bad_request(error: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad-request", error)
    }

    /// The request needs a quorum, and there is none.
    pub fn no_quorum(error: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "no-quorum", error)
    }

    /// An internal error of the member.
    pub fn failed(error: impl Into<String>) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "failed", error)
    }

    fn conflict(code: &'static str, error: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, code, error)
    }
}

impl From<LeaveError> for AdminError {
    fn from(error: LeaveError) -> Self {
        let line = error.to_string();
        match error {
            LeaveError::LastVoter => Self::conflict("last-voter", line),
            LeaveError::NoQuorum(_) => Self::no_quorum(line),
            LeaveError::Failed(_) => Self::failed(line),
        }
    }
}

impl From<RemoveError> for AdminError {
    fn from(error: RemoveError) -> Self {
        let line = error.to_string();
        match error {
            RemoveError::NotFound => Self::new(StatusCode::NOT_FOUND, "not-found", line),
            RemoveError::LastVoter => Self::conflict("last-voter", line),
            RemoveError::Unsafe(_) => Self::conflict("unsafe", line),
            RemoveError::NoQuorum(_) => Self::no_quorum(line),
        }
    }
}

impl From<LockError> for AdminError {
    fn from(error: LockError) -> Self {
        match error {
            LockError::Taken { holder } => {
                let line = format!("member {holder} holds this lock; retry after it is released");
                Self { holder: Some(holder), ..Self::conflict("taken", line) }
            }
            LockError::Store(error) => error.into(),
        }
    }
}

impl From<Error> for AdminError {
    fn from(error: Error) -> Self {
        Failure::from(error).into()
    }
}

/// Maps a gRPC service error to an admin error.
impl From<Failure> for AdminError {
    fn from(failure: Failure) -> Self {
        let (status, code) = match failure.code {
            Code::InvalidArgument => (StatusCode::BAD_REQUEST, "invalid-argument"),
            Code::OutOfRange => (StatusCode::BAD_REQUEST, "out-of-range"),
            Code::NotFound => (StatusCode::NOT_FOUND, "not-found"),
            Code::FailedPrecondition => (StatusCode::CONFLICT, "failed-precondition"),
            Code::ResourceExhausted => (StatusCode::CONFLICT, "no-space"),
            Code::DataLoss => (StatusCode::CONFLICT, "corrupt"),
            Code::Unavailable | Code::DeadlineExceeded => {
                (StatusCode::SERVICE_UNAVAILABLE, "no-quorum")
            }
            _ => return Self::failed(failure.text),
        };
        Self::new(status, code, failure.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_has_a_message_and_a_code() {
        let refusal = AdminError::from(LockError::Taken { holder: "etcd-1".to_owned() });
        assert_eq!(
            serde_json::to_string(&refusal).expect("text"),
            r#"{"error":"member etcd-1 holds this lock; retry after it is released","code":"taken","holder":"etcd-1"}"#
        );
        let refusal = AdminError::from(Error::Compacted);
        assert_eq!((refusal.status.as_u16(), refusal.code), (400, "out-of-range"));
        let refusal = AdminError::from(LockError::Store(Error::NoLeader));
        assert_eq!((refusal.status.as_u16(), refusal.code), (503, "no-quorum"));
        assert!(!serde_json::to_string(&refusal).expect("text").contains("holder"));
    }
}
