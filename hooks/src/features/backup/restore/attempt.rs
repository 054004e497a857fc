//! The restoring unit's part: builds the new data directory while the member runs, swaps the directories, and announces
//! the new cluster once it serves.

use std::path::{Path, PathBuf};

use super::{READY_MAX, RestoreError, log_archived, stop_member, unused_archive};
use crate::features::backup::BackupError;
use crate::features::backup::quoratectl::{Backup, Quoratectl, RestorePoint};
use crate::machine::unit::Unit;
use crate::machine::{files, restart};
use crate::model::agent::{AgentStatus, is_ready};
use crate::model::data::{DataDir, beside};
use crate::model::error::Error;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::plan::MemberPlan;
use crate::model::restore::{Restore, RestoreAttempt};
use crate::model::stored_state::StoredState;

/// How far the revision jumps past the highest known one. Lost members may have had higher revisions.
/// Must equal `raft::REVISIONS_SKIPPED`, whose module explains why the charm has a copy.
const REVISION_BUMP: u64 = 1_000_000_000;

/// The unit whose data a restore replaces.
pub struct Target<'a> {
    /// The unit's state after it was reconciled.
    pub facts: &'a Facts,
    /// The plan for those facts.
    pub plan: &'a MemberPlan,
    /// The member's revision before the unit was reconciled. Revisions continue above it.
    pub revision_seen: u64,
}

/// Where and as which member the new data directory is built.
pub(super) struct Staging<'a> {
    /// Does not exist yet.
    pub(super) data_dir: &'a Path,
    pub(super) peer_url: &'a str,
    pub(super) token: &'a str,
    /// The highest revision that this unit knows the application to have reached.
    revision_seen: u64,
}

impl Staging<'_> {
    /// The amount by which to raise restored data that has at least `revision`.
    pub(super) fn bump_from(&self, revision: u64) -> u64 {
        REVISION_BUMP + self.revision_seen.saturating_sub(revision)
    }
}

/// Restores `point` on this unit and announces it. The caller must reconcile
/// the unit before and after, even after an error, to undo a partial restore.
///
/// # Errors
///
/// When the unit has no member to replace, the backup cannot be read, or the restored member does not become ready.
pub fn restore(
    unit: &Unit,
    target: &Target<'_>,
    quoratectl: &Quoratectl<'_>,
    point: &RestorePoint,
) -> Result<(Backup, RestoreAttempt), BackupError> {
    replace_data(unit, target, |staging| {
        let highest = staging.revision_seen.max(quoratectl.reserve(0)?);
        let backups = quoratectl.list()?;
        let bump = bump(point, highest, &backups);
        unit.show_progress("fetching and verifying the backup");
        // No --wal-dir: the member creates its log there at its first start, under its own account.
        let backup =
            quoratectl.restore(point, staging.data_dir, staging.peer_url, staging.token, bump)?;
        if matches!(point, RestorePoint::Time(..))
            && let Some(revision) = target
                .facts
                .agent
                .as_ref()
                .and_then(|agent| missing_backup(agent, &backup, &backups))
        {
            return Err(BackupError::LacksLastBackup { store: quoratectl.store.clone(), revision });
        }
        // Another application may restore the same backup after this one is lost.
        if let Err(error) = quoratectl.reserve(backup.revision + bump) {
            let warning =
                format!("a later restore into a new application may repeat revisions: {error}");
            unit.show_progress(&warning);
        }
        Ok(backup)
    })
}

/// The revision of the cluster's last backup, if `chosen` is the newest of this unit's `backups` and is older than that.
/// The store then cannot show that `chosen` is the last backup before the requested time.
fn missing_backup(agent: &AgentStatus, chosen: &Backup, backups: &[Backup]) -> Option<u64> {
    let is_own = agent.cluster_id.as_ref()?.trim_start_matches('0') == chosen.cluster_id;
    let is_newest =
        backups.iter().rfind(|backup| backup.cluster_id == chosen.cluster_id)?.id == chosen.id;
    let last = agent.last_backup.as_ref()?.revision.unsigned_abs();
    (is_own && is_newest && last > chosen.revision).then_some(last)
}

