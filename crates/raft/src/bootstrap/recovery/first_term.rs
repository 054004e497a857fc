//! The raft term at which a member continues when its log does not show the terms that its cluster ID has had.
//!
//! Clients such as Patroni remember the highest term of a cluster ID, and avoid every member that reports a lower one.

use std::collections::BTreeSet;

use futures::future::join_all;
use health::quorum_size;
use storage::{Identity, Log, LogPosition, LogState};

use super::rebuild::wait;
use crate::bootstrap::config::Config;
use crate::bootstrap::error::StartError;
use crate::model::codec::Wire;
use crate::model::member_info::MemberInfo;
use crate::model::types::Vote;
use crate::model::url::PeerAddress;
use crate::peer::discover_at;

/// A term above all earlier ones of a cluster ID, provided that the clock is right and that the cluster has had less
/// than one election per second on average.
pub(super) fn term_from_clock() -> u64 {
    host::unix_time_s()
}

/// Saves the first vote of a restored or imported member whose database ends at `position`, and returns the log's state.
///
/// An import continues in etcd's term. The ID of a restored cluster of several `members` depends only on the inputs of
/// the restore, so an earlier restore may have run under it.
///
/// # Errors
/// When the log cannot be written.
pub(crate) async fn save_first_vote(
    config: &Config,
    identity: &Identity,
    members: &[MemberInfo],
    position: LogPosition,
    (log, state): (&Log, LogState),
) -> Result<LogState, StartError> {
    if state.vote.is_some() {
        return Ok(state);
    }
    let mut term = position.term;
    // Every quorum of the others has a member that took the clock's term. A later one would only depose their leader.
    if members.len() > 1 && !others_form_quorum(config, identity, members).await {
        term = term.max(term_from_clock());
    }
    if term == 0 {
        return Ok(state);
    }
    let vote = Vote::new(term, identity.member_id.0).to_bytes();
    wait(|done| log.save_vote(vote.clone(), done))?;
    Ok(LogState { vote: Some(vote), ..state })
}

/// Whether a quorum of `members` runs without this one. The wait is short, because members that start at the same time
/// do not respond to each other yet.
async fn others_form_quorum(config: &Config, identity: &Identity, members: &[MemberInfo]) -> bool {
    let (dialer, limit) = (config.dialer(), config.election_timeout / 2);
    let mut addresses = Vec::new();
    for other in members.iter().filter(|member| member.id != identity.member_id) {
        addresses.extend(other.peer_urls.iter().filter_map(|url| PeerAddress::parse(url)));
    }
    let mut requests = Vec::new();
    for address in &addresses {
        requests.push(tokio::time::timeout(limit, discover_at(&dialer, address)));
    }
    let mut running = BTreeSet::new();
    for found in join_all(requests).await.into_iter().flatten().flatten() {
        if found.cluster == identity.cluster_id && !found.members.is_empty() {
            running.extend(found.responder.map(|responder| responder.member));
        }
    }
    running.len() >= quorum_size(members.len())
}
