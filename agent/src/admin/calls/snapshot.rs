//! `GET /v1/snapshot`: this member's data in etcd's snapshot format. Needs neither a quorum nor a login.

use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Response};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::response::Reply;
use crate::member::lifecycle::Lifecycle;
use crate::services::maintenance;

/// Streams the snapshot. Waits for its first block, so that a failure to write the snapshot gets an error response.
///
/// # Errors
/// `failed`, `no-member`.
pub async fn snapshot(lifecycle: &Arc<Lifecycle>) -> Result<Reply, AdminError> {
    let mut blocks = maintenance::snapshot_file(member(lifecycle)?).boxed();
    let first = blocks.try_next().await.map_err(|error| AdminError::failed(error.to_string()))?;
    let frames = stream::iter(first.map(Ok)).chain(blocks).map_ok(Frame::data);
    let mut reply = Response::new(StreamBody::new(frames).boxed_unsync());
    reply.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    Ok(reply)
}
