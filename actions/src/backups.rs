//! `create-backup`, `list-backups` and `undo-deletion`.

use hooks::Unit;
use hooks::features::backup::{Backup, BackupError, Quoratectl};
use juju::Parameters;
use serde_json::json;

use crate::outcome::{Failure, Outcome, results, status};

/// Maximum number of backups listed, because Juju limits the size of action results.
const LISTED_MAX: usize = 200;

/// Precedes a backup ID that Juju would read as a number.
pub(crate) const ID_PREFIX: &str = "id-";

/// Creates a backup from this unit's member, or from another if this one is sick. With `incremental`, saves only the
/// changes since the last backup.
///
/// # Errors
///
/// When the member or the backup store rejects the request.
pub(crate) fn create_backup(unit: &Unit, parameters: &Parameters) -> Outcome {
    let quoratectl = connected(unit)?;
    let is_incremental = parameters.bool("incremental")?.unwrap_or(false);
    unit.show_progress(&format!("writing a backup to {}", quoratectl.store));
    let Backup { id, kind, revision, time, bytes, warnings, .. } =
        quoratectl.create(is_incremental).map_err(BackupError::from)?;
    let id = shown_id(&id);
    let mut results = results([
        ("output", format!("{kind} backup {id} in {} has revision {revision}", quoratectl.store)),
        ("backup-id", id),
        ("kind", kind),
        ("revision", revision.to_string()),
        ("time", time),
        ("bytes", bytes.to_string()),
    ]);
    results.extend(warnings_result(&warnings));
    Ok(results)
}

/// Writes back the keys of the last deletion under `prefix`, or the missing keys of `revision`.
///
/// # Errors
///
/// When no deletion is found, or the member or the backup store rejects the request.
pub(crate) fn undo_deletion(unit: &Unit, parameters: &Parameters) -> Outcome {
    let prefix = parameters.string("prefix")?.ok_or_else(|| Failure::new("specify prefix"))?;
    let (revision, is_dry_run) =
        (parameters.int("revision")?, parameters.bool("dry-run")? == Some(true));
    let mut quoratectl = connected(unit)?;
    quoratectl.add_identity(&unit.tools.config_get()?)?;
    unit.show_progress(&format!("searching the backups in {}", quoratectl.store));
    let report = quoratectl.undo(prefix, revision, is_dry_run).map_err(BackupError::from)?;
    Ok(results([("output", report.trim_end().to_owned())]))
}

/// `quoratectl` with the credentials for this unit's member, and the other members as further endpoints.
fn connected(unit: &Unit) -> Result<Quoratectl<'_>, Failure> {
    let facts = hooks::observe(unit)?;
    let mut quoratectl = Quoratectl::new(unit, &facts.config)?;
    let status = status(unit)?;
    let own = status.members.iter().find(|member| Some(&member.id) == status.member_id.as_ref());
    // The member list has no client URL of a tiebreaker.
    let unpublished = facts.peer.as_ref().and_then(|peer| peer.own.get("client-url"));
    let url = own.and_then(|member| {
        member.client_urls.first().or(unpublished.filter(|_| member.is_tiebreaker()))
    });
    let url = url.ok_or_else(|| {
        Failure::new("this unit is not a cluster member yet: run the action on another unit")
    })?;
    quoratectl.log_in(&facts, url)?;
    let urls = status.members.iter().filter_map(|member| member.client_urls.first());
    quoratectl.add_endpoints(urls.filter(|other| *other != url));
    Ok(quoratectl)
}

/// The ID as the operator types it. `juju run` parses a parameter as YAML, in which some hex IDs are numbers.
pub(crate) fn shown_id(id: &str) -> String {
    let digits = id.strip_prefix("0b").unwrap_or(id).replacen('e', "", 1);
    let prefix = if digits.bytes().all(|byte| byte.is_ascii_digit()) { ID_PREFIX } else { "" };
    format!("{prefix}{id}")
}

/// The result `warnings`, in Juju's terms, if there are any.
pub(crate) fn warnings_result(warnings: &[String]) -> Option<(String, String)> {
    let text = warnings.join("\n").replace("--v2-user", "option backup-user");
    (!text.is_empty()).then(|| ("warnings".to_owned(), text))
}

/// Lists the backups in the backup store. Does not need a running member.
///
/// # Errors
///
/// When the backup store rejects the request.
pub(crate) fn list_backups(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let quoratectl = Quoratectl::new(unit, &unit.tools.config_get()?)?;
    let mut backups = quoratectl.list().map_err(BackupError::from)?;
    backups.iter_mut().for_each(|backup| backup.id = shown_id(&backup.id));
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

    #[test]
    fn warnings_become_a_result_that_names_the_option() {
        assert_eq!(warnings_result(&[]), None);
        let result = warnings_result(&["no v2 keys (--v2-user)".to_owned()]);
        assert_eq!(result, Some(("warnings".into(), "no v2 keys (option backup-user)".into())));
    }
}
