//! `POST /v1/compact`: compacts the key history.

use std::sync::Arc;

use api::Error;
use api::etcdserverpb::CompactionRequest;
use http::Request;
use hyper::body::Incoming;
use json_types::operations::CompactResponse;
use json_types::requests::CompactRequest;

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::member::record::request::RequestContext;
use crate::services::kv;

/// Compacts as the service does; at the current revision a second time is no error.
///
/// # Errors
/// `out-of-range` for a compacted or future revision, `no-quorum`, `failed-precondition` on a learner,
/// `no-member`, `bad-request`.
pub async fn compact(
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Result<CompactResponse, AdminError> {
    let CompactRequest { revision, physical } = request::json(request).await?;
    let member = member(lifecycle)?;
    let is_given = revision.is_some();
    let revision = match revision {
        Some(revision) => revision,
        None => {
            // Get the cluster's current revision even if this member lags.
            member.node.read_index().await?;
            member.store.current_revision()
        }
    };
    context.describe(|event| event.add_target("revision", revision));
    let outcome = kv::compact_to(&member, CompactionRequest { revision, physical }).await;
    let was_compacted =
        !is_given && matches!(&outcome, Err(failure) if *failure == Error::Compacted.into());
    if !was_compacted {
        outcome?;
    } else if physical {
        member.applied.removed_up_to(revision).await;
    }
    Ok(CompactResponse { revision, was_compacted })
}
