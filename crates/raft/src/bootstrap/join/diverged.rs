//! A member that has writes which the cluster that replaced its own lacks.

use host::task::blocking;
use lineage::{HexId, Meeting};
use storage::{BootRecord, DataDir, KnownCluster};

use super::facts::JoinFacts;
use super::superseded::note_recovered_cluster;
use super::{JoinProcedure, RoundOutcome};
use crate::bootstrap::recovery::Survivor;
use crate::bootstrap::start::StartError;
use crate::model::conflict::describe_conflict;
use crate::model::marker::ProcessIdentity;
use crate::peer::{Rival, is_refusal};

impl JoinProcedure<'_> {
    /// Keeps the data in place, and reports the writes to the members of cluster `successor`.
    pub(super) async fn hold(
        &self,
        facts: &JoinFacts,
        successor: u64,
        meeting: &Meeting,
    ) -> RoundOutcome {
        let both = facts.identity.zip(facts.history.clone());
        let (identity, history) = both.expect("only a member with data has writes");
        let peer_urls = self.config.advertise_peer_urls.clone();
        let agent = ProcessIdentity { name: self.settings.name.clone(), peer_urls };
        let rival = Rival { member: HexId(identity.member_id.0), agent, history, leads: false };
        let members = facts.answers.iter().filter(|peer| peer.found.cluster == successor);
        let reports = members.map(|peer| rival.report_to(&self.dialer, &peer.address));
        // The next round reports again.
        let outcomes = futures::future::join_all(reports).await;
        let is_heard = outcomes.iter().any(Result::is_ok);
        let refusal = outcomes.into_iter().filter_map(Result::err).find(is_refusal);
        if let Some(refusal) = refusal
            && !is_heard
        {
            return RoundOutcome::Diverged(format!(
                "this member has writes that cluster {successor:x} lacks, and cannot report them: {refusal}"
            ));
        }
        RoundOutcome::Diverged(describe_conflict(identity.cluster_id, successor, meeting))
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

/// Records where the member's unshared writes begin, for `quorate admin lost-keys`. The record moves into the archive.
pub(super) fn note_unshared(directory: &DataDir, meeting: &Meeting) -> Result<(), StartError> {
    let (record, line) = (BootRecord::Diverged, meeting.own.after_revision.to_string());
    if meeting.own.writes > 0 && blocking(|| directory.boot_record(record))?.as_ref() != Some(&line)
    {
        blocking(|| directory.set_boot_record(record, Some(&line)))?;
    }
    Ok(())
}
