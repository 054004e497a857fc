//! `GET` and `POST /v1/limits`, and `POST /v1/limits/remove`: the Limits service without credentials.

use std::cmp::Reverse;
use std::sync::Arc;

use api::limits::{Limit, LimitTarget, LimitValues};
use client::limits::{LimitListResponse, LimitStatus, TargetName};
use client::printable::{escape, unescape};
use http::Request;
use hyper::body::Incoming;
use json_types::limits::{
    LimitChange, LimitList, LimitRow, LimitValue, RemoveLimitRequest, SetLimitRequest,
};

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::member::record::request::RequestContext;
use crate::services::limits::{self, Requester};

/// Limits in a response. With the longest names, it stays below the 4 MiB that `quorate admin` reads.
const ROWS_MAX: usize = 1000;

/// Lists the limits, those that need attention first. Needs no quorum.
///
/// # Errors
/// `no-member`.
pub async fn list_limits(lifecycle: &Arc<Lifecycle>) -> Result<LimitList, AdminError> {
    let member = member(lifecycle)?;
    let LimitListResponse { mut limits, is_stale, missing_members, .. } =
        limits::list_for_cluster(&member).await;
    limits.sort_by_key(|limit| Reverse((limit.usage.is_exceeded(), limit.usage.is_near)));
    Ok(LimitList {
        limits_omitted: limits.len().saturating_sub(ROWS_MAX) as u64,
        limits: limits.into_iter().take(ROWS_MAX).map(row).collect(),
        is_stale,
        missing_members,
    })
}

/// Sets a limit, and replaces all values that its target had.
///
/// # Errors
/// `invalid-argument`, `failed-precondition`, `no-quorum`, `no-member`, `bad-request`.
pub async fn set_limit(
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Result<LimitChange, AdminError> {
    let SetLimitRequest {
        kind,
        name,
        bytes,
        keys,
        calls_per_s,
        bytes_per_s,
        watches,
        leases,
        report_only,
    } = request::json(request).await?;
    let values =
        LimitValues { bytes, keys, calls_per_s, bytes_per_s, watches, leases, report_only };
    let limit = Limit { target: target(kind, &name)?, values };
    context.describe(|event| event.add_limit(&TargetName::from(&limit.target), values));
    let member = member(lifecycle)?;
    let set = limits::set_limit(&member, Requester::AdminSocket, &limit).await?;
    Ok(LimitChange { existed: set.previous.is_some(), no_effect: set.no_effect })
}

/// Removes a limit. A target without one is no error.
///
/// # Errors
/// `invalid-argument`, `no-quorum`, `no-member`, `bad-request`.
pub async fn remove_limit(
    lifecycle: &Arc<Lifecycle>,
    context: &mut RequestContext<'_>,
    request: Request<Incoming>,
) -> Result<LimitChange, AdminError> {
    let RemoveLimitRequest { kind, name } = request::json(request).await?;
    let target = target(kind, &name)?;
    context.describe(|event| event.add_limit(&TargetName::from(&target), LimitValues::default()));
    let member = member(lifecycle)?;
    let previous = limits::remove_limit(&member, Requester::AdminSocket, &target).await?;
    Ok(LimitChange { existed: previous.is_some(), ..LimitChange::default() })
}

fn target(kind: String, name: &str) -> Result<LimitTarget, AdminError> {
    Ok(TargetName { kind, name: unescape(name) }.parse().map_err(limits::invalid)?)
}

fn row(limit: LimitStatus) -> LimitRow {
    let (TargetName { kind, name }, usage) = (limit.target, limit.usage);
    let values = usage.against(limit.values).map(|(resource, limit, used)| LimitValue {
        resource: resource.to_owned(),
        limit,
        used,
    });
    LimitRow {
        kind,
        name: escape(&name).into_owned(),
        values: values.collect(),
        report_only: limit.values.report_only,
        is_near: usage.is_near,
        slowed_recently: usage.slowed_recently,
        refused_recently: usage.refused_recently,
        no_effect: limit.no_effect,
    }
}
