//! Queries the seeds and sends the join request.

use std::io;
use std::time::Duration;

use futures::future::join_all;

use crate::model::codec::Wire;
use crate::model::join_request::{JoinRequest, JoinResponse};
use crate::model::marker::ProcessIdentity;
use crate::model::url::PeerAddress;
use crate::peer::{
    Dialer, Discovered, DiskState, InitialMemberIdentity, Kind, Presence, Running, ask, survey,
};

/// Seeds asked in one round.
const SEEDS_MAX: usize = 64;

/// Timeout of one round of queries. Each connection and each response also has its own timeout.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout of a join request, which is forwarded to the leader and needs several log entries.
const JOIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// A seed's response.
#[derive(Clone, Debug)]
pub(super) struct SeedResponse {
    /// The address that was queried.
    pub(super) address: PeerAddress,
    pub(super) found: Discovered,
    /// Not sent by initial members that were started without `boot`.
    pub(super) presence: Option<Presence>,
}

impl SeedResponse {
    /// The ID of the responding member, if it reports one.
    pub(super) fn member(&self) -> Option<u64> {
        self.found.responder.map(|responder| responder.member)
    }

    pub(super) fn agent(&self) -> Option<&ProcessIdentity> {
        self.presence.as_ref().map(|presence| &presence.agent)
    }

    pub(super) fn holding(&self) -> Option<&DiskState> {
        self.presence.as_ref().map(|presence| &presence.holding)
    }

    pub(super) fn running(&self) -> Option<&Running> {
        match self.holding() {
            Some(DiskState::Running(running)) => Some(running),
            _ => None,
        }
    }

    pub(super) fn is_replica(&self) -> bool {
        self.presence.as_ref().is_some_and(|presence| presence.is_replica)
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!(self.holding(), Some(DiskState::Empty { .. }))
    }

    /// Whether the responding peer has data of a cluster, usable or not.
    pub(super) fn has_data(&self) -> bool {
        !self.found.members.is_empty()
            || self.holding() == Some(&DiskState::Starting)
            || self.running().is_some_and(|report| report.keeps_predecessor)
            || self.is_damaged()
    }

    /// Whether the peer has unusable data, which it keeps until there is a quorum.
    pub(super) fn is_damaged(&self) -> bool {
        matches!(self.holding(), Some(DiskState::Corrupt | DiskState::RolledBack { .. }))
    }

    /// Whether the peer's cluster has a quorum and can grant a join request. Assumed if the peer does not report
    /// it.
    pub(super) fn has_quorum(&self) -> bool {
        !self.found.members.is_empty()
            && !self.is_damaged()
            && self.running().is_none_or(|report| report.has_quorum)
    }
}

/// A seed that gave no usable response.
pub(super) struct SeedFailure {
    pub(super) address: PeerAddress,
    pub(super) error: io::Error,
}

/// Queries all seeds concurrently, as `initial_member` if this is an initial member. Returns the responses that arrived in
/// time, in seed order.
pub(super) async fn probe(
    dialer: &Dialer,
    seeds: &[String],
    own: &[String],
    initial_member: Option<&InitialMemberIdentity>,
    limit: Duration,
) -> Vec<SeedResponse> {
    probe_all(dialer, seeds, own, initial_member, limit).await.0
}

/// As [`probe`], and also returns the addresses that did not respond.
pub(super) async fn probe_all(
    dialer: &Dialer,
    seeds: &[String],
    own: &[String],
    initial_member: Option<&InitialMemberIdentity>,
    limit: Duration,
) -> (Vec<SeedResponse>, Vec<SeedFailure>) {
    let mut addresses: Vec<PeerAddress> = Vec::new();
    for address in
        seeds.iter().filter(|url| !own.contains(url)).filter_map(|url| PeerAddress::parse(url))
    {
        if !addresses.contains(&address) && addresses.len() < SEEDS_MAX {
            addresses.push(address);
        }
    }
    let asked = addresses.into_iter().map(|address| async move {
        let asking = tokio::time::timeout(limit, survey(dialer, &address, initial_member)).await;
        match asking.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok((found, presence)) => Ok(SeedResponse { address, found, presence }),
            Err(error) => {
                tracing::debug!(%address, %error, "seed does not respond");
                Err(SeedFailure { address, error })
            }
        }
    });
    // A different spelling of this member's own address leads back to this process.
    let is_other = |answer: &SeedResponse| {
        answer.running().is_some() || answer.agent().is_none_or(|agent| agent.peer_urls != own)
    };
    let (mut answers, mut failures) = (Vec::new(), Vec::new());
    for outcome in join_all(asked).await {
        match outcome {
            Ok(answer) => answers.push(answer),
            Err(failure) => failures.push(failure),
        }
    }
    answers.retain(is_other);
    (answers, failures)
}

/// Sends the join request to one member, which forwards it to the leader.
pub(super) async fn request_join_at(
    dialer: &Dialer,
    address: &PeerAddress,
    join_request: &JoinRequest,
) -> io::Result<JoinResponse> {
    let mut payload =
        ask(dialer, address, Kind::JoinRequest, join_request.to_bytes(), JOIN_REQUEST_TIMEOUT)
            .await?;
    JoinResponse::parse(&mut payload).map_err(io::Error::other)
}
