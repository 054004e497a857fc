//! `POST` and `DELETE /v1/turn`: acquire and release an operator lock.

use std::sync::Arc;

use http::Request;
use hyper::body::Incoming;
use json_types::operations::{ReleaseResponse, TakeResponse};
use json_types::requests::TakeRequest;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::services::operator_lock::{self, TTL_S_MAX};

/// Takes or renews a lock for this member.
///
/// # Errors
/// `taken` with its holder, `no-quorum`, `no-space`, `no-member`, `bad-request`.
pub async fn take_lock(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<TakeResponse, AdminError> {
    let TakeRequest { name, ttl_s } = request::json(request).await?;
    check_name(&name)?;
    if !(1..=TTL_S_MAX).contains(&ttl_s) {
        let error = format!("ttl_s is {ttl_s}: expected seconds from 1 to {TTL_S_MAX}");
        return Err(AdminError::bad_request(error));
    }
    operator_lock::take(&*member(lifecycle)?, &name, lifecycle.name(), ttl_s).await?;
    Ok(TakeResponse { holder: lifecycle.name().to_owned() })
}

/// Releases a lock that this member holds. Releasing a free lock succeeds.
///
/// # Errors
/// `taken` with its holder when that is another member, `no-quorum`, `no-member`, `bad-request`.
pub async fn release_lock(
    lifecycle: &Arc<Lifecycle>,
    request: &Request<Incoming>,
) -> Result<ReleaseResponse, AdminError> {
    let name = request::query(request, "name").ok_or_else(|| {
        AdminError::bad_request("missing lock name; use for example /v1/turn?name=restart")
    })?;
    check_name(name)?;
    operator_lock::release(&*member(lifecycle)?, name, lifecycle.name()).await?;
    Ok(ReleaseResponse {})
}

fn check_name(name: &str) -> Result<(), AdminError> {
    if operator_lock::is_name(name) {
        return Ok(());
    }
    let max = operator_lock::NAME_BYTES_MAX;
    Err(AdminError::bad_request(format!(
        "invalid lock name {name:?}: expected 1 to {max} lower-case letters, digits and dashes"
    )))
}
