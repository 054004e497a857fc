//! Lists the limits with their usage, one page at a time.

use std::collections::BTreeMap;
use std::time::Duration;

use api::Error;
use api::limits::LimitTarget;
use bytes::Bytes;
use client::limits::{LimitListRequest, LimitListResponse, LimitStatus, LimitUsage, TargetName};
use futures::future::join_all;
use prost::Message;
use tokio::time::timeout;
use transport::rpc::caller::Caller;
use transport::rpc::frame::Frame;
use transport::rpc::status::Failure;

use super::invalid;
use crate::member::identify::auth::Access;
use crate::member::model::peer_request::PeerRequest;
use crate::member::status::limit_report;
use crate::member::{Member, decode};
use crate::services::maintenance::v2_root;
use crate::services::v2;

/// Limits in one response: under 1 MiB with the longest targets.
const PAGE_LIMITS_MAX: usize = 1000;

/// How long a list waits for a quorum before it uses local state.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// How long a list waits for another member's usage.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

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
    let LimitListRequest { v2_login, after, is_for_cluster } = decode(raw)?;
    let after = after.as_ref().map(TargetName::parse).transpose().map_err(invalid)?;
    let is_stale = Box::pin(is_stale(member)).await;
    access.ask(member, |store, who| store.auth().check_admin(who))?;
    let is_v2_withheld =
        v2::auth::is_enabled(member) && v2_root(member, caller, &v2_login).await.is_none();

    let mut page = own_page(member, after.as_ref());
    if is_v2_withheld {
        page.limits.iter_mut().for_each(|limit| limit.usage = LimitUsage::default());
    } else if is_for_cluster && !page.limits.is_empty() {
        Box::pin(add_peers(member, after.as_ref(), &mut page)).await;
    }
    Ok(Frame::encode(&LimitListResponse { is_stale, is_v2_withheld, ..page }))
}

/// All limits, with their usage on all members that respond.
pub async fn list_for_cluster(member: &Member) -> LimitListResponse {
    let mut all = LimitListResponse { is_stale: is_stale(member).await, ..Default::default() };
    let mut after = None;
    loop {
        let mut page = own_page(member, after.as_ref());
        let Some(last) = page.limits.last().map(|limit| limit.target.parse().ok()) else {
            return all;
        };
        // A silent member is waited for only once.
        page.missing_members = std::mem::take(&mut all.missing_members);
        add_peers(member, after.as_ref(), &mut page).await;
        all.limits.extend(page.limits);
        (all.missing_members, after) = (page.missing_members, last);
        if !page.has_more {
            return all;
        }
    }
}

/// Answers [`PeerRequest::LimitUsage`], which is a `LimitListRequest`.
///
/// # Errors
/// `Internal` for a malformed request.
pub fn answer_peer(member: &Member, payload: Bytes) -> Result<Bytes, Error> {
    let request =
        LimitListRequest::decode(payload).map_err(|error| Error::Internal(error.to_string()))?;
    let after = request.after.and_then(|after| after.parse().ok());
    Ok(own_page(member, after.as_ref()).encode_to_vec().into())
}

fn own_page(member: &Member, after: Option<&LimitTarget>) -> LimitListResponse {
    let mut remaining = limit_report::all(member);
    remaining.retain(|limit| after.is_none_or(|after| limit.target > *after));
    let page = remaining.iter().take(PAGE_LIMITS_MAX).map(|limit| LimitStatus {
        target: TargetName::from(&limit.target),
        values: limit.values,
        usage: limit_report::usage(member, limit),
        no_effect: no_effect(member, &limit.target).to_owned(),
    });
    LimitListResponse {
        limits: page.collect(),
        has_more: remaining.len() > PAGE_LIMITS_MAX,
        is_in_table: member.store.read(|store| !store.limits().has_roles()),
        ..LimitListResponse::default()
    }
}

/// Adds the usage of the other members that are not known to be missing.
async fn add_peers(member: &Member, after: Option<&LimitTarget>, page: &mut LimitListResponse) {
    let request = LimitListRequest { after: after.map(TargetName::from), ..Default::default() };
    let payload = Bytes::from(request.encode_to_vec());
    let mut peers = member.node.members();
    peers.retain(|peer| {
        peer.id.0 != member.id() && peer.is_started() && !page.missing_members.contains(&peer.name)
    });
    let calls = peers.iter().map(async |peer| {
        let call = member.node.call_member(
            peer.id,
            PeerRequest::LimitUsage as u8,
            payload.clone(),
            PEER_TIMEOUT,
        );
        LimitListResponse::decode(timeout(PEER_TIMEOUT, call).await.ok()?.ok()?).ok()
    });
    for (peer, response) in peers.iter().zip(join_all(calls).await) {
        let Some(response) = response else {
            page.missing_members.push(peer.name.clone());
            continue;
        };
        let usages =
            BTreeMap::from_iter(response.limits.into_iter().map(|it| (it.target, it.usage)));
        for limit in &mut page.limits {
            limit.usage.add(usages.get(&limit.target).copied().unwrap_or_default());
        }
    }
}

/// Why a limit on `target` can match no request; empty if it can.
pub fn no_effect(member: &Member, target: &LimitTarget) -> &'static str {
    if member.is_migrating() {
        return "the cluster is the target of a migration; finish it, or delete the role quorate-migration";
    }
    let LimitTarget::User(name) = target else { return "" };
    let (has_v3_auth, has_v2_auth) = (member.store.auth_is_enabled(), v2::auth::is_enabled(member));
    if !has_v3_auth && !has_v2_auth {
        return "authentication is disabled, so no request has a user; enable it, or limit an address";
    }
    // The list of v2 users is not for a v3 administrator to see.
    if has_v2_auth || member.store.read(|store| store.auth().user(name).is_some()) {
        return "";
    }
    "no user has this name; see quoratectl user list"
}

/// Tries to catch up with the cluster. True if that fails, so that acknowledged changes may be missing here.
async fn is_stale(member: &Member) -> bool {
    !matches!(timeout(CATCH_UP_MAX, member.node.read_index()).await, Ok(Ok(())))
}
