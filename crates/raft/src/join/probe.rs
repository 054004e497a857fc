//! Asking the seeds who they are, and one of them for a membership.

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

/// One round, however slow some are. Each connection and each answer has a limit of its own.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a claim may take: it goes to the leader and through the log a few times.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(15);

/// What a seed said.
#[derive(Clone, Debug)]
pub(super) struct Answer {
    /// Where it was asked.
    pub(super) address: PeerAddress,
    pub(super) found: Discovered,
    /// Earlier releases do not tell, nor do founders that were started without `boot`.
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

    /// Whether it has data that it cannot run with, and keeps until there is a quorum.
    pub(super) fn is_damaged(&self) -> bool {
        matches!(self.holding(), Some(Holding::Corrupt | Holding::RolledBack { .. }))
    }

    /// Whether a claim is worth making there. A member that does not say is taken to have one.
    pub(super) fn has_quorum(&self) -> bool {
        !self.found.members.is_empty() && self.running().is_none_or(|it| it.has_quorum)
    }
}

/// Asks all seeds at once, as `founder` if this is one; those that answered in time, in the order of the
/// seeds.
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
                tracing::debug!(%address, %error, "a seed does not answer");
                None
            }
        }
    });
    // Another spelling of its own address leads back to the asker.
    let is_other =
        |it: &Answer| it.running().is_some() || it.agent().is_none_or(|it| it.peer_urls != own);
    join_all(asked).await.into_iter().flatten().filter(is_other).collect()
}

/// Makes the claim at one member, which passes it to the leader.
pub(super) async fn claim_at(
    dialer: &Dialer,
    address: &PeerAddress,
    claim: &Claim,
) -> io::Result<ClaimAnswer> {
    let mut payload = ask(dialer, address, Kind::Claim, claim.to_bytes(), CLAIM_TIMEOUT).await?;
    ClaimAnswer::parse(&mut payload).map_err(io::Error::other)
}
