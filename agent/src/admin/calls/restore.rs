//! `POST /v1/restore`: verifies a snapshot and shows the plan of its restore, or carries out a confirmed plan.

use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::error_code;
use json_types::restore::RestoreRequest;

use super::member;
use super::recovery::checked_bump;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::{Lifecycle, RestoreError, RestoreOutcome, State};

/// Hands the request to the process, which owns the data directory.
///
/// # Errors
/// `bad-request`, `no-member`, `invalid-argument` for the file, `failed-precondition`, `plan-changed`, `failed`.
pub async fn restore(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<RestoreOutcome, AdminError> {
    let request: RestoreRequest = request::json(request).await?;
    checked_bump(request.bump_revision)?;
    if !request.file.is_absolute() {
        return Err(AdminError::bad_request("file must be an absolute path"));
    }
    if !matches!(lifecycle.stage().state, State::Joining | State::Refused) {
        member(lifecycle)?;
    }
    lifecycle.restore(request).await.map_err(|error| {
        let (status, code) = match error {
            RestoreError::Source(_) => (StatusCode::BAD_REQUEST, error_code::INVALID_ARGUMENT),
            RestoreError::Refused(_) => (StatusCode::CONFLICT, error_code::FAILED_PRECONDITION),
            RestoreError::PlanChanged => (StatusCode::CONFLICT, error_code::PLAN_CHANGED),
            RestoreError::Failed(_) | RestoreError::Dropped => {
                return AdminError::failed(error.to_string());
            }
        };
        AdminError::new(status, code, error.to_string())
    })
}
