//! Fetches the resource `release` from Juju and caches the result.
//!
//! Each call logs a warning on the controller, and the first one transfers the file. The upgrade-charm hook signals a
//! new file, but not to an agent that was down. So the result is kept only while the unit has the release that option
//! `source-sum` names.

use std::fs::{self, File};

use juju::{Hook, Level};
use release::digest;

use super::decide::resource_key;
use crate::machine::unit::Unit;
use crate::model::options::source::{Source, SourceError};
use crate::model::stored_state::{CachedResource, Resource, StoredState};

/// Seconds for which a failed transfer or an unfit resource is kept, because hooks often run back to back.
const RETRY_S: u64 = 60;

/// Returns the resource, unless the options override it. Queries Juju when the cached result may be stale, and stores
/// the new result.
pub(crate) fn read(
    unit: &Unit,
    source: &Result<Source, SourceError>,
    now_s: u64,
    stored: &mut StoredState,
) -> Resource {
    if matches!(unit.environment.hook, Hook::Install | Hook::UpgradeCharm) {
        stored.resource = None;
    }
    let Ok(Source::Carried { sum }) = source else { return Resource::None };
    let has_booted = unit.environment.hook == Hook::Start;
    let cached = stored.resource.take();
    let answer =
        cached.filter(|answer| answer.sum == *sum && is_current(answer, stored, has_booted, now_s));
    let answer = answer.unwrap_or_else(|| CachedResource {
        resource: ask(unit),
        sum: sum.clone(),
        at_s: now_s,
    });
    stored.resource.insert(answer).resource.clone()
}

fn is_current(answer: &CachedResource, stored: &StoredState, has_booted: bool, now_s: u64) -> bool {
    let is_recent = now_s.abs_diff(answer.at_s) < RETRY_S;
    if is_awaited(answer, stored) && (has_booted || !is_recent) {
        return false;
    }
    // Without a checksum the resource does not run, but the status must ask for one.
    if has_booted && !is_recent {
        return false;
    }
    match &answer.resource {
        Resource::None => true,
        Resource::File { path, .. } => path.is_file(),
        Resource::Unknown(_) => is_recent,
    }
}

/// True if option `source-sum` names a release that this resource has not provided.
pub(super) fn is_awaited(answer: &CachedResource, stored: &StoredState) -> bool {
    let Some(sum) = &answer.sum else { return false };
    let Resource::File { stamp, .. } = &answer.resource else { return true };
    stored.fetched.as_ref().is_none_or(|fetched| fetched.source != resource_key(stamp, sum))
}

fn ask(unit: &Unit) -> Resource {
    let path = match unit.tools.resource_get("release") {
        Ok(Some(path)) => path,
        Ok(None) => return Resource::None,
        Err(error) => {
            unit.log(Level::Warning, &error.to_string());
            return Resource::Unknown(error.to_string());
        }
    };
    let is_empty = fs::metadata(&path).map(|metadata| metadata.len() == 0);
    match is_empty.and_then(|is_empty| Ok((is_empty, digest::of(File::open(&path)?)?))) {
        // Attaching an empty file removes the resource.
        Ok((true, _)) => Resource::None,
        Ok((false, digest)) => Resource::File { path, stamp: format!("{digest:016x}") },
        Err(error) => Resource::Unknown(format!("cannot read {}: {error}", path.display())),
    }
}
