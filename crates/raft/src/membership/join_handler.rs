//! Handles join requests: gathers the inputs for [`super::admission`] and carries out its decision.

use std::collections::BTreeMap;

use api::Error;
use host::task::blocking;
use openraft::ChangeMembers;

use super::Controller;
use super::admission::{
    AdmissionDecision, ClusterView, Liveness, MemberView, ProbeNeeded, decide, is_expected,
};
use super::drive::{new_operation, transfer_time};
use super::step::Step;
use crate::model::join_guard::JoinGuard;
use crate::model::join_request::{
    ForwardedJoinRequest, JoinRequest, JoinRequestKind, JoinResponse, known_members,
};
use crate::model::member_info::{MemberInfo, listed};
use crate::model::operation::{OpenOperation, OperationKind};
use crate::model::types::{Peer, StoredMembership};

/// The retry delay sent to a requester that has to wait.
const JOIN_RETRY_MS: u64 = 500;

impl Controller {
    /// The guard, if this member demands a proof from callers that are not members.
    pub(crate) fn demanding_guard(&self) -> Option<&dyn JoinGuard> {
        let store = &self.shared.local.machine.store;
        self.config.join_guard.as_deref().filter(|guard| guard.demands_proof(store))
    }

    /// Whether this member's settings and state reject the request. The leader checks again, because the forwarding
    /// member may lag or have no data yet.
    pub(crate) fn lacks_proof(&self, forwarded: &ForwardedJoinRequest) -> bool {
        !forwarded.is_proven
            && self.demanding_guard().is_some()
            && !is_expected(&forwarded.request, &self.cluster_view())
    }

    /// As [`Self::handle_join_request`], for a request that may lack a proof.
    pub(crate) async fn handle_forwarded_join(
        &self,
        forwarded: &ForwardedJoinRequest,
    ) -> JoinResponse {
        if self.lacks_proof(forwarded) {
            return JoinResponse::Unproven;
        }
        self.handle_join_request(&forwarded.request).await
    }

    /// Handles a join request. The caller holds the lock `changing`.
    pub(crate) async fn handle_join_request(&self, join_request: &JoinRequest) -> JoinResponse {
        if let Some(removed_names) = &self.config.removed_names
            && blocking(|| removed_names.contains(&join_request.name))
        {
            return JoinResponse::NameRemoved;
        }
        let decision = self.decide_join_request(join_request).await;
        let granted = match decision {
            AdmissionDecision::Granted(member) => self.admitted(member),
            AdmissionDecision::Resume => self.resume_join(join_request).await,
            AdmissionDecision::Adopt(member) => self.adopt(member, join_request).await,
            AdmissionDecision::Join => self.admit(None, join_request).await,
            AdmissionDecision::Replace(old) => self.admit(Some(old), join_request).await,
            AdmissionDecision::JoinAsReplica { replaces } => {
                self.admit_replica(replaces, join_request).await
            }
            AdmissionDecision::Evict(joining_member) => return self.evict(joining_member).await,
            AdmissionDecision::Standby(reason) => {
                let after_ms = self.config.timers.standby_pause().as_millis() as u64;
                return JoinResponse::Standby { reason, after_ms };
            }
            AdmissionDecision::Wait(reason) => return wait(reason),
            AdmissionDecision::Refuse(reason) => return JoinResponse::Refuse { reason },
            AdmissionDecision::IncarnationTaken => return JoinResponse::IncarnationTaken,
        };
        match granted {
            Ok(member) => JoinResponse::Granted {
                cluster: self.shared.local.cluster,
                member,
                members: known_members(&self.shared.membership()),
            },
            // After any error, a repeated request resumes the operation.
            Err(error) => wait(format!("the join has not completed yet: {error}")),
        }
    }

    /// Runs the decision, probing each member that it asks for. It never asks for the same member twice.
    async fn decide_join_request(&self, join_request: &JoinRequest) -> AdmissionDecision {
        let mut probed = BTreeMap::new();
        loop {
            match decide(join_request, &self.cluster_view(), &probed) {
                Ok(decision) => return decision,
                Err(ProbeNeeded(member)) => probed.insert(member, self.probe(member).await),
            };
        }
    }

    pub(super) fn cluster_view(&self) -> ClusterView {
        let membership = self.shared.membership();
        let platform = self.config.platform.borrow().clone();
        ClusterView {
            members: self.candidates(&membership),
            leader: self.shared.local.member,
            operation: self.shared.open_operation(),
            leads_for_certain: self.shared.leads_for_certain(),
            is_changing: membership.get_joint_config().len() > 1,
            platform,
            voters_max: self.shared.placements.own.voters_max.map(usize::from),
            vacated_zones: self.shared.placements.vacated_zones(),
            timers: self.config.timers,
            is_paused: self.config.is_paused,
        }
    }

