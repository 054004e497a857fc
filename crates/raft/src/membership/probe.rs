//! Indirect probes: a member that the leader cannot reach may still be reachable from the other voters.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use health::VoterSet;
use tokio::time::timeout;

use super::Controller;
use super::admission::Liveness;
use crate::model::codec::Wire;
use crate::peer::{PING, REACHES};

/// Timeout of a ping.
const PING_TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout of a request to another voter, including that voter's own ping.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The combined result of all voters pinging a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reachability {
    /// At least one voter got a response.
    Reached,
    /// A majority of the voters tried and none got a response.
    Unreached,
    /// Too few voters reported a result.
    Unconfirmed,
}

impl Reachability {
    /// `findings` has one entry per voter; `None` if that voter reported no result.
    fn of(findings: &[Option<bool>]) -> Self {
        if findings.contains(&Some(true)) {
            Self::Reached
        } else if VoterSet::new(findings).is_quorum(|finding| finding.is_some()) {
            Self::Unreached
        } else {
            Self::Unconfirmed
        }
    }
}

impl Controller {
    /// Asks all voters to ping `target` now.
    pub(super) async fn probe(&self, target: u64) -> Reachability {
        let voters: Vec<u64> = self.shared.membership().voter_ids().collect();
        let findings = voters.into_iter().map(|voter| async move {
            if voter == self.shared.local.member {
                return Some(self.ping(target).await);
            }
            if voter == target {
                return None;
            }
            self.ask(voter, REACHES, target.to_bytes()).await
        });
        Reachability::of(&join_all(findings).await)
    }

    /// Whether `target` responds to this member.
    pub(crate) async fn ping(&self, target: u64) -> bool {
        if target == self.shared.local.member {
            return true;
        }
        let asking = self.shared.call_peer(target, PING, Bytes::new(), PING_TIMEOUT);
        matches!(timeout(PING_TIMEOUT, asking).await, Ok(Ok(_)))
    }

    /// Sends a request from the leader to another member. `None` if it is unresponsive.
    pub(super) async fn ask<W: Wire>(&self, member: u64, method: u8, payload: Bytes) -> Option<W> {
        if self.liveness_of(member) == Liveness::Silent {
            return None;
        }
        let asking = self.shared.call_peer(member, method, payload, QUERY_TIMEOUT);
        W::parse(&mut timeout(QUERY_TIMEOUT, asking).await.ok()?.ok()?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_response_means_reachable_and_unreachable_needs_a_quorum() {
        let (yes, no) = (Some(true), Some(false));
        assert_eq!(Reachability::of(&[no, no, no, yes, None]), Reachability::Reached);
        assert_eq!(Reachability::of(&[no, no, None]), Reachability::Unreached);
        assert_eq!(Reachability::of(&[no, None, None]), Reachability::Unconfirmed);
        assert_eq!(Reachability::of(&[no, no, None, None]), Reachability::Unconfirmed);
    }
}
