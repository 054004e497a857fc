//! `POST /v1/confirm-move`: the operator states that this member no longer runs at its old address.

use std::sync::Arc;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use json_types::error_code;
use json_types::operations::ConfirmMoveResponse;

use super::{Empty, member};
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;

/// Lets a member that waits at a new address take part in raft.
///
/// # Errors
/// `move-refused`, `no-member`, `bad-request`.
pub async fn confirm_move(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<ConfirmMoveResponse, AdminError> {
    let Empty {} = request::json(request).await?;
    match member(lifecycle)?.node.confirm_move().await {
        Ok(was_held) => Ok(ConfirmMoveResponse { was_held }),
        Err(error) => {
            Err(AdminError::new(StatusCode::CONFLICT, error_code::MOVE_REFUSED, error.to_string()))
        }
    }
}
