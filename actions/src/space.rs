//! `compact` and `defrag`: reclaiming disk space.

use hooks::Unit;
use hooks::model::error::AgentError;
use json_types::error_code;
use juju::Parameters;
use serde_json::json;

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
        Some(revision) if revision > 0 => Some(revision.unsigned_abs()),
        Some(revision) => {
            return Err(Failure::new(format!("revision is {revision}: specify 1 or higher")));
        }
    };
    let is_physical = parameters.bool("physical")?.unwrap_or(false);
    let (revision, was_compacted) = match unit.agent().compact(revision, is_physical) {
        Ok(response) => (response.revision.to_string(), response.was_compacted),
        Err(AgentError::Refused(response)) if response.was_compacted => {
            let revision = revision.or_else(|| status(unit).ok().map(|status| status.revision));
            (json!(revision).to_string(), true)
        }
        Err(error) => return Err(not_compacted(unit, error)),
    };
    let output = if was_compacted {
        format!("nothing to compact: revision {revision} is already compacted")
    } else {
        format!("compacted revision {revision}")
    };
    refresh_after_alarm(unit);
    Ok(results([("output", output), ("revision", revision), ("physical", is_physical.to_string())]))
}

/// For a future revision, adds the newest existing revision to the message.
fn not_compacted(unit: &Unit, error: AgentError) -> Failure {
    let newest = match error.code() {
        error_code::OUT_OF_RANGE => status(unit).ok().map(|status| status.revision),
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
    let sizes = unit.agent().defragment().map_err(|error| refused(unit, "defragment", error))?;
    let (before, after) = (sizes.bytes_before.to_string(), sizes.bytes_after.to_string());
    Ok(results([
        ("output", format!("Finished defragmenting etcd member: {after} bytes, {before} before")),
        ("bytes-before", before),
        ("bytes-after", after),
    ]))
}
