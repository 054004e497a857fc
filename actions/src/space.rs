//! `compact` and `defrag`: space.

use hooks::Unit;
use hooks::agent::{Agent, AgentError};
use juju::Parameters;
use serde_json::{Value, json};

use crate::outcome::{Failure, Outcome, refused, results, status};
use crate::refresh::refresh_after_alarm;

/// Forgets history up to parameter `revision`, or the current one; with `physical` waits until it
/// is gone from the database.
///
/// # Errors
///
/// When the revision does not exist yet, and without a majority.
pub fn compact(unit: &Unit, parameters: &Parameters) -> Outcome {
    let revision = match parameters.int("revision")? {
        None => None,
        Some(revision) => Some(
            u64::try_from(revision)
                .ok()
                .filter(|revision| *revision > 0)
                .ok_or_else(|| Failure::new(format!("revision is {revision}: give 1 or more")))?,
        ),
    };
    let is_physical = parameters.bool("physical")?.unwrap_or(false);
    let answer = match Agent::new(&unit.paths).compact(revision, is_physical) {
        Err(error) if is_compacted(&error) => {
            let revision = revision.or_else(|| status(unit).ok().map(|status| status.revision));
            json!({ "revision": revision, "was_compacted": true })
        }
        answer => answer.map_err(|error| not_compacted(unit, error))?,
    };
    let revision = number(&answer, "revision");
    let output = match answer["was_compacted"] == true {
        true => format!("nothing to compact: revision {revision} is compacted already"),
        false => format!("compacted revision {revision}"),
    };
    refresh_after_alarm(unit);
    Ok(results([("output", output), ("revision", revision), ("physical", is_physical.to_string())]))
}

/// True when the store says that it has been done before: in etcd's words, which do not change.
fn is_compacted(error: &AgentError) -> bool {
    error.code() == "out-of-range" && error.to_string().ends_with("has been compacted")
}

/// A revision that the store does not have yet is answered with the newest one it has.
fn not_compacted(unit: &Unit, error: AgentError) -> Failure {
    let newest = match error.code() {
        "out-of-range" => status(unit).ok().map(|status| status.revision),
        _ => None,
    };
    let mut failure = refused(unit, "compact", error);
    if let Some(newest) = newest {
        failure.message += &format!("; give a revision up to {newest}, or none for the current");
    }
    failure
}

/// Has this unit's member give freed space back, and tells the size of its database.
///
/// # Errors
///
/// When the member does not answer or its disk fails.
pub fn defrag(unit: &Unit, _parameters: &Parameters) -> Outcome {
    let answer =
        Agent::new(&unit.paths).defragment().map_err(|error| refused(unit, "defragment", error))?;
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
