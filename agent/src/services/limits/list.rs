//! Lists the limits with this member's usage, one page at a time.

use std::time::Duration;

use bytes::Bytes;
use client::limits::{LimitListRequest, LimitListResponse, LimitStatus, LimitUsage, TargetName};
use tokio::time::timeout;
use transport::rpc::caller::Caller;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

use super::invalid;
use crate::member::auth::Access;
use crate::member::{Member, decode, limit_report};
use crate::services::maintenance::v2_root;
use crate::services::v2;

/// Limits in one response: under 1 MiB with the longest targets.
const PAGE_LIMITS_MAX: usize = 1000;

/// How long a list waits for a quorum before it uses local state.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// Answers a `LimitListRequest`. Usage includes v2 keys and clients, so while v2 authentication is on, it needs the v2
/// root role too.
///
/// # Errors
/// `InvalidArgument`, `PermissionDenied`.
pub async fn list(
    member: &Member,
    caller: &Caller<'_>,
    access: &Access,
    raw: Bytes,
) -> Result<Frame, Failure> {
    let LimitListRequest { v2_login, after } = decode(raw)?;
    let after = after.as_ref().map(TargetName::parse).transpose().map_err(invalid)?;
    let is_stale = Box::pin(is_stale(member)).await;
    access.ask(member, |store, who| store.auth().check_admin(who))?;
    let is_v2_withheld =
        v2::auth::is_enabled(member) && v2_root(member, caller, &v2_login).await.is_none();

    let mut remaining = limit_report::all(member);
    remaining.retain(|limit| after.as_ref().is_none_or(|after| limit.target > *after));
    let has_more = remaining.len() > PAGE_LIMITS_MAX;
    let page = remaining.iter().take(PAGE_LIMITS_MAX).map(|limit| {
        let usage =
            if is_v2_withheld { LimitUsage::default() } else { limit_report::usage(member, limit) };
        LimitStatus { target: TargetName::from(&limit.target), values: limit.values, usage }
    });
    Ok(Frame::encode(&LimitListResponse {
        limits: page.collect(),
        has_more,
        is_stale,
        is_v2_withheld,
    }))
}

/// Tries to catch up with the cluster. True if that fails, so that acknowledged changes may be missing here.
pub async fn is_stale(member: &Member) -> bool {
    !matches!(timeout(CATCH_UP_MAX, member.node.read_index()).await, Ok(Ok(())))
}
