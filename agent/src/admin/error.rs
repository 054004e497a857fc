//! Admin API errors: an HTTP status, a machine-readable code and a message.

use api::Error;
use http::StatusCode;
use json_types::error::ErrorResponse;
use json_types::error_code;
use raft::{LeaveError, RemoveError};
use tonic::Code;

use crate::services::operator_lock::LockError;
use transport::rpc::status::Failure;

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminError {
    pub status: StatusCode,
    pub body: ErrorResponse,
}

impl AdminError {
    pub fn new(status: StatusCode, code: &str, error: impl Into<String>) -> Self {
        let body = ErrorResponse {
            error: error.into(),
            code: code.to_owned(),
            ..ErrorResponse::default()
        };
        Self { status, body }
    }

    /// The request itself is wrong.
    pub fn bad_request(error: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, error_code::BAD_REQUEST, error)
    }

    /// The request needs a quorum, and there is none.
    pub fn no_quorum(error: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, error_code::NO_QUORUM, error)
    }

    /// An internal error of the member.
    pub fn failed(error: impl Into<String>) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, error_code::FAILED, error)
    }

    fn conflict(code: &str, error: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, code, error)
    }
}

impl From<LeaveError> for AdminError {
    fn from(error: LeaveError) -> Self {
        let line = error.to_string();
        match error {
            LeaveError::LastVoter => Self::conflict(error_code::LAST_VOTER, line),
            LeaveError::NoQuorum(_) => Self::no_quorum(line),
            LeaveError::Failed(_) => Self::failed(line),
        }
    }
}

impl From<RemoveError> for AdminError {
    fn from(error: RemoveError) -> Self {
        let line = error.to_string();
        match error {
            RemoveError::NotFound => Self::new(StatusCode::NOT_FOUND, error_code::NOT_FOUND, line),
            RemoveError::LastVoter => Self::conflict(error_code::LAST_VOTER, line),
            RemoveError::Unsafe(_) => Self::conflict(error_code::UNSAFE, line),
            RemoveError::NoQuorum(_) => Self::no_quorum(line),
        }
    }
}

impl From<LockError> for AdminError {
    fn from(error: LockError) -> Self {
        match error {
            LockError::Taken { holder } => {
                let line = format!("member {holder} holds this lock; retry after it is released");
                let mut taken = Self::conflict(error_code::TAKEN, line);
                taken.body.holder = Some(holder);
                taken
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
            Code::InvalidArgument => (StatusCode::BAD_REQUEST, error_code::INVALID_ARGUMENT),
            Code::OutOfRange => (StatusCode::BAD_REQUEST, error_code::OUT_OF_RANGE),
            Code::NotFound => (StatusCode::NOT_FOUND, error_code::NOT_FOUND),
            Code::FailedPrecondition => (StatusCode::CONFLICT, error_code::FAILED_PRECONDITION),
            Code::ResourceExhausted => (StatusCode::CONFLICT, error_code::NO_SPACE),
            Code::DataLoss => (StatusCode::CONFLICT, error_code::CORRUPT),
            Code::Unavailable | Code::DeadlineExceeded => {
                (StatusCode::SERVICE_UNAVAILABLE, error_code::NO_QUORUM)
            }
            _ => return Self::failed(failure.text),
        };
        let was_compacted = failure == Failure::from(Error::Compacted);
        let mut error = Self::new(status, code, failure.text);
        error.body.was_compacted = was_compacted;
        error
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_has_a_message_and_a_code() {
        let refusal = AdminError::from(LockError::Taken { holder: "etcd-1".to_owned() });
        assert_eq!(
            serde_json::to_string(&refusal.body).expect("text"),
            r#"{"error":"member etcd-1 holds this lock; retry after it is released","code":"taken","holder":"etcd-1"}"#
        );
        let refusal = AdminError::from(Error::Compacted);
        assert_eq!((refusal.status.as_u16(), refusal.body.code.as_str()), (400, "out-of-range"));
        assert!(refusal.body.was_compacted);
        let refusal = AdminError::from(LockError::Store(Error::NoLeader));
        assert_eq!((refusal.status.as_u16(), refusal.body.code.as_str()), (503, "no-quorum"));
        assert!(!serde_json::to_string(&refusal.body).expect("text").contains("holder"));
    }
}
