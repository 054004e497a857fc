//! Installs the release that the unit is to run.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;

use juju::Status;
use release::{ReleaseId, Releases, digest};

use super::archive;
use super::decide::{
    FirstStartVerdict, WantedRelease, decide, first_start_verdict, pause, rejected_release, remedy,
};
use super::error::UnavailableRelease;
use super::refresh::PauseVerdict;
use crate::machine::unit::Unit;
use crate::model::error::{Error, FileError};
use crate::model::facts::Facts;
use crate::model::paths::Paths;
use crate::model::plan::{MemberPlan, ReleaseChoice};
use crate::model::status::{MemberText, ReleaseText};
use crate::model::stored_state::{Carried, Resource, StoredState};

/// Prefix and suffix of the source key under which an earlier charm stored a resource without a checksum.
const UNVERIFIED: (&str, &str) = ("resource ", " any");

/// A release ID with a hint for the status, or the problem that the operator must fix.
type Provided = Result<(String, Option<String>), UnavailableRelease>;

/// Installs the wanted release if needed, also while the member cannot run yet.
pub(crate) fn execute(
    unit: &Unit,
    facts: &Facts,
    plan: &MemberPlan,
    stored: &mut StoredState,
) -> Result<ReleaseChoice, Error> {
    stored.rejected = rejected_release(stored);
    let releases = Releases::new(facts.paths.software());
    let run = match plan {
        MemberPlan::Leave(_) | MemberPlan::StayStopped(_) => return Ok(ReleaseChoice::default()),
        MemberPlan::Wait(_) | MemberPlan::Blocked(_) => {
            let problem =
                provide(unit, facts, &releases, stored)?.err().map(|error| error.to_string());
            return Ok(ReleaseChoice { problem, ..ReleaseChoice::default() });
        }
        MemberPlan::Run(run) => run,
    };
    let mut current = releases.current()?.map(|current| current.id.to_string());
    if current.is_none() {
        unit.set_status(Status::Maintenance, MemberText::Installing)?;
    }
    let (id, hint) = match provide(unit, facts, &releases, stored)? {
        Ok((id, hint)) => match first_start_verdict(facts, stored, run, &id) {
            FirstStartVerdict::FailedElsewhere(line) => {
                current.take_if(|current| *current == id);
                (Err(line), hint)
            }
            FirstStartVerdict::Proceed => (Ok(id), hint),
        },
        Err(error) => (Err(error.to_string()), None),
    };
    let (id, problem) = match (id, current) {
        (Ok(id), _) => (id, None),
        (Err(line), Some(current)) => (current, Some(line)),
        (Err(line), None) => (install_bundled(&releases, &facts.paths, stored)?, Some(line)),
    };
    unit.save(stored)?;
    let (kept, paused) = match pause(facts, run, &id) {
        PauseVerdict::Proceed => (None, None),
        PauseVerdict::Paused { kept, message } => (Some(kept), Some(message)),
    };
    Ok(ReleaseChoice { id, kept, problem: problem.or(paused), hint, remedy: remedy(facts) })
}

fn provide(
    unit: &Unit,
    facts: &Facts,
    releases: &Releases,
    stored: &mut StoredState,
) -> Result<Provided, Error> {
    let wanted = decide(facts);
    if matches!(wanted, WantedRelease::Carried | WantedRelease::Unverified) {
        // Forget failures, so that configuring the same archive again retries it.
        (stored.refused_source, stored.unreachable) = (None, None);
    }
    let (id, hint) = match wanted {
        WantedRelease::Nothing(error) => return Ok(Err(error)),
        WantedRelease::Carried => (install_bundled(releases, &facts.paths, stored)?, None),
        WantedRelease::Unverified => unverified(facts, releases, stored)?,
        WantedRelease::Archive(archive) => match archive::provide(unit, &archive, facts, stored)? {
            Ok(id) => (id, None),
            Err(error) => {
                // A checksum is now set, so a release installed without one no longer counts.
                stored.fetched.take_if(|fetched| is_unverified(&fetched.source));
                return Ok(Err(error));
            }
        },
    };
    let (id, held_back) = unless_held_back(releases, stored, id)?;
    Ok(Ok((id, held_back.or(hint))))
}

