//! Answers as JSON.

use bytes::Bytes;
use http::header::{ALLOW, CONTENT_TYPE};
use http::{HeaderValue, Response, StatusCode};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full};
use json_types::error_code;
use serde::Serialize;

use super::error::AdminError;
use crate::services::maintenance::SnapshotFileError;

const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// An HTTP response. An error in its body closes the connection.
pub type Reply = Response<UnsyncBoxBody<Bytes, SnapshotFileError>>;

/// Encodes a result or an error as a JSON response.
pub fn of<T: Serialize>(outcome: Result<T, AdminError>) -> Reply {
    match outcome {
        Ok(value) => with(StatusCode::OK, &value),
        Err(refusal) => with(refusal.status, &refusal.body),
    }
}

/// The path is there, but not for this method.
pub fn method_not_allowed(allowed: &str) -> Reply {
    let error = format!("method not allowed; this path accepts {allowed}");
    let mut reply = of::<()>(Err(AdminError::new(
        StatusCode::METHOD_NOT_ALLOWED,
        error_code::METHOD_NOT_ALLOWED,
        error,
    )));
    if let Ok(allowed) = HeaderValue::from_str(allowed) {
        reply.headers_mut().insert(ALLOW, allowed);
    }
    reply
}

fn with(status: StatusCode, value: &impl Serialize) -> Reply {
    let body =
        serde_json::to_vec(value).expect("admin responses have string keys and finite numbers");
    let mut reply = Response::new(Full::from(body).map_err(|never| match never {}).boxed_unsync());
    *reply.status_mut() = status;
    reply.headers_mut().insert(CONTENT_TYPE, JSON);
    reply
}