/// Lets `stage` build a data directory, starts the member with it, and announces the new cluster.
pub(super) fn replace_data<T>(
    unit: &Unit,
    target: &Target<'_>,
    stage: impl FnOnce(&Staging<'_>) -> Result<T, BackupError>,
) -> Result<(T, RestoreAttempt), BackupError> {
    let Target { facts, plan, revision_seen } = *target;
    let mut stored = facts.stored.clone();
    let (peer, peer_url, data) = member_to_replace(facts, plan)?;
    let revision_seen = revision_seen
        .max(facts.agent.as_ref().map_or(0, |agent| agent.revision))
        .max(Restore::newest(peer).map_or(0, |last| last.revision));

    let staged = staging(&data.path).join("data");
    files::make_private_folder(&staging(&data.path))?;
    let token = &facts.fresh_token;
    let source = stage(&Staging { data_dir: &staged, peer_url, token, revision_seen })?;
    let cluster_id = DataDir::read(staged.clone())?.cluster_id;
    let cluster_id =
        cluster_id.ok_or_else(|| RestoreError::NoStagedMember { path: staged.clone() })?;
    let mut attempt = RestoreAttempt {
        restore: Restore::next(peer, facts.now_s, cluster_id),
        archive: unused_archive(&data, facts.now_s),
    };
    stored.restore_attempt = Some(attempt.clone());
    unit.save(&stored)?;

    unit.show_progress("starting the member with the restored data");
    let revision = exchange(unit, &data, &staged, &attempt.archive)?;
    attempt.restore.revision =
        revision.ok_or_else(|| RestoreError::NotReady { service: unit.paths.service() })?;
    attempt.restore.announce(unit, peer)?;
    Ok((source, attempt))
}

/// Undoes an attempt that was not announced, or clears the record of one that was. Returns true if it was undone.
pub(super) fn conclude(
    unit: &Unit,
    peer: &PeerRelation,
    data_dir: &Path,
    stored: &mut StoredState,
) -> Result<bool, Error> {
    files::remove(&staging(data_dir))?;
    let Some(attempt) = &stored.restore_attempt else { return Ok(false) };
    if is_announced(attempt, peer) {
        // An action reads its own writes before Juju has committed them.
        if unit.environment.action.is_none() {
            stored.restore_attempt = None;
        }
        return Ok(false);
    }
    stop_member(unit)?;
    let data = DataDir::read(data_dir.to_owned())?;
    if data.cluster_id.as_ref() == Some(&attempt.restore.cluster_id) {
        // Archive the restored data instead of deleting it: clients may have written to it.
        let archive = unused_archive(&data, attempt.restore.at_s + 1);
        log_archived(unit, "undoing a restore that did not finish", &data, &archive);
        files::rename(data_dir, &archive)?;
    }
    if attempt.archive.exists() && !data_dir.exists() {
        files::rename(&attempt.archive, data_dir)?;
    }
    stored.restore_attempt = None;
    unit.save(stored)?;
    Ok(true)
}

/// Backups of every timeline count, because a new application knows its predecessors' revisions only from them.
fn bump(point: &RestorePoint, revision_seen: u64, backups: &[Backup]) -> u64 {
    let highest = backups.iter().map(|backup| backup.revision).fold(revision_seen, u64::max);
    REVISION_BUMP + highest.saturating_sub(point.revision_min(backups))
}

/// Also true if a later restore has superseded this attempt.
fn is_announced(attempt: &RestoreAttempt, peer: &PeerRelation) -> bool {
    Restore::newest(peer).is_some_and(|newest| newest >= attempt.restore)
}

/// Returns the peer relation and the member's peer URL and data directory. The member need not be running.
fn member_to_replace<'a>(
    facts: &'a Facts,
    plan: &MemberPlan,
) -> Result<(&'a PeerRelation, &'a str, DataDir), RestoreError> {
    let data = match plan.clone() {
        MemberPlan::Run(run) => run.claim.data,
        MemberPlan::Wait(status) | MemberPlan::Blocked(status) => {
            return Err(RestoreError::MemberCannotRun { status });
        }
        MemberPlan::Leave(_) | MemberPlan::StayStopped(_) => {
            return Err(RestoreError::UnitLeft);
        }
    };
    let Some(peer) = &facts.peer else { return Err(RestoreError::NotSetUp) };
    if peer.cluster_id().is_none() {
        return Err(RestoreError::NotSetUp);
    }
    let has_ever_started = facts.stored.running.is_some();
    if !has_ever_started {
        return Err(RestoreError::NotSetUp);
    }
    if let Some(earlier_attempt) = &facts.stored.restore_attempt
        && !is_announced(earlier_attempt, peer)
    {
        return Err(RestoreError::NotSetUp);
    }
    let Some(peer_url) = peer.own.get("peer-url") else { return Err(RestoreError::NotSetUp) };
    Ok((peer, peer_url.as_str(), data))
}

/// Swaps in `staged` and starts the member. Returns its revision once it is ready.
fn exchange(
    unit: &Unit,
    data: &DataDir,
    staged: &Path,
    archive: &Path,
) -> Result<Option<u64>, Error> {
    stop_member(unit)?;
    // Create the directory if it was lost, so that an undo has something to restore.
    files::make_private_folder(&data.path)?;
    log_archived(unit, "restoring a backup", data, archive);
    files::rename(&data.path, archive)?;
    files::rename(staged, &data.path)?;
    unit.service().make_folders(&unit.paths.data_folders())?;
    unit.service().start()?;
    let status = restart::wait_ready(unit, READY_MAX)?;
    Ok(status.filter(|status| is_ready(Some(status))).map(|status| status.revision))
}

/// The staging directory is on the data directory's disk, so that a rename can swap it in.
fn staging(data_dir: &Path) -> PathBuf {
    beside(data_dir, ".restoring")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restore_from_an_old_timeline_continues_above_every_backup_revision() {
        let later = REVISION_BUMP + 500;
        let backups = [7, later, 1].map(|revision| Backup { revision, ..Backup::default() });
        let point = RestorePoint::Revision(7, Some(1));
        assert_eq!(7 + bump(&point, 1, &backups), later + REVISION_BUMP);
        assert_eq!(7 + bump(&point, later + 9, &backups), later + 9 + REVISION_BUMP);
    }
}
