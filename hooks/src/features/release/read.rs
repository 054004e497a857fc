//! Fetches the resource `release` from Juju and caches the result.
//!
//! Each call logs a warning on the controller, and the first one transfers the file. The upgrade-charm hook signals a
//! new file.

use std::fs::{self, File};

use juju::{Hook, Level};
use release::digest;

use crate::machine::unit::Unit;
use crate::model::options::source::{Source, SourceError};
use crate::model::stored_state::{CachedResource, Resource, StoredState};

/// Seconds before a failed transfer is retried.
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
    let answer =
        stored.resource.take().filter(|answer| answer.sum == *sum && is_current(answer, now_s));
    let answer = answer.unwrap_or_else(|| CachedResource {
        resource: ask(unit),
        sum: sum.clone(),
        at_s: now_s,
    });
    stored.resource.insert(answer).resource.clone()
}

fn is_current(answer: &CachedResource, now_s: u64) -> bool {
    match &answer.resource {
        Resource::None => true,
        Resource::File { path, .. } => path.is_file(),
        Resource::Unknown(_) => now_s.abs_diff(answer.at_s) < RETRY_S,
    }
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