    /// Like [`Self::liveness_of`], but a member that was only just added is `Unknown` rather than `Silent`.
    fn liveness_since_added(&self, member: u64) -> Liveness {
        let liveness = self.liveness_of(member);
        if liveness == Liveness::Silent
            && self.silence_of(member) < 2 * self.shared.election_timeout
        {
            return Liveness::Unknown;
        }
        liveness
    }

    /// Rolls back the open operation, so that a repeated join request finds a vacancy.
    async fn evict(&self, joining_member: u64) -> JoinResponse {
        let evicting = async {
            let open = self.shared.open_operation().ok_or(Error::MemberNotFound)?;
            self.take(&open, Step::RollBack(joining_member)).await?;
            self.drive().await
        };
        wait(match evicting.await {
            Ok(_) => format!("member {joining_member:x} failed while joining and has been removed"),
            Err(error) => {
                format!("cannot remove the failed joining member {joining_member:x} yet: {error}")
            }
        })
    }

    fn candidates(&self, membership: &StoredMembership) -> Vec<MemberView> {
        let fenced = self.shared.fenced();
        let attributes = self.shared.local.machine.store.read(|store| store.members());
        let view = |(mut member, (_, peer)): (MemberInfo, (&u64, &Peer))| {
            self.shared.placements.describe(&mut member);
            let id = member.id.0;
            MemberView {
                id,
                name: member.name,
                peer_urls: member.peer_urls,
                incarnation: self.shared.local.incarnation_of(id, peer).map(|known| known.0),
                liveness: self.liveness_since_added(id),
                silence: self.silence_of(id),
                is_corrupt: fenced.contains(&member.id),
                votes: member.votes,
                is_to_vote: member.is_to_vote,
                is_replica: member.is_replica,
                is_fit_to_vote: self.has_caught_up(id) && !self.shared.is_peer_impaired(id),
                placement: member.placement.unwrap_or_default(),
            }
        };
        listed(membership, &attributes).into_iter().zip(membership.nodes()).map(view).collect()
    }

    /// Assigns the requester to a member that was added manually and never started.
    async fn adopt(&self, member: u64, join_request: &JoinRequest) -> Result<u64, Error> {
        let membership = self.shared.membership();
        let known = membership.get_node(&member).ok_or(Error::MemberNotFound)?;
        let peer = Peer {
            peer_urls: join_request.peer_urls.clone(),
            becomes_voter: known.becomes_voter && join_request.kind != JoinRequestKind::Replica,
            incarnation: Some(join_request.incarnation.0),
        };
        self.change_membership(ChangeMembers::SetNodes(BTreeMap::from([(member, peer)]))).await?;
        tracing::info!(
            member = format!("{member:x}"),
            name = join_request.name,
            "join request matches a member that was added but never started"
        );
        Ok(member)
    }

    /// Starts a join or replace operation and drives it until the new member has been added.
    async fn admit(&self, replaces: Option<u64>, join_request: &JoinRequest) -> Result<u64, Error> {
        let kind = if replaces.is_some() { OperationKind::Replace } else { OperationKind::Join };
        let mut operation = OpenOperation {
            replaces,
            incarnation: Some(join_request.incarnation.0),
            peer_urls: join_request.peer_urls.clone(),
            ..new_operation(kind, self.unused_id(&join_request.peer_urls), &join_request.name)
        };
        operation.deadline_s += transfer_time(self.shared.pool.database_bytes()).as_secs();
        let member = operation.member;
        self.begin(operation).await?;
        self.drive().await?;
        self.admitted(member)
    }

    async fn resume_join(&self, join_request: &JoinRequest) -> Result<u64, Error> {
        let open = self.shared.open_operation();
        let member = open.map(|open| open.member).ok_or(Error::MemberNotFound)?;
        tracing::info!(
            member = format!("{member:x}"),
            name = join_request.name,
            "resuming an interrupted join"
        );
        self.drive().await?;
        self.admitted(member)
    }

    /// Checks the applied membership. A newer one in the log may be rolled back, and a requester that was told it
    /// is a member would then wait forever for the leader.
    pub(super) fn admitted(&self, member: u64) -> Result<u64, Error> {
        let membership = self.shared.local.machine.membership.read();
        membership.stored.get_node(&member).map(|_| member).ok_or(Error::MemberNotFound)
    }
}

fn wait(reason: String) -> JoinResponse {
    JoinResponse::Wait { reason, after_ms: JOIN_RETRY_MS }
}
