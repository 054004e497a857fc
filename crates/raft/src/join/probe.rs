//! Queries the seeds and sends the join request.

use std::io;
use std::time::Duration;

use futures::future::join_all;

use crate::codec::Wire;
use crate::controller::{Claim, ClaimAnswer};
use crate::marker::Agent;
use crate::peer::{Dialer, Discovered, Founder, Holding, Kind, Presence, Running, ask, survey};
use crate::url::PeerAddress;

/// Seeds asked in one round.
const SEEDS_MAX: usize = 64;

/// Timeout of one round of queries. Each connection and each response also has its own timeout.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout of a join request, which is forwarded to the leader and needs several log entries.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(15);

/// A seed's response.
#[derive(Clone, Debug)]
pub(super) struct Answer {
    /// The address that was queried.
    pub(super) address: PeerAddress,
    pub(super) found: Discovered,
    /// Not sent by earlier releases, or by initial members that were started without `boot`.
    pub(super) presence: Option<Presence>,
}

impl Answer {
    pub(super) fn agent(&self) -> Option<&Agent> {
        self.presence.as_ref().map(|presence| &presence.agent)
    }

    pub(super) fn holding(&self) -> Option<&Holding> {
        self.presence.as_ref().map(|presence| &presence.holding)
    }

    pub(super) fn running(&self) -> Option<&Running> {
        match self.holding() {
            Some(Holding::Running(running)) => Some(running),
            _ => None,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        matches!(self.holding(), Some(Holding::Empty { .. }))
    }

    /// Whether it has data of a cluster, usable or not.
    pub(super) fn has_data(&self) -> bool {
        !self.found.members.is_empty()
            || self.holding() == Some(&Holding::Starting)
            || self.running().is_some_and(|it| it.keeps_predecessor)
            || self.is_damaged()
    }

    /// Whether the peer has unusable data, which it keeps until there is a quorum.
    pub(super) fn is_damaged(&self) -> bool {
        matches!(self.holding(), Some(Holding::Corrupt | Holding::RolledBack { .. }))
    }

    /// Whether the peer's cluster has a quorum and can grant a join request. Assumed if the peer does not report
    /// it.
    pub(super) fn has_quorum(&self) -> bool {
        !self.found.members.is_empty() && self.running().is_none_or(|it| it.has_quorum)
    }
}

/// Queries all seeds concurrently, as `founder` if this is an initial member. Returns the responses that arrived in
/// time, in seed order.
pub(super) async fn probe(
    dialer: &Dialer,
    seeds: &[String],
    own: &[String],
    founder: Option<&Founder>,
    limit: Duration,
) -> Vec<Answer> {
    let mut addresses: Vec<PeerAddress> = Vec::new();
    for address in
        seeds.iter().filter(|url| !own.contains(url)).filter_map(|url| PeerAddress::parse(url))
    {
        if !addresses.contains(&address) && addresses.len() < SEEDS_MAX {
            addresses.push(address);
        }
    }
    let asked = addresses.into_iter().map(|address| async move {
        let asking = tokio::time::timeout(limit, survey(dialer, &address, founder)).await;
        match asking.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok((found, presence)) => Some(Answer { address, found, presence }),
            Err(error) => {
                tracing::debug!(%address, %error, "seed does not respond");
                None
            }
        }
    });
    // A different spelling of this member's own address leads back to this process.
    let is_other =
        |it: &Answer| it.running().is_some() || it.agent().is_none_or(|it| it.peer_urls != own);
    join_all(asked).await.into_iter().flatten().filter(is_other).collect()
}

/// Sends the join request to one member, which forwards it to the leader.
pub(super) async fn claim_at(
    dialer: &Dialer,
    address: &PeerAddress,
    claim: &Claim,
) -> io::Result<ClaimAnswer> {
    let mut payload = ask(dialer, address, Kind::Claim, claim.to_bytes(), CLAIM_TIMEOUT).await?;
    ClaimAnswer::parse(&mut payload).map_err(io::Error::other)
}
