//! How a request ended.

use std::borrow::Cow;

use api::Error;
use api::limits::REFUSAL_PREFIX;
use http::StatusCode;
use tonic::Code;
use transport::rpc::status::Failure;

/// The errors of failed authentication and missing permissions. They are recognized by their text, because locks and
/// elections return them with the code `Unknown`.
const REFUSALS: [Error; 6] = [
    Error::PermissionDenied,
    Error::UserEmpty,
    Error::UserNotFound,
    Error::InvalidAuthToken,
    Error::AuthOldRevision,
    Error::AuthFailed,
];

/// The status that the client received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestResult<'a> {
    /// The code and text of a v3 call.
    Grpc(Code, &'a str),
    /// The status of a v2 or admin request.
    Http(StatusCode),
}

impl<'a> RequestResult<'a> {
    /// A successful call.
    pub const OK: Self = Self::Grpc(Code::Ok, "");

    /// The result of a v3 call.
    pub fn of<T>(outcome: &'a Result<T, Failure>) -> Self {
        outcome
            .as_ref()
            .map_or_else(|failure| Self::Grpc(failure.code, &failure.text), |_| Self::OK)
    }

    /// The result of a command that the member has proposed by itself.
    pub fn of_command<T>(outcome: &'a Result<T, Error>) -> Self {
        outcome.as_ref().map_or_else(|error| Self::Grpc(error.code(), error.text()), |_| Self::OK)
    }

    /// Whether the request succeeded.
    pub fn is_ok(self) -> bool {
        match self {
            Self::Grpc(code, _) => code == Code::Ok,
            Self::Http(status) => status.is_success(),
        }
    }

    /// Whether the request failed in a way that leaves open whether its write was applied.
    pub fn is_outcome_unknown(self) -> bool {
        match self {
            Self::Grpc(_, text) if text.starts_with(REFUSAL_PREFIX) => false,
            Self::Grpc(code, _) => matches!(
                code,
                Code::Cancelled
                    | Code::DeadlineExceeded
                    | Code::Unavailable
                    | Code::Unknown
                    | Code::Internal
            ),
            Self::Http(status) => status.is_server_error(),
        }
    }

    /// Whether the request counts as an error. A missing v2 key and a failed v2 comparison do not, as in v3.
    pub fn is_error(self) -> bool {
        !self.is_ok()
            && !matches!(self, Self::Http(StatusCode::NOT_FOUND | StatusCode::PRECONDITION_FAILED))
    }

    /// Whether the caller failed authentication or lacked a permission.
    pub fn is_refused(self) -> bool {
        match self {
            Self::Grpc(Code::Ok, _) => false,
            Self::Grpc(Code::PermissionDenied | Code::Unauthenticated, _) => true,
            Self::Grpc(_, text) => REFUSALS.iter().any(|refusal| refusal.text() == text),
            Self::Http(status) => status == StatusCode::UNAUTHORIZED,
        }
    }

    /// `OK`, the name of the gRPC code, or the HTTP status.
    pub fn name(self) -> Cow<'static, str> {
        match self {
            _ if self.is_ok() => client::audit::OK.into(),
            Self::Grpc(Code::Cancelled, _) => "Canceled".into(),
            Self::Grpc(code, _) => format!("{code:?}").into(),
            Self::Http(status) => status.to_string().into(),
        }
    }

    /// The error text if it is one of etcd's fixed texts. Others may quote the request, and so a value.
    pub fn fixed_text(self) -> &'a str {
        match self {
            Self::Grpc(_, text) if text.starts_with("etcdserver: ") => text,
            _ => "",
        }
    }
}
