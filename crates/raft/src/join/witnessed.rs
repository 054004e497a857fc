//! Bootstrap through a witness. Any initial member may propose the initial membership, the witness stores one
//! proposal, and the members that find their incarnation in it start. After a crash at any point, a member reads
//! the same marker again.

use std::time::Duration;

use rand::RngExt;
use storage::{BootRecord, DataDir};
use store::MemberId;

use super::facts::Facts;
use super::{Joiner, PAUSE_MIN, Round};
use crate::fail_point::fail_point;
use crate::founding::BootstrapPolicy;
use crate::ids::joiner_id;
use crate::machine::blocking;
use crate::marker::{self, Agent, FirstMember, Id, Marker};
use crate::refusal::StartFault;
use crate::start::StartError;

/// How long a majority of the initial members waits for the rest.
const STRAGGLERS_FOR: Duration = Duration::from_secs(3);

/// How long, before scaling, a non-member waits for the cluster that has used its token. `USED_TOKEN_MIN` is the
/// minimum after scaling.
const USED_TOKEN_FOR: Duration = Duration::from_secs(60);
const USED_TOKEN_MIN: Duration = Duration::from_secs(3);

impl Joiner<'_> {
    pub(super) async fn propose(&mut self, facts: &Facts, ready: Vec<(Agent, [u8; 16])>) -> Round {
        let is_complete = ready.len() == self.config.initial_cluster.len();
        if !is_complete && !self.debounce.has_lasted("a majority of initial members", STRAGGLERS_FOR) {
            let reason = "waiting briefly for the remaining initial members".to_owned();
            return Round::After { reason, hint: Some(PAUSE_MIN) };
        }
        let cluster = rand::rng().random_range(1..=u64::MAX);
        let founders = ready.iter().map(|(agent, incarnation)| FirstMember {
            id: Id(joiner_id(&agent.peer_urls, cluster).0),
            peer_urls: agent.peer_urls.clone(),
            incarnation: *incarnation,
        });
        let marker = Marker {
            cluster: Id(cluster),
            founders: founders.collect(),
            members: ready.into_iter().map(|(agent, _)| agent).collect(),
            is_forced: self.config.bootstrap_policy == BootstrapPolicy::Force,
            ..Marker::default()
        };
        let swapped = self.swap(facts, &marker).await;
        fail_point("founder:proposed");
        swapped.map_or_else(Round::after, |()| Round::AtOnce)
    }

    /// Swaps in `marker` for the value read in this round, if there is a witness. Returns the reason on failure.
    pub(super) async fn swap(&self, facts: &Facts, marker: &Marker) -> Result<(), String> {
        let witness = self.settings.boot.as_ref().and_then(|boot| boot.witness.as_deref());
        let Some(witness) = witness else { return Ok(()) };
        let is_stored = marker::swap(witness, &facts.reading, marker).await?;
        is_stored.then_some(()).ok_or_else(|| "another member updated the witness first".to_owned())
    }

    pub(super) fn begin_as(
        &self,
        directory: &DataDir,
        facts: &Facts,
        member: MemberId,
    ) -> Result<Round, StartError> {
        let marker = facts.marker().expect("the member ID came from the marker");
        blocking(|| directory.set_boot_record(BootRecord::Genesis, Some(&marker.to_text())))?;
        self.identify(directory, marker.cluster.0, member)?;
        fail_point("founder:identified");
        Ok(Round::Done)
    }

    /// The cluster may only be restarting.
    pub(super) fn refuse_token(&mut self, reason: String) -> Result<Round, StartError> {
        let limit = self.config.upkeep.timers.scaled(USED_TOKEN_FOR).max(USED_TOKEN_MIN);
        match self.debounce.has_lasted(&reason, limit) {
            true => Err(StartError::Refused { fault: StartFault::Foreign, reason }),
            false => Ok(Round::after(reason)),
        }
    }
}
