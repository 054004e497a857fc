//! Asking the leader for a place.

use std::time::Duration;

use storage::{DataDir, Incarnation};
use store::MemberId;

use super::probe::{Answer, claim_at};
use super::{JoinProgress, Joiner, Round};
use crate::controller::{Claim, ClaimAnswer, ClaimKind};
use crate::fail_point::fail_point;
use crate::machine::blocking;
use crate::refusal::StartFault;
use crate::start::StartError;

/// Election timeouts after which `boot` takes a refusal as final: a member that has just died counts as
/// alive for two.
const REFUSED_FOR: u32 = 5;

impl Joiner<'_> {
    /// Asks those that answered, one after the other, until the leader has been heard.
    pub(super) async fn claim(
        &mut self,
        directory: DataDir,
        cluster: u64,
        answers: &[Answer],
    ) -> Result<Round, StartError> {
        // Whoever claims founds nothing any more.
        self.reception.present(None);
        let claim = Claim {
            name: self.settings.name.clone(),
            peer_urls: self.config.advertise_peer_urls.clone(),
            client_urls: self.settings.client_urls.clone(),
            incarnation: self.incarnation(&directory)?,
            kind: self.kind(answers),
        };
        let mut last = "nobody answers the claim".to_owned();
        let mut members: Vec<_> = answers.iter().filter(|it| it.found.cluster == cluster).collect();
        members.sort_by_key(|member| !member.has_quorum());
        for answer in members {
            let reason = format!("claims membership of cluster {cluster:x} at {}", answer.address);
            self.tell(JoinProgress::Claiming { reason });
            match claim_at(&self.dialer, &answer.address, &claim).await {
                Ok(ClaimAnswer::Granted { cluster: granted, member, members }) => {
                    if granted == cluster {
                        tracing::info!(members = members.len(), "the claim is granted");
                        return self.granted(directory, &claim, cluster, MemberId(member)).await;
                    }
                    last = format!("the claim was granted by another cluster, {granted:x}");
                }
                Ok(ClaimAnswer::Wait { reason, after_ms }) => {
                    let hint = Some(Duration::from_millis(after_ms));
                    return Ok(Round::After { reason, hint });
                }
                Ok(ClaimAnswer::Refuse { reason }) => return self.refused(&reason),
                Err(error) => {
                    last = format!("{} does not answer the claim: {error}", answer.address)
                }
            }
        }
        Ok(Round::after(last))
    }

    /// What it is to the members that answered.
    fn kind(&self, answers: &[Answer]) -> ClaimKind {
        let is_known = answers
            .iter()
            .flat_map(|answer| &answer.found.members)
            .flat_map(|member| &member.peer_urls)
            .any(|url| self.config.advertise_peer_urls.contains(url));
        if is_known { ClaimKind::ReplaceSelf } else { ClaimKind::Join }
    }

    /// Damaged data stay where they are until the claim is granted, so that claim's incarnation is not on
    /// disk: after a crash it is a newcomer that never started.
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
    ) -> Result<Round, StartError> {
        if directory.identity().is_some() {
            self.archive(directory)?;
            directory = self.open().await?;
            blocking(|| directory.adopt_claim(claim.incarnation))?;
        }
        fail_point("claimant:granted");
        self.identify(&directory, cluster, member)?;
        fail_point("claimant:identified");
        Ok(Round::Done)
    }

    /// It may change: the namesake stops, or a place becomes free.
    fn refused(&mut self, reason: &str) -> Result<Round, StartError> {
        let reason = format!("the claim is refused: {reason}");
        let limit = REFUSED_FOR * self.config.election_timeout;
        let since = self.refused_since.get_or_insert_with(tokio::time::Instant::now);
        match self.settings.boot.is_some() && since.elapsed() >= limit {
            true => Err(StartError::Refused { fault: StartFault::Settings, reason }),
            false => Ok(Round::after(reason)),
        }
    }
}
