//! A member that has writes which the cluster that replaced its own lacks.

use host::task::blocking;
use lineage::{HexId, History, Meeting, Outcome};
use storage::{DataDir, KnownCluster, UnsharedWrites};

use super::facts::JoinFacts;
use super::probe::{SeedFailure, SeedResponse};
use super::superseded::note_recovered_cluster;
use super::{JoinProcedure, RoundOutcome};
use crate::bootstrap::error::StartError;
use crate::bootstrap::recovery::{Survivor, stored_history};
use crate::model::conflict::{Conflict, ConflictSide};
use crate::model::marker::ProcessIdentity;
use crate::peer::{Rival, is_refusal, other_cluster_at};

impl JoinProcedure<'_> {
    /// Keeps the data in place, and reports the writes to the members of cluster `successor`.
    pub(super) async fn hold(
        &self,
        directory: &DataDir,
        facts: &JoinFacts,
        successor: u64,
        meeting: Meeting,
    ) -> Result<RoundOutcome, StartError> {
        let both = facts.identity.zip(facts.history.clone());
        let (identity, history) = both.expect("only a member with data has writes");
        let stopped_s = note_unshared(directory, &meeting)?;
        let peer_urls = self.config.advertise_peer_urls.clone();
        let agent = ProcessIdentity { name: self.settings.name.clone(), peer_urls };
        let member = HexId(identity.member_id.0);
        let rival = Rival { member, agent, history, leads: false, stopped_s };
        let is_member = |peer: &&SeedResponse| {
            peer.found.cluster == successor && !peer.found.members.is_empty()
        };
        let members = Vec::from_iter(facts.answers.iter().filter(is_member));
        let reports = members.iter().map(|peer| rival.report_to(&self.dialer, &peer.address));
        // The next round reports again.
        let outcomes = futures::future::join_all(reports).await;
        let newer = ConflictSide {
            cluster: successor,
            members: members.iter().filter_map(|peer| Some(peer.agent()?.name.clone())).collect(),
            time_s: members.iter().find_map(|peer| peer.found.history().began_s),
        };
        let conflict = Conflict { older: self.own_side(&rival.history, stopped_s), newer, meeting };
        let is_heard = outcomes.iter().any(Result::is_ok);
        let refusal = outcomes.into_iter().filter_map(Result::err).find(is_refusal);
        if let Some(refusal) = refusal
            && !is_heard
        {
            let facts = conflict.facts();
            return Ok(RoundOutcome::Diverged(format!(
                "{facts}. This member cannot report its writes: {refusal}"
            )));
        }
        Ok(RoundOutcome::Diverged(conflict.describe()))
    }

    /// Compares the histories with a successor that rejects this member's certificate. `None` if the member has no writes
    /// that the successor lacks, or that is unknown.
    pub(super) async fn hold_rejected(
        &self,
        directory: &DataDir,
        rejection: &SeedFailure,
    ) -> Result<Option<RoundOutcome>, StartError> {
        let Some(cluster) = directory.identity().map(|identity| identity.cluster_id) else {
            return Ok(None);
        };
        let Some(other) = other_cluster_at(&self.dialer, &rejection.address, cluster).await else {
            return Ok(None);
        };
        let Some(history) = blocking(|| stored_history(directory, cluster))? else {
            return Ok(None);
        };
        let Some(meeting) = history.meet(&other.history) else { return Ok(None) };
        if meeting.outcome == Outcome::Join {
            return Ok(None);
        }
        let older = self.own_side(&history, note_unshared(directory, &meeting)?);
        let members = [rejection.address.to_string()].into();
        let newer = ConflictSide { cluster: other.cluster, members, time_s: other.history.began_s };
        Ok(Some(RoundOutcome::Diverged(format!(
            "{}. List the keys with quorate admin lost-keys on this member. The new cluster rejects its peer certificate, \
             so quorate admin choose needs a new certificate here",
            Conflict { older, newer, meeting }.facts()
        ))))
    }

    fn own_side(&self, history: &History, stopped_s: Option<u64>) -> ConflictSide {
        let members = [self.settings.name.clone()].into();
        ConflictSide { cluster: history.ancestry.cluster_id.0, members, time_s: stopped_s }
    }

    /// Carries out an operator's choice of this member's cluster over its successor, which has reached `revision`.
    pub(super) async fn recover_chosen(
        &mut self,
        directory: DataDir,
        successor: &KnownCluster,
        revision: i64,
    ) -> Result<RoundOutcome, StartError> {
        // The recovery supersedes the recorded successor, which may itself have been recovered since.
        blocking(|| directory.record_successor(successor))?;
        note_recovered_cluster(&directory, true)?;
        drop(directory);
        match blocking(|| Survivor::open(self.config)) {
            Ok(survivor) => self.recover_from(survivor, revision, 1).await,
            Err(error) => Ok(RoundOutcome::after(format!(
                "an operator has chosen this member's data, which cannot be recovered: {error}"
            ))),
        }
    }
}

/// Records the member's unshared writes, for `quorate admin lost-keys`. The record moves into the archive. Returns when
/// they were first found, if there are any.
pub(super) fn note_unshared(
    directory: &DataDir,
    meeting: &Meeting,
) -> Result<Option<u64>, StartError> {
    if meeting.own.writes == 0 {
        return Ok(None);
    }
    let known = blocking(|| directory.unshared_writes())?;
    let found_s = known.and_then(|known| known.found_s).or(Some(host::unix_time_s()));
    let unshared = UnsharedWrites {
        after_revision: meeting.own.after_revision,
        count: meeting.own.writes,
        found_s,
    };
    if known != Some(unshared) {
        blocking(|| directory.record_unshared_writes(unshared))?;
    }
    Ok(found_s)
}
