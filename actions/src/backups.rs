//! `create-backup`, `list-backups`, `undo-deletion` and `restore`.

use std::fmt::Display;

use hooks::Unit;
use hooks::features::access::lacks_authentication;
use hooks::features::backup::restore::{self, Target};
use hooks::features::backup::{Backup, BackupError, Quoratectl, RestorePoint};
use juju::Parameters;
use serde_json::json;

use crate::outcome::{Failure, Outcome, results, status};
use crate::refresh::refresh;

/// Maximum number of backups listed, because Juju limits the size of action results.
const LISTED_MAX: usize = 200;

/// Precedes a backup ID that Juju would read as a number.
const ID_PREFIX: &str = "id-";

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
    let url = own.and_then(|member| member.client_urls.first()).ok_or_else(|| {
        Failure::new("this unit is not a cluster member yet: run the action on another unit")
    })?;
    quoratectl.log_in(&facts, url)?;
    let urls = status.members.iter().filter_map(|member| member.client_urls.first());
    quoratectl.add_endpoints(urls.filter(|other| *other != url));
    Ok(quoratectl)
}

/// The ID as the operator types it. `juju run` parses a parameter as YAML, in which some hex IDs are numbers.
fn shown_id(id: &str) -> String {
    let digits = id.strip_prefix("0b").unwrap_or(id).replacen('e', "", 1);
    let prefix = if digits.bytes().all(|byte| byte.is_ascii_digit()) { ID_PREFIX } else { "" };
    format!("{prefix}{id}")
}

