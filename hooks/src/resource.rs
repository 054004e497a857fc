//! The resource `release`: when Juju is asked for it, and what it said.
//!
//! Each question costs a warning on the controller, and the first one the transfer of the file.
//! Another file is told of by the hook upgrade-charm.

use std::fs::{self, File};

use juju::{Hook, Tools};
use release::digest;

use crate::source::Source;
use crate::stored_state::{Resource, ResourceAnswer, StoredState};

/// How long after a failed transfer Juju is asked again, in seconds.
const RETRY_S: u64 = 60;

/// The resource, as far as the options leave it a say. Asks Juju when what it said last may not hold
/// any more, and stores the answer.
pub fn read(
    tools: &Tools,
    hook: &Hook,
    source: &Result<Source, String>,
    now_s: u64,
    stored: &mut StoredState,
) -> Resource {
    if matches!(hook, Hook::Install | Hook::UpgradeCharm) {
        stored.resource = None;
    }
    let Ok(Source::Carried { sum }) = source else { return Resource::None };
    let answer =
        stored.resource.take().filter(|answer| answer.sum == *sum && is_current(answer, now_s));
    let answer = answer.unwrap_or_else(|| ResourceAnswer {
        resource: ask(tools),
        sum: sum.clone(),
        at_s: now_s,
    });
    stored.resource.insert(answer).resource.clone()
}

fn is_current(answer: &ResourceAnswer, now_s: u64) -> bool {
    match &answer.resource {
        Resource::None => true,
        Resource::File { path, .. } => path.is_file(),
        Resource::Unknown(_) => now_s.abs_diff(answer.at_s) < RETRY_S,
    }
}

fn ask(tools: &Tools) -> Resource {
    let path = match tools.resource_get("release") {
        Ok(Some(path)) => path,
        Ok(None) => return Resource::None,
        Err(error) => return Resource::Unknown(error.to_string()),
    };
    let is_empty = fs::metadata(&path).map(|metadata| metadata.len() == 0);
    match is_empty.and_then(|is_empty| Ok((is_empty, digest::of(File::open(&path)?)?))) {
        // An empty file is how a resource is taken back.
        Ok((true, _)) => Resource::None,
        Ok((false, digest)) => Resource::File { path, stamp: format!("{digest:016x}") },
        Err(error) => Resource::Unknown(format!("cannot read {}: {error}", path.display())),
    }
}
