//! Sends the join request and handles the leader's response.

use std::time::Duration;

use storage::{DataDir, Incarnation, KnownCluster};
use store::MemberId;

use super::probe::{Answer, claim_at};
use super::space::SpaceNeeded;
use super::{JoinProgress, Joiner, Round};
use crate::controller::{Claim, ClaimAnswer, ClaimKind, INCARNATION_TAKEN};
use crate::fail_point::fail_point;
use crate::machine::blocking;
use crate::marker::Agent;
use crate::refusal::StartFault;
use crate::start::StartError;

/// Election timeouts after which `boot` treats a rejection as final. A member that has just died counts as alive
/// for two.
const REFUSED_FOR: u32 = 5;

impl Joiner<'_> {
    /// Sends the join request to each responding member in turn, until the leader's response arrives.
    pub(super) async fn claim(
        &mut self,
        directory: DataDir,
        cluster: u64,
        answers: &[Answer],
    ) -> Result<Round, StartError> {
        // A member that sends a join request no longer offers to bootstrap.
        self.reception.present(None);
        let disk = blocking(|| directory.disk_space(cluster))?;
        let own = Agent {
            name: self.settings.name.clone(),
            peer_urls: self.config.advertise_peer_urls.clone(),
        };
        let space = SpaceNeeded::of(cluster, &own, answers, disk.former_bytes);
        if space.missing_bytes(disk.free_bytes, disk.redundant_bytes) > 0 {
            return Ok(Round::after(format!(
                "not enough disk space in {} for the data of cluster {cluster:x}; enlarge the disk, or \
                 move old data (member, member.old-*) elsewhere",
                directory.path().display()
            )));
        }
        let claim = Claim {
            name: self.settings.name.clone(),
            peer_urls: self.config.advertise_peer_urls.clone(),
            client_urls: self.settings.client_urls.clone(),
            incarnation: self.incarnation(&directory)?,
            kind: self.kind(answers),
        };
        let mut last = "no member responded to the join request".to_owned();
        let mut members: Vec<_> = answers.iter().filter(|it| it.found.cluster == cluster).collect();
        members.sort_by_key(|member| !member.has_quorum());
        for answer in members {
            let reason = format!("requesting to join cluster {cluster:x} at {}", answer.address);
            self.tell(JoinProgress::Claiming { reason });
            match claim_at(&self.dialer, &answer.address, &claim).await {
                Ok(ClaimAnswer::Granted { cluster: granted, member, members }) => {
                    // A leader of a released version grants by incarnation alone.
                    let listed = members.iter().find(|it| it.id == member);
                    if listed.is_some_and(|it| !claim.is_at(&it.peer_urls)) {
                        return self.redraw(&directory);
                    }
                    if granted == cluster {
                        tracing::info!(members = members.len(), "join request accepted");
                        return self
                            .granted(directory, &claim, cluster, MemberId(member), space)
                            .await;
                    }
                    last = format!("the join request was accepted by another cluster, {granted:x}");
                }
                Ok(ClaimAnswer::Wait { reason, after_ms }) => {
                    let pause = Duration::from_millis(after_ms);
                    return Ok(match answer.has_quorum() {
                        true => Round::Deferred { reason, pause },
                        false => {
                            let reason = format!("{reason}; start the cluster's other members");
                            Round::After { reason, hint: Some(pause) }
                        }
                    });
                }
                Ok(ClaimAnswer::Refuse { reason }) if reason == INCARNATION_TAKEN => {
                    return self.redraw(&directory);
                }
                Ok(ClaimAnswer::Refuse { reason }) => return self.refused(&reason),
                Err(error) => {
                    last = format!("{} did not respond to the join request: {error}", answer.address)
                }
            }
        }
        Ok(Round::after(last))
    }

    /// A replacement if a responding member lists one of this member's peer URLs, otherwise a plain join.
    fn kind(&self, answers: &[Answer]) -> ClaimKind {
        let is_known = answers
            .iter()
            .flat_map(|answer| &answer.found.members)
            .flat_map(|member| &member.peer_urls)
            .any(|url| self.config.advertise_peer_urls.contains(url));
        if is_known { ClaimKind::ReplaceSelf } else { ClaimKind::Join }
    }

    /// The incarnation for the join request. Damaged data stays in place until the request is granted, so in that
    /// case the incarnation is not on disk. After a crash the cluster sees a joining member that never started.
    fn incarnation(&mut self, directory: &DataDir) -> Result<Incarnation, StartError> {
        if directory.identity().is_none() {
            return Ok(blocking(|| directory.claimant())?);
        }
        Ok(*self.successor.get_or_insert(Incarnation::random()?))
    }

    async fn granted(
        &self,
        mut directory: DataDir,
        claim: &Claim,
        cluster: u64,
        member: MemberId,
        space: SpaceNeeded,
    ) -> Result<Round, StartError> {
        if let Some(former) = directory.identity() {
            // The archive has to name the cluster that replaces it, which may have been recovered once more.
            if let Some(heir) =
                blocking(|| directory.heir())?.filter(|_| former.cluster_id != cluster)
            {
                blocking(|| directory.leave_to(&KnownCluster { cluster, ..heir }))?;
            }
            self.archive(directory)?;
            self.free_space(cluster, space)?;
            directory = self.open().await?;
            blocking(|| directory.adopt_claim(claim.incarnation))?;
        } else {
            self.free_space(cluster, space)?;
        }
        fail_point("claimant:granted");
        self.identify(&directory, cluster, member)?;
        fail_point("claimant:identified");
        Ok(Round::Done)
    }

    fn free_space(&self, cluster: u64, space: SpaceNeeded) -> Result<(), StartError> {
        if space.may_empty_archives {
            let path = &self.config.data_dir;
            let bytes = blocking(|| DataDir::empty_archives(path, cluster, space.wanted_bytes))?;
            if bytes > 0 {
                tracing::warn!(
                    bytes,
                    "deleted archived data to free disk space; a quorum holds the cluster's data"
                );
            }
        }
        Ok(())
    }

    /// Generates a new incarnation, because the current one has already joined: from the directory that this one
    /// was copied from, or from this one at an earlier address. No member has run here, so it can join as a new
    /// one.
    fn redraw(&mut self, directory: &DataDir) -> Result<Round, StartError> {
        self.successor = None;
        if directory.identity().is_none() {
            let incarnation = Incarnation::random()?;
            blocking(|| directory.adopt_claim(incarnation))?;
        }
        let reason = "this data directory's incarnation has already joined from another address; retrying with a new \
         incarnation";
        Ok(Round::after(reason.to_owned()))
    }

    /// Handles a rejection. It may be temporary: the member with the same name may stop, or a member may be
    /// removed. Under `boot` a lasting rejection terminates the process, but only once, to avoid a restart loop.
    fn refused(&mut self, reason: &str) -> Result<Round, StartError> {
        let reason = format!("join request rejected: {reason}");
        let is_final =
            self.debounce.has_lasted("refused", REFUSED_FOR * self.config.election_timeout);
        if is_final
            && self.settings.boot.is_some()
            && !blocking(|| DataDir::note_refusal(&self.config.data_dir))
        {
            return Err(StartError::Refused { fault: StartFault::Settings, reason });
        }
        Ok(Round::after(reason))
    }
}
