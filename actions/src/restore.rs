//! `restore`: delivers a backup or a snapshot to this unit's member, which restores it.

use std::fmt::Display;

use hooks::Unit;
use hooks::features::access::lacks_authentication;
use hooks::features::backup::restore::{Delivery, announce_when_serving};
use hooks::features::backup::{Backup, BackupError, Quoratectl, RestorePoint};
use hooks::model::agent::unit_text;
use hooks::model::error::AgentError;
use hooks::model::facts::Facts;
use json_types::error_code;
use json_types::restore::{RestorePlan, Restored, SourceOwner};
use juju::Parameters;

use crate::backups::{ID_PREFIX, shown_id, warnings_result};
use crate::confirmation::Confirmation;
use crate::outcome::{Failure, Outcome, Results, results};
use crate::refresh::refresh;

/// A file that the member can read.
struct Delivered<'a> {
    delivery: Delivery<'a>,
    /// `None` for the resource.
    backup: Option<Backup>,
    /// The file's contents, for the operator.
    description: String,
    /// The action's parameters that select the same data again.
    parameters: String,
}

/// Shows the plan for restoring `backup-id`, `revision`, `time` or resource `snapshot`. With the plan's token in
/// `confirm`, has the member restore it.
///
/// # Errors
///
/// Unless the cluster was restored; the failure's results then carry the plan, if there is one. Also when the data was
/// restored but option `auth` is not in force again.
pub(crate) fn restore(unit: &Unit, parameters: &Parameters) -> Outcome {
    let (source, confirm) = (source(parameters)?, parameters.string("confirm")?);
    // Starts a stopped member.
    refresh(unit);
    let mut facts = hooks::observe(unit)?;
    let restored = restore_if_confirmed(unit, &mut facts, &source, confirm);
    // Removes the delivered file, and applies option `auth` to the restored data.
    refresh(unit);
    let results = restored?;
    match authentication_problem(lacks_authentication(unit, &facts)) {
        Some(message) => Err(Failure { message, results }),
        None => Ok(results),
    }
}

fn restore_if_confirmed(
    unit: &Unit,
    facts: &mut Facts,
    source: &RestoreSource,
    confirm: Option<&str>,
) -> Outcome {
    let delivered = deliver(unit, facts, source).map_err(nothing_restored)?;
    let (agent, file) = (unit.agent(), delivered.delivery.file());
    let skips_hash_check = *source == RestoreSource::Snapshot { skips_hash_check: true };
    unit.show_progress("verifying the data");
    // The operator does not carry the member's own token, which could expire while a large backup is fetched again.
    let plan = agent
        .restore_plan(&file, skips_hash_check)
        .map_err(|error| nothing_restored(delivered.explain(&error)))?;
    check_cluster_is_known(facts, &plan)?;
    let confirmation = delivered.confirmation(facts, &plan);
    if let Err(unconfirmed) = confirmation.check(confirm, facts.now_s) {
        let token = confirmation.token(unit.host.now().as_secs());
        let command = format!(
            "juju run {} restore --wait 30m {} confirm={token}",
            facts.unit, delivered.parameters
        );
        let output = plan_text(&delivered.description, &plan);
        let mut results = results([("output", output), ("confirm", token)]);
        results.extend(delivered.results(&plan.warnings));
        return Err(Failure { message: unconfirmed.message(&command), results });
    }

    unit.show_progress("stopping the other members and restoring the data");
    let Restored { cluster_id, revision, archive, warnings, .. } =
        agent.restore(&file, skips_hash_check, &plan.confirmation).map_err(|error| {
            Failure::new(format!(
                "the restore did not finish: {}; see juju status",
                delivered.explain(&error)
            ))
        })?;
    unit.show_progress("starting the member with the restored data");
    if !announce_when_serving(unit, facts, &cluster_id)? {
        return Err(Failure::new(format!(
            "the data was restored as cluster {cluster_id}, but the member does not serve it yet: see journalctl -u {}",
            unit.paths.service()
        )));
    }
    let mut output = format!(
        "restored {} as cluster {cluster_id}, which continues at revision {revision}; the other units rejoin automatically",
        delivered.description
    );
    let mut results = results([("cluster-id", cluster_id), ("revision", revision.to_string())]);
    if let Some(archive) = archive {
        output += &format!("; this unit's previous data is archived in {}", archive.display());
        results.insert("old-data".to_owned(), archive.display().to_string());
    }
    results.insert("output".to_owned(), output);
    results.extend(delivered.results(&warnings));
    Ok(results)
}

fn deliver<'a>(
    unit: &'a Unit,
    facts: &Facts,
    source: &RestoreSource,
) -> Result<Delivered<'a>, BackupError> {
    let delivery = Delivery::new(unit, facts, hooks::decide(facts).member_plan)?;
    match source {
        RestoreSource::Backup(point) => {
            let mut quoratectl = Quoratectl::new(unit, &facts.config)?;
            quoratectl.add_identity(&facts.config)?;
            unit.show_progress("fetching the backup");
            let backup = delivery.export(&quoratectl, point)?;
            let Backup { revision, time, line, .. } = &backup;
            let id = shown_id(&backup.id);
            let parameters = match point {
                RestorePoint::Revision(..) => format!("revision={revision} line={line}"),
                // A later backup could match the same time.
                RestorePoint::Id(_) | RestorePoint::Time(..) => format!("backup-id={id}"),
            };
            let description = format!("revision {revision} from backup {id} of {time}");
            Ok(Delivered { delivery, backup: Some(backup), description, parameters })
        }
        RestoreSource::Snapshot { skips_hash_check } => {
            unit.show_progress("fetching resource snapshot");
            let description = format!("resource snapshot ({} bytes)", delivery.copy_resource()?);
            let skip = if *skips_hash_check { " skip-hash-check=true" } else { "" };
            Ok(Delivered {
                delivery,
                backup: None,
                description,
                parameters: format!("snapshot=true{skip}"),
            })
        }
    }
}

