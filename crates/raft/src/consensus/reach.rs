//! Measures whether a voter could lead: whether it exchanges large messages with a quorum in good time.
//!
//! Heartbeats, votes and echoes are small. They pass a link that drops large packets or has little throughput, so they
//! cannot tell whether a successor would do better than the leader.

use api::Error;
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use health::VoterSet;
use store::MemberId;
use tokio::time::{Instant, timeout, timeout_at};

use crate::consensus::Shared;
use crate::model::codec::Wire;
use crate::peer::{Kind, LARGE_PING, LinkError, REACHES_QUORUM};

/// The smallest message, and the size of every response: more than a jumbo frame.
const MESSAGE_BYTES_MIN: u64 = 10 << 10;

/// The largest message. A sound link carries it within a few round trips of a new connection.
const MESSAGE_BYTES_MAX: u64 = 256 << 10;

/// A voter that has just exchanged large messages with a quorum.
#[derive(Clone, Copy)]
pub(super) struct ProvenVoter {
    pub(super) id: MemberId,
    /// The end of its log after the measurement.
    pub(super) last_index: u64,
}

impl Shared {
    /// The voters outside `unfit` that get `waiting_bytes` to a quorum promptly, best successor first.
    ///
    /// Logs grow meanwhile, so this does not wait for the voters that are much slower than the first.
    pub(super) async fn proven_successors(
        &self,
        unfit: &[MemberId],
        waiting_bytes: u64,
    ) -> Vec<ProvenVoter> {
        let limit = self.service.limits.prompt_write + self.election_timeout / 2;
        let ask = async |id: MemberId| {
            let asking = self.call_peer(id.0, REACHES_QUORUM, waiting_bytes.to_bytes(), limit);
            let last_index = Option::parse(&mut asking.await.ok()?).ok()??;
            Some(ProvenVoter { id, last_index })
        };
        let (mut ranked, mut asked) = (unfit.to_vec(), FuturesUnordered::new());
        while let Some(candidate) = self.best_successor(&ranked) {
            ranked.push(candidate);
            asked.push(ask(candidate));
        }
        let membership = self.membership();
        let voters = VoterSet::joint(membership.get_joint_config());
        let (mut proven, mut deadline) = (Vec::<ProvenVoter>::new(), Instant::now() + limit);
        while !voters.is_quorum(|id| proven.iter().any(|it| it.id.0 == **id))
            && let Ok(Some(answer)) = timeout_at(deadline, asked.next()).await
        {
            if let Some(voter) = answer {
                proven.push(voter);
                deadline = deadline.min(Instant::now() + self.election_timeout / 2);
            }
        }
        proven.sort_by_key(|voter| ranked.iter().position(|id| *id == voter.id));
        proven
    }

    /// The response to [`REACHES_QUORUM`].
    pub(super) async fn answer_reach(&self, mut payload: Bytes) -> Result<Bytes, Error> {
        let bytes =
            u64::parse(&mut payload).map_err(|it| Error::InvalidArgument(it.to_string()))?;
        Ok(self.reaches_quorum_promptly(bytes).await.then(|| self.last_log_index()).to_bytes())
    }

    /// Whether this member gets messages of about `bytes` to a quorum, and large responses back, in good time.
    pub(super) async fn reaches_quorum_promptly(&self, bytes: u64) -> bool {
        let measuring = self.reaches_quorum(bytes.clamp(MESSAGE_BYTES_MIN, MESSAGE_BYTES_MAX));
        timeout(self.service.limits.prompt_write, measuring).await == Ok(true)
    }

    pub(super) fn last_log_index(&self) -> u64 {
        self.log.state().1.map_or(0, |last| last.index)
    }

    /// The caller bounds the time.
    async fn reaches_quorum(&self, bytes: u64) -> bool {
        let (membership, own) = (self.membership(), self.local.member);
        let mut message = vec![0; bytes as usize];
        message[0] = LARGE_PING;
        let message = Bytes::from(message);
        let ping = async |voter: u64| {
            // On a shared connection, a message that is dropped would hold up the echoes behind it.
            let link = self.pool.own(voter);
            let limit = self.service.limits.prompt_write;
            match link.request(Kind::Call, message.clone(), limit).await {
                // Protocol 6 rejects the method, which it has then received.
                Ok(_) | Err(LinkError::Failed(_)) => Some(voter),
                Err(LinkError::NotSent(_) | LinkError::Unknown(_)) => None,
            }
        };
        let others = membership.voter_ids().filter(|id| *id != own);
        let mut pings: FuturesUnordered<_> = others.map(ping).collect();
        let (voters, mut reached) = (VoterSet::joint(membership.get_joint_config()), vec![own]);
        while !voters.is_quorum(|id| reached.contains(id)) {
            let Some(outcome) = pings.next().await else { return false };
            reached.extend(outcome);
        }
        true
    }
}

/// The response to [`LARGE_PING`].
pub(super) fn large_response() -> Bytes {
    vec![0; MESSAGE_BYTES_MIN as usize].into()
}