/// A resource without a checksum is never started. A unit that already runs one, installed by an earlier charm, keeps
/// it until the operator acts, so nothing new is trusted and nothing restarts unexpectedly.
fn unverified(
    facts: &Facts,
    releases: &Releases,
    stored: &mut StoredState,
) -> Result<(String, Option<String>), Error> {
    let app = facts.unit.app();
    if let Some(fetched) = &stored.fetched
        && is_unverified(&fetched.source)
        && stored.running.as_ref().is_some_and(|running| running.release == fetched.id)
        && releases.get(&ReleaseId::new(fetched.id.as_str())?)?.is_some()
    {
        let hint = ReleaseText::RunsUnverifiedResource { app }.to_string();
        return Ok((fetched.id.clone(), Some(hint)));
    }
    let is_there = matches!(facts.resource, Resource::File { .. });
    let hint = is_there.then(|| ReleaseText::ResourceNeedsChecksum { app }.to_string());
    Ok((install_bundled(releases, &facts.paths, stored)?, hint))
}

fn is_unverified(source: &str) -> bool {
    let (begin, end) = UNVERIFIED;
    source.starts_with(begin) && source.ends_with(end)
}

/// Keeps the current release in place of one that the operator rolled back, with a hint for the status.
fn unless_held_back(
    releases: &Releases,
    stored: &mut StoredState,
    id: String,
) -> Result<(String, Option<String>), Error> {
    if stored.held_back.as_ref() == Some(&id)
        && let Some(current) = releases.current()?
    {
        let hint = ReleaseText::HeldBack { release: &id }.to_string();
        return Ok((current.id.to_string(), Some(hint)));
    }
    stored.held_back = None;
    Ok((id, None))
}

/// Installs the bundled release if needed, and returns its ID.
///
/// # Errors
///
/// When the release cannot be read or installed.
fn install_bundled(
    releases: &Releases,
    paths: &Paths,
    stored: &mut StoredState,
) -> Result<String, Error> {
    let id = bundled_id(paths, stored)?;
    releases.install_from(&ReleaseId::new(id.as_str())?, &paths.bundled_agent())?;
    Ok(id)
}

/// The ID is `charm-` and 12 hex digits of the content's hash, so a charm upgrade with the same agent restarts no
/// member. The file is hashed only when its metadata has changed.
fn bundled_id(paths: &Paths, stored: &mut StoredState) -> Result<String, FileError> {
    let path = paths.bundled_agent();
    let metadata = fs::metadata(&path).map_err(FileError::of("read", &path))?;
    let stamp = (metadata.len(), metadata.mtime(), metadata.mtime_nsec(), metadata.ino());
    if let Some(carried) = stored.carried.as_ref().filter(|carried| carried.stamp == stamp) {
        return Ok(carried.id.clone());
    }
    let digest = File::open(&path).and_then(digest::of).map_err(FileError::of("read", &path))?;
    let id = format!("charm-{:012x}", digest >> 16);
    stored.carried = Some(Carried { stamp, id: id.clone() });
    Ok(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bundled_release_id_is_derived_from_its_content() {
        let dir = tempfile::tempdir().unwrap();
        let paths = Paths::new(dir.path(), dir.path(), "etcd-0");
        let file = paths.bundled_agent();
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        let id = |content: &[u8]| {
            drop(fs::remove_file(&file));
            fs::write(&file, content).unwrap();
            bundled_id(&paths, &mut StoredState::default()).unwrap()
        };
        let first = id(b"one build of the agent");
        assert_eq!(first.len(), "charm-".len() + 12);
        assert_eq!(first, id(b"one build of the agent"));
        assert_ne!(first, id(b"one build of the agenT"));
        let long = vec![7; 3 << 20];
        let mut other = long.clone();
        other[2 << 20] = 8;
        assert_ne!(id(&long), id(&other));
    }
}
