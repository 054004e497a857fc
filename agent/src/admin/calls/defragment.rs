//! `POST /v1/defragment`: frees the space of compacted rows and reports the database size.

use std::sync::Arc;

use http::Request;
use hyper::body::Incoming;
use json_types::operations::DefragmentResponse;

use super::{Empty, member};
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::services::maintenance;

/// Defragments as the service does.
///
/// # Errors
/// `failed` when the database fails, `no-member`, `bad-request`.
pub async fn defragment(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<DefragmentResponse, AdminError> {
    let Empty {} = request::json(request).await?;
    let member = member(lifecycle)?;
    let bytes_before = member.node.backend().size_bytes();
    maintenance::shrink_database(&member).await?;
    Ok(DefragmentResponse { bytes_before, bytes_after: member.node.backend().size_bytes() })
}