impl Delivered<'_> {
    /// The member's start time ends the confirmation of an action that was queued while the machine was down.
    fn confirmation(&self, facts: &Facts, plan: &RestorePlan) -> Confirmation {
        let member = (&facts.unit, self.delivery.member.began_s, &plan.cluster_id);
        let source = (&self.description, &plan.source.cluster_id, plan.source.revision);
        Confirmation { subject: format!("restore {source:?} on {member:?}"), suffix: "" }
    }

    /// The results `backup-id` and `warnings`, where they apply. `of_member` are the member's warnings.
    fn results(&self, of_member: &[String]) -> Results {
        let mut warnings =
            self.backup.as_ref().map(|backup| backup.warnings.clone()).unwrap_or_default();
        for warning in of_member.iter().map(|line| self.in_juju_terms(line)) {
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        let id = self.backup.as_ref().map(|backup| ("backup-id".to_owned(), shown_id(&backup.id)));
        id.into_iter().chain(warnings_result(&warnings)).collect()
    }

    fn explain(&self, error: &AgentError) -> String {
        if error.code() != error_code::UNKNOWN_PATH {
            return self.in_juju_terms(&error.to_string());
        }
        format!(
            "this unit's member runs release {}, which cannot restore while it runs: return to the charm's own release \
             (see \"Run another release\" in docs/reference/charm.md), and try again",
            self.delivery.member.version
        )
    }

    /// Replaces the path and the flag in a message of the member.
    fn in_juju_terms(&self, line: &str) -> String {
        let name = if self.backup.is_some() { "the backup" } else { "resource snapshot" };
        line.replace(&self.delivery.file().display().to_string(), name)
            .replace("--skip-hash-check", "skip-hash-check=true")
    }
}

fn nothing_restored(cause: impl Display) -> Failure {
    Failure::new(format!("nothing was restored: {cause}"))
}

/// A member that knows no cluster stops no other member, and its cluster would run beside theirs.
fn check_cluster_is_known(facts: &Facts, plan: &RestorePlan) -> Result<(), Failure> {
    let (None, Some(peer)) = (&plan.cluster_id, &facts.peer) else { return Ok(()) };
    let current = peer.current_cluster_id();
    let mut holders =
        peer.units.iter().filter(|(_, bag)| bag.get("cluster-id") == current.as_ref());
    match holders.find(|(unit, _)| facts.stays(unit)) {
        Some((holder, _)) => Err(nothing_restored(format!(
            "this unit has not joined the cluster of {holder}: run the action there, or remove that unit if it is lost"
        ))),
        None => Ok(()),
    }
}

fn plan_text(description: &str, plan: &RestorePlan) -> String {
    let source = &plan.source;
    let owner = match (source.owner, &source.cluster_id) {
        (SourceOwner::ThisCluster, _) => "this cluster".to_owned(),
        (SourceOwner::RelatedCluster, Some(id)) => {
            format!("cluster {id}, which shares an origin with this one")
        }
        (SourceOwner::AnotherCluster, Some(id)) => format!("ANOTHER cluster, {id}"),
        (_, Some(id)) => format!("cluster {id}"),
        (_, None) => "an unknown cluster".to_owned(),
    };
    let mut lines =
        vec![format!("{description} has the data of {owner}, up to revision {}", source.revision)];
    lines.push(match &plan.cluster_id {
        Some(id) => format!("a restore replaces cluster {id}: every write that this data lacks is lost, and stays only in the units' archives"),
        None => "a restore starts a new cluster".to_owned(),
    });
    if !plan.fits_quota {
        lines.push(format!(
            "its {} bytes exceed the quota of {} bytes, so writes will be rejected: raise option quota-backend-bytes first",
            source.bytes, plan.quota_bytes
        ));
    }
    let units = |names: &[String]| {
        Vec::from_iter(names.iter().map(|name| unit_text(name, name))).join(", ")
    };
    if !plan.reached.is_empty() {
        lines.push(format!("will stop serving and rejoin: {}", units(&plan.reached)));
    }
    if !plan.unreached.is_empty() {
        lines.push(format!(
            "unreachable: {}; if these are a quorum, they may still accept writes, and then keep them until you choose a side",
            units(&plan.unreached)
        ));
    }
    lines.join("\n")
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
    fn plan_names_a_foreign_owner_the_quota_and_unreachable_units() {
        let plan = serde_json::json!({
            "cluster_id": "aa", "quota_bytes": 5, "reached": ["etcd-1"], "unreached": ["etcd-2"],
            "source": {"cluster_id": "bb", "owner": "another-cluster", "revision": 7, "bytes": 9},
        });
        let text = plan_text("backup 1", &serde_json::from_value(plan).unwrap());
        for part in [
            "ANOTHER cluster, bb",
            "replaces cluster aa",
            "9 bytes exceed",
            "rejoin: etcd/1",
            "unreachable: etcd/2",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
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
