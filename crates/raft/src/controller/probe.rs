//! Indirect probes: a member that the leader does not hear may be alive to everybody else.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::timeout;

use super::admission::Life;
use crate::codec::Wire;
use crate::node::Shared;
use crate::peer::{KNOWS_COMMAND, LinkError, REACHES};

/// How long a member may take to give a sign of life.
const PING_TIMEOUT: Duration = Duration::from_secs(1);

/// How long one that is asked may take, a ping of its own included.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(2);

/// What the voters find when they all try a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// It has answered one of them.
    Reached,
    /// A majority has tried in vain.
    Unreached,
    /// Too few have said anything.
    Unconfirmed,
}

impl Reach {
    /// `findings` has one for each voter; `None` for one that did not say.
    fn of(findings: &[Option<bool>]) -> Self {
        if findings.contains(&Some(true)) {
            Self::Reached
        } else if findings.iter().flatten().count() > findings.len() / 2 {
            Self::Unreached
        } else {
            Self::Unconfirmed
        }
    }
}

impl Shared {
    /// Has all voters try `target`, now.
    pub(super) async fn probe(&self, target: u64) -> Reach {
        let voters: Vec<u64> = self.membership().voter_ids().collect();
        let findings = voters.into_iter().map(|voter| async move {
            match voter {
                _ if voter == self.local.member => Some(self.ping(target).await),
                _ if voter == target => None,
                _ => self.ask(voter, REACHES, target.to_bytes()).await,
            }
        });
        Reach::of(&join_all(findings).await)
    }

    /// Whether a member answers this one. A failure is an answer: that of the first release.
    pub(crate) async fn ping(&self, target: u64) -> bool {
        if target == self.local.member {
            return true;
        }
        let asking = self.call_peer(target, KNOWS_COMMAND, Bytes::new(), PING_TIMEOUT);
        matches!(timeout(PING_TIMEOUT, asking).await, Ok(Ok(_) | Err(LinkError::Failed(_))))
    }

    /// The leader asks another member; `None` when that is silent or does not know the question.
    pub(super) async fn ask<W: Wire>(&self, member: u64, method: u8, payload: Bytes) -> Option<W> {
        if self.life_of(member) == Life::Silent {
            return None;
        }
        let asking = self.call_peer(member, method, payload, QUESTION_TIMEOUT);
        W::parse(&mut timeout(QUESTION_TIMEOUT, asking).await.ok()?.ok()?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_answer_is_life_and_death_takes_a_majority() {
        let (yes, no) = (Some(true), Some(false));
        assert_eq!(Reach::of(&[no, no, no, yes, None]), Reach::Reached);
        assert_eq!(Reach::of(&[no, no, None]), Reach::Unreached);
        assert_eq!(Reach::of(&[no, None, None]), Reach::Unconfirmed);
        assert_eq!(Reach::of(&[no, no, None, None]), Reach::Unconfirmed);
    }
}
