//! Decides whether scheduled backups arrive, from the list in the backup store: a running service does not prove that.

use super::keys::RECIPIENTS_REMEDY;
use super::quoratectl::Backup;
use super::read::Schedule;
use crate::model::agent::AgentStatus;
use crate::model::facts::Facts;
use crate::model::stored_state::AwaitedRevision;

/// Seconds that a backup may be overdue. Allows for the upload of a full backup.
pub(super) const GRACE_S: u64 = 600;

/// Why scheduled backups do not arrive in a reachable backup store.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ScheduleError {
    #[error("the store is encrypted; {RECIPIENTS_REMEDY}")]
    MissingRecipients,
    #[error("revision {revision} is {waited_min} min old: see journalctl -u {}", service.trim_end_matches(".service"))]
    Overdue { revision: u64, waited_min: u64, service: String },
}

/// The problem with the backups, if any. Only the raft leader's unit reports overdue backups.
pub(super) fn decide(
    backups: &[Backup],
    has_encryption_option: bool,
    schedule: &Schedule,
    facts: &Facts,
    agent: &AgentStatus,
    awaited: &mut Option<AwaitedRevision>,
) -> Result<(), ScheduleError> {
    if !has_encryption_option && backups.last().is_some_and(|newest| newest.encrypted) {
        return Err(ScheduleError::MissingRecipients);
    } else if !agent.is_leader {
        return Ok(());
    }
    *awaited = still_awaited(*awaited, backups, agent, facts.now_s);
    let Some(AwaitedRevision { revision, since_s }) = *awaited else { return Ok(()) };
    let waited_s = facts.now_s.saturating_sub(since_s);
    if waited_s <= schedule.incremental_s.min(schedule.full_s) + GRACE_S {
        return Ok(());
    }
    Err(ScheduleError::Overdue {
        revision,
        waited_min: waited_s / 60,
        service: facts.paths.backup_service(),
    })
}

/// The oldest revision seen at a check that no backup of this cluster contains yet.
fn still_awaited(
    last: Option<AwaitedRevision>,
    backups: &[Backup],
    agent: &AgentStatus,
    now_s: u64,
) -> Option<AwaitedRevision> {
    let cluster = agent.cluster_id.as_deref().map(|id| id.trim_start_matches('0'));
    let own = backups.iter().filter(|backup| Some(backup.cluster_id.as_str()) == cluster);
    let saved = own.map(|backup| backup.revision).max();
    let now = AwaitedRevision { revision: agent.revision, since_s: now_s };
    last.into_iter().chain([now]).find(|awaited| saved < Some(awaited.revision))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_revision_is_awaited_until_a_backup_of_this_cluster_has_it() {
        let agent =
            AgentStatus { cluster_id: Some("0a".into()), revision: 9, ..Default::default() };
        let last = Some(AwaitedRevision { revision: 5, since_s: 100 });
        let after = |cluster: &str, revision| {
            let backup = Backup { cluster_id: cluster.into(), revision, ..Backup::default() };
            still_awaited(last, &[backup], &agent, 400)
        };
        assert_eq!(after("a", 4), last);
        assert_eq!(after("b", 50), last);
        assert_eq!(after("a", 5), Some(AwaitedRevision { revision: 9, since_s: 400 }));
        assert_eq!(after("a", 9), None, "an idle cluster is never late");
    }
}
