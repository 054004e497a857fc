//! `compact` and `defrag`: reclaiming disk space.

use hooks::Unit;
use hooks::model::error::AgentError;
use juju::Parameters;
use serde_json::{Value, json};

use crate::outcome::{Failure, Outcome, refused, results, status};
use crate::refresh::refresh_after_alarm;

/// Compacts the history up to parameter `revision`, or the current revision. With `physical`, waits until the data is
/// removed from the database.
///
/// # Errors
///
/// When the revision does not exist yet, or there is no quorum.
pub(crate) fn compact(unit: &Unit, parameters: &Parameters) -> Outcome {
    let revision = match parameters.int("revision")? {
        None => None,
        Some(revision) => {
            Some(u64::try_from(revision).ok().filter(|revision| *revision > 0).ok_or_else(
                || Failure::new(format!("revision is {revision}: specify 1 or higher")),
            )?)
        }
    };
    let is_physical = parameters.bool("physical")?.unwrap_or(false);
    let answer = match unit.agent().compact(revision, is_physical) {
        Err(error) if is_compacted(&error) => {
            let revision = revision.or_else(|| status(unit).ok().map(|status| status.revision));
            json!({ "revision": revision, "was_compacted": true })
        }
        answer => answer.map_err(|error| not_compacted(unit, error))?,
    };
    let revision = number(&answer, "revision");
    let output = if answer["was_compacted"] == true {
        format!("nothing to compact: revision {revision} is already compacted")
    } else {
        format!("compacted revision {revision}")
    };
    refresh_after_alarm(unit);
    Ok(results([("output", output), ("revision", revision), ("physical", is_physical.to_string())]))
}

/// True if the revision was already compacted. Matches etcd's error text, which is stable.
fn is_compacted(error: &AgentError) -> bool {
    error.code() == "out-of-range" && error.to_string().ends_with("has been compacted")
}

/// For a future revision, adds the newest existing revision to the message.
fn not_compacted(unit: &Unit, error: AgentError) -> Failure {
    let newest = match error.code() {
        "out-of-range" => status(unit).ok().map(|status| status.revision),
        _ => None,
    };
    let mut failure = refused(unit, "compact", error);
    if let Some(newest) = newest {
        failure.message +=
            &format!("; specify a revision up to {newest}, or omit it to use the current revision");
    }
    failure
}

/// Defragments this unit's member and reports the database size.
///
/// # Errors
///
/// When the member does not respond or has a disk error.
pub(crate) fn defrag(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let answer = unit.agent().defragment().map_err(|error| refused(unit, "defragment", error))?;
    let (before, after) = (number(&answer, "bytes_before"), number(&answer, "bytes_after"));
    Ok(results([
        ("output", format!("Finished defragmenting etcd member: {after} bytes, {before} before")),
        ("bytes-before", before),
        ("bytes-after", after),
    ]))
}

fn number(answer: &Value, key: &str) -> String {
    answer.get(key).map_or_else(|| "unknown".to_owned(), Value::to_string)
}
