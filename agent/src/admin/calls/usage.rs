//! `POST /v1/usage`: the space that keys take, by prefix. Needs neither a quorum nor a login.

use std::sync::Arc;

use client::usage::{DEPTH_DEFAULT, LIMIT_DEFAULT, UsageRequest, UsageResponse};
use http::Request;
use hyper::body::Incoming;
use serde::Deserialize;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::services::diagnostics;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct UsageQuery {
    #[serde(default)]
    prefix: String,
    depth: Option<u32>,
    limit: Option<u32>,
    /// Report the keys of the v2 API.
    #[serde(default)]
    v2: bool,
}

/// Reports what `quoratectl usage` shows to root.
///
/// # Errors
/// `invalid-argument`, `no-member`, `bad-request`.
pub async fn usage(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<UsageResponse, AdminError> {
    let UsageQuery { prefix, depth, limit, v2 } = request::json(request).await?;
    let (depth, limit) = (depth.unwrap_or(DEPTH_DEFAULT), limit.unwrap_or(LIMIT_DEFAULT));
    let request = UsageRequest { prefix: prefix.into(), depth, limit };
    let member = member(lifecycle)?;
    Ok(if v2 {
        diagnostics::usage_v2_of_all(&member, &request).await?
    } else {
        diagnostics::usage_of_all(&member, &request).await?
    })
}
