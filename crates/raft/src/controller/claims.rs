//! Handles join requests: gathers the inputs for [`super::admission`] and carries out its decision.

use std::collections::{BTreeMap, BTreeSet};

use api::Error;
use openraft::ChangeMembers;
use store::MemberId;

use super::admission::{Candidate, Circumstances, Decision, Life, Unprobed, decide};
use super::claim::{Claim, ClaimAnswer, STANDBY, known_members};
use super::drive::new_operation;
use super::operation::{OpenOperation, OperationKind};
use super::step::Step;
use crate::node::Shared;
use crate::types::{Peer, StoredMembership};

/// The retry delay sent to a requester that has to wait.
const CLAIM_AGAIN_MS: u64 = 500;

impl Shared {
    /// Handles a join request. The caller holds `changing`.
    pub(crate) async fn answer_claim(&self, claim: &Claim) -> ClaimAnswer {
        let decision = self.decide_claim(claim).await;
        let granted = match decision {
            Decision::Granted(member) => self.admitted(member),
            Decision::GoOn => self.go_on_with(claim).await,
            Decision::Adopt(member) => self.adopt(member, claim).await,
            Decision::Join => self.admit(None, claim).await,
            Decision::Replace(old) => self.admit(Some(old), claim).await,
            Decision::Evict(newcomer) => return self.evict(newcomer).await,
            Decision::Standby(why) => {
                let after_ms = self.upkeep.timers.standby_pause().as_millis() as u64;
                return ClaimAnswer::Wait { reason: format!("{STANDBY}{why}"), after_ms };
            }
            Decision::Wait(reason) => return wait(reason),
            Decision::Refuse(reason) => return ClaimAnswer::Refuse { reason },
        };
        match granted {
            Ok(member) => ClaimAnswer::Granted {
                cluster: self.local.cluster,
                member,
                members: known_members(&self.membership()),
            },
            // After any error, a repeated request resumes the operation.
            Err(error) => wait(format!("the join has not completed yet: {error}")),
        }
    }

    /// Runs the decision, probing each member that it asks for. It never asks for the same member twice.
    async fn decide_claim(&self, claim: &Claim) -> Decision {
        let mut probed = BTreeMap::new();
        loop {
            match decide(claim, &self.circumstances(), &probed) {
                Ok(decision) => return decision,
                Err(Unprobed(member)) => probed.insert(member, self.probe(member).await),
            };
        }
    }

    pub(super) fn circumstances(&self) -> Circumstances {
        let membership = self.membership();
        let platform = self.upkeep.platform.borrow().clone();
        Circumstances {
            members: self.candidates(&membership),
            leader: self.local.member,
            operation: self.open_operation(),
            leads_for_certain: self.leads_for_certain(),
            is_changing: membership.get_joint_config().len() > 1,
            platform,
            timers: self.upkeep.timers,
            is_paused: self.upkeep.is_paused,
        }
    }

    /// Like [`Self::life_of`], but a member that was only just added is `Unknown` rather than `Silent`.
    fn life_since_added(&self, member: u64) -> Life {
        match self.life_of(member) {
            Life::Silent if self.silence_of(member) < 2 * self.election_timeout => Life::Unknown,
            life => life,
        }
    }

    /// Rolls back the open operation, so that a repeated join request finds a vacancy.
    async fn evict(&self, newcomer: u64) -> ClaimAnswer {
        let evicting = async {
            let open = self.open_operation().ok_or(Error::MemberNotFound)?;
            self.take(&open, Step::RollBack(newcomer)).await?;
            self.drive().await
        };
        wait(match evicting.await {
            Ok(_) => format!("member {newcomer:x} failed while joining and has been removed"),
            Err(error) => format!("cannot remove the failed joining member {newcomer:x} yet: {error}"),
        })
    }

    fn candidates(&self, membership: &StoredMembership) -> Vec<Candidate> {
        let voters: BTreeSet<u64> = membership.voter_ids().collect();
        let fenced = self.fenced();
        let attributes = self.local.machine.store.read(|store| store.members());
        membership
            .nodes()
            .map(|(id, peer)| {
                let known = attributes.iter().find(|known| known.member.0 == *id);
                Candidate {
                    id: *id,
                    name: known.map(|known| known.name.clone()).unwrap_or_default(),
                    peer_urls: peer.peer_urls.clone(),
                    incarnation: self.local.incarnation_of(*id, peer).map(|known| known.0),
                    life: self.life_since_added(*id),
                    silence: self.silence_of(*id),
                    is_corrupt: fenced.contains(&MemberId(*id)),
                    votes: voters.contains(id),
                    is_to_vote: voters.contains(id) || peer.becomes_voter,
                }
            })
            .collect()
    }

    /// Assigns the requester to a member that was added manually and never started.
    async fn adopt(&self, member: u64, claim: &Claim) -> Result<u64, Error> {
        let membership = self.membership();
        let known = membership.get_node(&member).ok_or(Error::MemberNotFound)?;
        let peer = Peer {
            peer_urls: claim.peer_urls.clone(),
            incarnation: Some(claim.incarnation.0),
            ..known.clone()
        };
        self.change_membership(ChangeMembers::SetNodes(BTreeMap::from([(member, peer)]))).await?;
        tracing::info!(member = format!("{member:x}"), name = claim.name, "join request matches a member that was added but never started");
        Ok(member)
    }

    /// Starts a join or replace operation and drives it until the new member has been added.
    async fn admit(&self, replaces: Option<u64>, claim: &Claim) -> Result<u64, Error> {
        let kind = if replaces.is_some() { OperationKind::Replace } else { OperationKind::Join };
        let operation = OpenOperation {
            replaces,
            incarnation: Some(claim.incarnation.0),
            peer_urls: claim.peer_urls.clone(),
            ..new_operation(kind, self.unused_id(&claim.peer_urls), &claim.name)
        };
        let member = operation.member;
        self.begin(operation).await?;
        self.drive().await?;
        self.admitted(member)
    }

    async fn go_on_with(&self, claim: &Claim) -> Result<u64, Error> {
        let open = self.open_operation();
        let member = open.map(|open| open.member).ok_or(Error::MemberNotFound)?;
        tracing::info!(
            member = format!("{member:x}"),
            name = claim.name,
            "resuming an interrupted join"
        );
        self.drive().await?;
        self.admitted(member)
    }

    /// Checks the applied membership. A newer one in the log may be rolled back, and a requester that was told it
    /// is a member would then wait forever for the leader.
    fn admitted(&self, member: u64) -> Result<u64, Error> {
        let membership = self.local.machine.membership.read();
        membership.stored.get_node(&member).map(|_| member).ok_or(Error::MemberNotFound)
    }
}

fn wait(reason: String) -> ClaimAnswer {
    ClaimAnswer::Wait { reason, after_ms: CLAIM_AGAIN_MS }
}
