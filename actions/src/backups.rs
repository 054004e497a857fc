//! `create-backup`, `list-backups` and `restore`.

use hooks::Unit;
use hooks::backup::{Backup, BackupError, Quoratectl, RestorePoint};
use juju::Parameters;
use serde_json::json;

use crate::outcome::{Failure, Outcome, results, status};
use crate::refresh::refresh;

/// Maximum number of backups listed, because Juju limits the size of action results.
const LISTED_MAX: usize = 200;

/// Creates a backup from this unit's member. With `incremental`, saves only the changes since the last backup.
///
/// # Errors
///
/// When no backup location is configured, or the member or the backup store rejects the request.
pub fn create_backup(unit: &Unit, parameters: &Parameters) -> Outcome {
    let config = unit.tools.config_get()?;
    let mut quoratectl = Quoratectl::new(unit, &config)?;
    let status = status(unit)?;
    let own = status.members.iter().find(|member| Some(&member.id) == status.member_id.as_ref());
    let url = own.and_then(|member| member.client_urls.first()).ok_or_else(|| {
        Failure::new("this unit is not a cluster member yet: run the action on another unit")
    })?;
    quoratectl.log_in(unit, &config, url)?;
    let is_incremental = parameters.bool("incremental")?.unwrap_or(false);
    drop(unit.tools.action_log(&format!("writing a backup to {}", quoratectl.store)));
    let Backup { id, kind, revision, time, bytes, .. } =
        quoratectl.create(is_incremental).map_err(Failure::new)?;
    Ok(results([
        ("output", format!("{kind} backup {id} in {} has revision {revision}", quoratectl.store)),
        ("backup-id", id),
        ("kind", kind),
        ("revision", revision.to_string()),
        ("time", time),
        ("bytes", bytes.to_string()),
    ]))
}

/// Lists the backups in the backup store. Does not need a running member.
///
/// # Errors
///
/// When no backup location is configured, or the backup store rejects the request.
pub fn list_backups(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let quoratectl = Quoratectl::new(unit, &unit.tools.config_get()?)?;
    let backups = quoratectl.list().map_err(Failure::new)?;
    let listed = listed(&backups);
    let mut output =
        format!("{} of {} backups in {}", listed.len(), backups.len(), quoratectl.store);
    for Backup { id, kind, line, revision, time, bytes, .. } in &listed {
        output +=
            &format!("\n{id}, {kind}, line {line}, revision {revision}, {time}, {bytes} bytes");
    }
    Ok(results([
        ("output", output),
        ("count", backups.len().to_string()),
        ("backups", json!(listed).to_string()),
    ]))
}

/// Selects the full backups and the last incremental backup after each. The others can be restored by revision or time.
fn listed(backups: &[Backup]) -> Vec<&Backup> {
    let mut listed = Vec::new();
    for chain in backups.chunk_by(|one, next| next.kind != "full" && one.line == next.line) {
        listed.push(&chain[0]);
        listed.extend(chain[1..].last());
    }
    listed.split_off(listed.len().saturating_sub(LISTED_MAX))
}

/// Restores the whole application to `backup-id`, `revision` or `time`.
///
/// # Errors
///
/// Unless exactly one of the three is given, or when the restore fails. The application keeps its data in both cases.
pub fn restore(unit: &Unit, parameters: &Parameters) -> Outcome {
    let point = point(parameters)?;
    // Read the revision first: the member may belong to an interrupted restore, which is about to be undone.
    let revision_seen = status(unit).map_or(0, |status| status.revision);
    refresh(unit);
    let config = unit.tools.config_get()?;
    let mut quoratectl = Quoratectl::new(unit, &config)?;
    quoratectl.add_identity(unit, &config)?;
    let attempt = hooks::restore::restore(unit, &quoratectl, &point, revision_seen);
    refresh(unit);
    let (Backup { id, revision, time, .. }, attempt) =
        attempt.map_err(|error| Failure::new(format!("nothing was restored: {error}")))?;
    let (restore, archive) = (attempt.restore, attempt.archive.display().to_string());
    let output = format!(
        "restored revision {revision} from backup {id} of {time} as cluster {}, which continues at revision \
         {}; the other units rejoin automatically; this unit's previous data is archived in {archive}",
        restore.cluster_id, restore.revision
    );
    Ok(results([
        ("output", output),
        ("backup-id", id),
        ("cluster-id", restore.cluster_id),
        ("revision", restore.revision.to_string()),
        ("old-data", archive),
    ]))
}

fn point(parameters: &Parameters) -> Result<RestorePoint, Failure> {
    let text = |name| parameters.string(name).map(|text| text.map(|text| text.trim().to_owned()));
    let line = parameters.int("line")?.map(i64::unsigned_abs);
    match (text("backup-id")?, parameters.int("revision")?, text("time")?) {
        (Some(id), None, None) if !id.is_empty() => Ok(RestorePoint::Id(id)),
        (None, Some(revision @ 1..), None) => {
            Ok(RestorePoint::Revision(revision.unsigned_abs(), line))
        }
        (None, None, Some(time)) if !time.is_empty() => Ok(RestorePoint::Time(time, line)),
        _ => Err(Failure::new(
            "specify exactly one of backup-id, revision and time; action list-backups shows the available \
             values",
        )),
    }
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Self {
        Self::new(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_keeps_both_ends_of_the_newest_chains() {
        let backup = |revision: u64| {
            let kind = if revision.is_multiple_of(10) { "full" } else { "incremental" };
            Backup { kind: kind.to_owned(), revision, ..Backup::default() }
        };
        let backups: Vec<Backup> = (0..=5000).map(backup).collect();
        let revisions: Vec<u64> = listed(&backups).iter().map(|backup| backup.revision).collect();
        assert_eq!(revisions[LISTED_MAX - 4..], [4989, 4990, 4999, 5000]);
    }
}