/// The result `warnings`, in Juju's terms, if there are any.
fn warnings_result(warnings: &[String]) -> Option<(String, String)> {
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

/// Restores the whole application to `backup-id`, `revision` or `time`, or from resource `snapshot`.
///
/// # Errors
///
/// Unless exactly one of the four is given, or when the restore fails. The application keeps its data in both cases.
/// Also when the data was restored but option `auth` is not in force again.
pub(crate) fn restore(unit: &Unit, parameters: &Parameters) -> Outcome {
    let source = source(parameters)?;
    // Read the revision first: the member may belong to an interrupted restore, which is about to be undone.
    let revision_seen = status(unit).map_or(0, |status| status.revision);
    refresh(unit);
    let facts = hooks::observe(unit)?;
    let target = Target { facts: &facts, plan: &hooks::decide(&facts).member_plan, revision_seen };
    let attempt = match source {
        RestoreSource::Backup(point) => {
            let mut quoratectl = Quoratectl::new(unit, &facts.config)?;
            quoratectl.add_identity(&facts.config)?;
            let restored = restore::restore(unit, &target, &quoratectl, &point);
            restored.map(|(backup, attempt)| (backup.warnings.clone(), Some(backup), attempt))
        }
        RestoreSource::Snapshot { skips_hash_check } => {
            let restored = restore::restore_snapshot(unit, &target, skips_hash_check);
            restored.map(|(warnings, attempt)| (warnings, None, attempt))
        }
    };
    refresh(unit);
    let (warnings, backup, attempt) =
        attempt.map_err(|error| Failure::new(format!("nothing was restored: {error}")))?;
    let (restore, archive) = (attempt.restore, attempt.archive.display().to_string());
    let what = match &backup {
        Some(Backup { id, revision, time, .. }) => {
            format!("revision {revision} from backup {id} of {time}")
        }
        None => "resource snapshot".to_owned(),
    };
    let output = format!(
        "restored {what} as cluster {}, which continues at revision {}; the other units rejoin \
         automatically; this unit's previous data is archived in {archive}",
        restore.cluster_id, restore.revision
    );
    let mut results = results([
        ("output", output),
        ("cluster-id", restore.cluster_id),
        ("revision", restore.revision.to_string()),
        ("old-data", archive),
    ]);
    results.extend(warnings_result(&warnings));
    results.extend(backup.map(|backup| ("backup-id".to_owned(), shown_id(&backup.id))));
    match authentication_problem(lacks_authentication(unit, &facts)) {
        Some(message) => Err(Failure { message, results }),
        None => Ok(results),
    }
}

/// Why a finished restore must not be reported as a success: the restored data may be older than option `auth`.
fn authentication_problem(is_lacking: Result<bool, impl Display>) -> Option<String> {
    let fact = match is_lacking {
        Ok(false) => return None,
        Ok(true) => "the member serves without authentication".to_owned(),
        Err(error) => format!("authentication could not be checked ({error})"),
    };
    Some(format!(
        "the data was restored, but {fact}: see juju status and juju debug-log --replay, then check etcdctl user list"
    ))
}

/// Where the restored data comes from.
#[derive(Debug, PartialEq, Eq)]
enum RestoreSource {
    Backup(RestorePoint),
    Snapshot { skips_hash_check: bool },
}

fn source(parameters: &Parameters) -> Result<RestoreSource, Failure> {
    let text = |name| parameters.string(name).map(|text| text.map(|text| text.trim().to_owned()));
    let is_set = |name| parameters.bool(name).map(|value| value == Some(true));
    let line = parameters.int("line")?.map(i64::unsigned_abs);
    let (is_snapshot, skips_hash_check) = (is_set("snapshot")?, is_set("skip-hash-check")?);
    let (id, revision, time) = (text("backup-id")?, parameters.int("revision")?, text("time")?);
    let not_exactly_one = || {
        Failure::new(
            "specify exactly one of backup-id, revision, time and snapshot=true; action list-backups \
             shows the available backups",
        )
    };
    let selects_backup = id.is_some() || revision.is_some() || time.is_some();
    if is_snapshot && selects_backup {
        return Err(not_exactly_one());
    }
    if is_snapshot && line.is_some() {
        return Err(Failure::new("parameter line does not apply to a snapshot: remove it"));
    }
    if is_snapshot {
        return Ok(RestoreSource::Snapshot { skips_hash_check });
    }
    let point = match (id, revision, time) {
        (Some(id), None, None) if !id.is_empty() => {
            RestorePoint::Id(id.trim_start_matches(ID_PREFIX).to_owned())
        }
        (None, Some(revision @ 1..), None) => RestorePoint::Revision(revision.unsigned_abs(), line),
        (None, None, Some(time)) if !time.is_empty() => RestorePoint::Time(time, line),
        _ => return Err(not_exactly_one()),
    };
    if skips_hash_check {
        Err(Failure::new("parameter skip-hash-check applies only to a snapshot: remove it"))
    } else {
        Ok(RestoreSource::Backup(point))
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
    fn a_snapshot_excludes_the_parameters_of_backups() {
        let of = |json| source(&Parameters::from_parameters(serde_json::from_str(json).unwrap()));
        let snapshot = of(r#"{"snapshot":true,"skip-hash-check":true}"#);
        assert_eq!(snapshot, Ok(RestoreSource::Snapshot { skips_hash_check: true }));
        for (json, start) in [
            (r#"{"snapshot":false}"#, "specify exactly one"),
            (r#"{"snapshot":true,"revision":2}"#, "specify exactly one"),
            (r#"{"snapshot":true,"line":2}"#, "parameter line"),
            (r#"{"revision":2,"skip-hash-check":true}"#, "parameter skip-hash-check"),
        ] {
            assert!(of(json).unwrap_err().message.starts_with(start), "{json}");
        }
    }

    #[test]
    fn an_id_that_looks_like_a_number_is_shown_with_a_prefix_that_restore_accepts() {
        for (id, has_prefix) in [
            ("1234567890123456", true),
            ("12345678901234e5", true),
            ("0b10101010101010", true),
            ("12345678901234a5", false),
        ] {
            assert_eq!(shown_id(id) != id, has_prefix, "{id}");
            let parameters = Parameters::from_parameters(
                [("backup-id".to_owned(), shown_id(id).into())].into_iter().collect(),
            );
            assert_eq!(
                source(&parameters),
                Ok(RestoreSource::Backup(RestorePoint::Id(id.to_owned())))
            );
        }
    }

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

    #[test]
    fn restore_succeeds_only_if_authentication_is_known_to_be_in_force() {
        assert_eq!(authentication_problem(Ok::<_, String>(false)), None);
        for (is_lacking, fact) in
            [(Ok(true), "without authentication"), (Err("down".to_owned()), "(down)")]
        {
            let message = authentication_problem(is_lacking).unwrap();
            assert!(message.starts_with("the data was restored") && message.contains(fact));
        }
    }
}
