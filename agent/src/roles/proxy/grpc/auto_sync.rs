//! `--endpoints-auto-sync-interval`: the proxy's endpoints follow the cluster's member list.

use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::{MemberListRequest, MemberListResponse};
use tokio::time::error::Elapsed;
use tokio::time::{sleep, timeout};
use transport::rpc::status::Failure;

use super::MEMBER_LIST;
use crate::roles::proxy::forward;
use crate::roles::proxy::members::Members;
use crate::roles::proxy::upstream::Upstream;

/// How long one request for the list may take.
const LIST_WAIT_MAX: Duration = Duration::from_secs(5);

/// Why the endpoints were not updated.
#[derive(Debug, thiserror::Error)]
enum SyncError {
    #[error("{0}")]
    TimedOut(Elapsed),
    #[error("{}", .failure.text)]
    Call { failure: Failure },
    #[error("no voter advertises a usable client URL")]
    NoUsableUrl,
}

/// Replaces the endpoints every `interval` with the voters' client URLs that `upstream` accepts. Keeps
/// the old ones when there are none. Never returns.
pub async fn run(
    members: &Arc<Members<Upstream>>,
    interval: Duration,
    upstream: impl Fn(&str) -> Option<Upstream>,
) {
    // One warning per outage, not per attempt.
    let mut is_failing = false;
    loop {
        sleep(interval).await;
        let outcome = sync(members, &upstream).await;
        if let (Err(error), false) = (&outcome, is_failing) {
            tracing::warn!(
                error = error.to_string(),
                "cannot update the endpoints from the member list; retrying"
            );
        }
        is_failing = outcome.is_err();
    }
}

async fn sync(
    members: &Arc<Members<Upstream>>,
    upstream: impl Fn(&str) -> Option<Upstream>,
) -> Result<(), SyncError> {
    let request = MemberListRequest { linearizable: true };
    let list = forward::ask_as_proxy::<MemberListResponse>(members, MEMBER_LIST, &request);
    let list = timeout(LIST_WAIT_MAX, list).await.map_err(SyncError::TimedOut)?;
    let list = list.map_err(|failure| SyncError::Call { failure })?;
    let voters = list.members.iter().filter(|member| !member.is_learner);
    let urls = voters.flat_map(|member| &member.client_ur_ls);
    let upstreams: Vec<Upstream> = urls.filter_map(|url| upstream(url)).collect();
    if upstreams.is_empty() {
        return Err(SyncError::NoUsableUrl);
    }
    let before = members.addresses();
    members.replace(upstreams);
    let endpoints = members.addresses();
    if endpoints != before {
        tracing::info!(?endpoints, "updated the endpoints from the member list");
    }
    Ok(())
}
