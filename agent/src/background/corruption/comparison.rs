//! One hash comparison across all members.

use std::collections::BTreeMap;
use std::time::Duration;

use api::Error;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmMember, AlarmRequest, AlarmType};
use store::{HashKv, MemberId, Op, WHOLE_CLUSTER};
use tokio::time::Instant;

use super::majority::{HashComparison, are_comparable, compare_hashes, voters};
use super::peer_hash::{self, Keyspace};
use crate::member::Member;

/// How long to retry unresponsive members while hashes differ and none has a majority. A lagging or
/// restarting member may break the tie; without it, the resulting alarm stops the whole cluster.
const RETRY_PERIOD: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// The hashes of one revision and compaction, as far as they are known.
#[derive(Debug)]
pub struct HashCheck {
    keyspace: Keyspace,
    own: HashKv,
    hashes: BTreeMap<MemberId, HashKv>,
}

impl HashCheck {
    /// Begins with this member's own hash.
    pub fn new(member: &Member, own: HashKv) -> Self {
        Self { keyspace: Keyspace::V3, own, hashes: BTreeMap::from([(MemberId(member.id()), own)]) }
    }

    /// Compares the v2 data of all members that can answer, and raises alarms.
    ///
    /// # Errors
    /// Those of a proposal.
    pub async fn compare_v2(member: &Member) -> Result<(), Error> {
        let Some(own) = peer_hash::of_v2(&member.store) else { return Ok(()) };
        let mut check = Self { keyspace: Keyspace::V2, ..Self::new(member, own) };
        check.ask(member).await;
        check.conclude(member).await
    }

    /// Requests the missing hashes, retrying while no hash has a majority. Returns true if all are known.
    pub async fn ask(&mut self, member: &Member) -> bool {
        let begin = Instant::now();
        loop {
            let is_complete = self.ask_once(member).await;
            let agreement = compare_hashes(&voters(&member.node.members()), &self.hashes);
            let is_settled = is_complete || agreement.is_settled();
            if is_settled || begin.elapsed() >= RETRY_PERIOD {
                return is_complete;
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Asks the members one at a time, so that they do not all spend CPU time on hashing at once.
    async fn ask_once(&mut self, member: &Member) -> bool {
        let ids: Vec<MemberId> = member.node.members().iter().map(|member| member.id).collect();
        for id in &ids {
            if self.hashes.contains_key(id) {
                continue;
            }
            match peer_hash::of_member(&member.node, *id, self.keyspace, self.own.hash_revision)
                .await
            {
                Ok(hash) if are_comparable(&hash, &self.own) => drop(self.hashes.insert(*id, hash)),
                // The peer has compacted since; the next comparison covers that peer.
                Ok(_) => {}
                Err(error) => {
                    tracing::debug!(%id, %error, "cannot get a member's hash for the corruption check")
                }
            }
        }
        self.hashes.retain(|id, _| ids.contains(id));
        ids.iter().all(|id| self.hashes.contains_key(id))
    }

    /// Evaluates the hashes, logs mismatches and raises CORRUPT alarms.
    ///
    /// # Errors
    /// Those of a proposal.
    pub async fn conclude(&self, member: &Member) -> Result<(), Error> {
        let revision = self.own.hash_revision;
        let suspects = match compare_hashes(&voters(&member.node.members()), &self.hashes) {
            HashComparison::Same => return Ok(()),
            HashComparison::Differ(members) => members,
            HashComparison::Undecided(members) => {
                tracing::error!(
                    ?members,
                    keyspace = ?self.keyspace,
                    revision,
                    "data inconsistency: these learners differ, and too few voters have responded to tell who is \
                     right; check that all voters run"
                );
                return Ok(());
            }
            HashComparison::NoMajority => vec![MemberId(WHOLE_CLUSTER)],
        };
        for suspect in suspects {
            if suspect.0 == WHOLE_CLUSTER {
                tracing::error!(
                    keyspace = ?self.keyspace,
                    revision,
                    "data inconsistency: the members' hashes differ and no majority agrees, so the cluster \
                     rejects requests; compare the members and restore a backup"
                );
            } else {
                tracing::error!(
                    member = %suspect,
                    keyspace = ?self.keyspace,
                    revision,
                    "data inconsistency: this member's data differs from the majority's, so it rejects \
                     client requests; replace this member"
                );
            }
            raise(member, suspect).await?;
        }
        Ok(())
    }
}

async fn raise(member: &Member, suspect: MemberId) -> Result<(), Error> {
    let alarm = AlarmMember { member_id: suspect.0, alarm: AlarmType::Corrupt.into() };
    if member.store.read(|store| store.alarms().contains(&alarm)) {
        return Ok(());
    }
    let request = AlarmRequest {
        action: AlarmAction::Activate.into(),
        member_id: alarm.member_id,
        alarm: alarm.alarm,
    };
    member.node.propose_op(Op::Alarm(request)).await.map(drop)
}
