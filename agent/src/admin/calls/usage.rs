//! `POST /v1/usage`: the space that keys take, by prefix. Needs neither a quorum nor a login.

use std::sync::Arc;

use client::printable::escape;
use client::usage::{DEPTH_DEFAULT, LIMIT_DEFAULT, Usage, UsageRequest, UsageResponse};
use http::Request;
use hyper::body::Incoming;
use json_types::requests::UsageQuery;
use json_types::usage::{UsageReport, UsageRow};

use super::member;
use crate::admin::error::AdminError;
use crate::admin::request;
use crate::member::lifecycle::Lifecycle;
use crate::services::diagnostics;

/// Reports what `quoratectl usage` shows to root.
///
/// # Errors
/// `invalid-argument`, `no-member`, `bad-request`.
pub async fn usage(
    lifecycle: &Arc<Lifecycle>,
    request: Request<Incoming>,
) -> Result<UsageReport, AdminError> {
    let UsageQuery { prefix, depth, limit, v2 } = request::json(request).await?;
    let (depth, limit) = (depth.unwrap_or(DEPTH_DEFAULT), limit.unwrap_or(LIMIT_DEFAULT));
    let request = UsageRequest { prefix: prefix.into(), depth, limit };
    let member = member(lifecycle)?;
    let response = if v2 {
        diagnostics::usage_v2_of_all(&member, &request).await?
    } else {
        diagnostics::usage_of_all(&member, &request).await?
    };
    Ok(report(&response))
}

fn report(response: &UsageResponse) -> UsageReport {
    UsageReport {
        total: row(&response.total),
        prefixes: response.prefixes.iter().map(row).collect(),
        prefixes_omitted: response.prefixes_omitted,
        largest_keys: response.largest_keys.iter().map(row).collect(),
        most_rewritten_keys: response.most_rewritten_keys.iter().map(row).collect(),
        is_partial: response.is_partial,
        unprefixed: response.unprefixed.as_ref().map(row),
    }
}

fn row(usage: &Usage) -> UsageRow {
    UsageRow {
        name: escape(&usage.name).into_owned(),
        is_truncated: usage.is_truncated,
        keys: usage.keys,
        live_bytes: usage.live_bytes,
        history_bytes: usage.history_bytes,
        leased_keys: usage.leased_keys,
        revisions: usage.revisions,
        writes: usage.writes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_has_the_json_of_quoratectl_usage() {
        let key = Usage { name: vec![b'a', 0xff], is_truncated: true, keys: 2, ..Usage::default() };
        let response = UsageResponse { largest_keys: vec![key], ..UsageResponse::default() };
        let expected = serde_json::to_string(&response).unwrap();
        assert_eq!(serde_json::to_string(&report(&response)).unwrap(), expected);
    }
}
