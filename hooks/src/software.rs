//! Which release the unit runs.

use juju::Proxies;
use release::{ReleaseId, Releases};

use crate::archive::{self, Archive};
use crate::carried;
use crate::error::Error;
use crate::facts::Facts;
use crate::source::Source;
use crate::stored_state::{Resource, StoredState};

/// Number of releases kept in addition to the current and the previous one.
pub const KEPT: usize = 2;

/// Prefix and suffix of the source key under which an earlier charm stored a resource without a checksum.
const UNVERIFIED: (&str, &str) = ("resource ", " any");

/// The release to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReleaseChoice {
    /// An unpacked release.
    Release {
        /// The release ID.
        id: String,
        /// Advice for the operator about this release.
        hint: Option<String>,
    },
    /// No new release is available, for the given reason.
    Problem(String),
}

/// What the options and the resource ask for.
#[derive(Debug, Clone, PartialEq, Eq)]
enum WantedRelease {
    Carried,
    Archive(Archive),
    /// A resource is or may be attached, but no checksum is configured.
    Unverified,
    Nothing(String),
}

/// Installs the wanted release if needed.
///
/// # Errors
///
/// On unexpected failures, such as a full disk or a missing program. Anything that the operator can fix is a
/// [`ReleaseChoice::Problem`].
pub fn provide(
    facts: &Facts,
    stored: &mut StoredState,
    proxies: &Proxies,
) -> Result<ReleaseChoice, Error> {
    let releases = Releases::new(facts.paths.software());
    let wanted = wanted(facts);
    if matches!(wanted, WantedRelease::Carried | WantedRelease::Unverified) {
        // Forget failures, so that configuring the same archive again retries it.
        (stored.refused_source, stored.unreachable) = (None, None);
    }
    let (id, hint) = match wanted {
        WantedRelease::Nothing(line) => return Ok(ReleaseChoice::Problem(line)),
        WantedRelease::Carried => (carried::install(&releases, &facts.paths, stored)?, None),
        WantedRelease::Unverified => unverified(facts, &releases, stored)?,
        WantedRelease::Archive(archive) => {
            match archive::provide(&archive, facts, stored, proxies)? {
                Ok(id) => (id, None),
                Err(line) => {
                    // A checksum is now set, so a release installed without one no longer counts.
                    stored.fetched.take_if(|fetched| is_unverified(&fetched.source));
                    return Ok(ReleaseChoice::Problem(line));
                }
            }
        }
    };
    let (id, held_back) = unless_held_back(&releases, stored, id)?;
    Ok(ReleaseChoice::Release { id, hint: held_back.or(hint) })
}

/// The fallback release for a unit that has none while the wanted one is unavailable.
///
/// # Errors
///
/// When the release cannot be installed.
pub fn fall_back(facts: &Facts, stored: &mut StoredState) -> Result<String, Error> {
    let releases = Releases::new(facts.paths.software());
    match releases.current()? {
        Some(current) => Ok(current.id.to_string()),
        None => carried::install(&releases, &facts.paths, stored),
    }
}

/// What to do about a release that does not work here.
pub fn remedy(facts: &Facts) -> &'static str {
    match wanted(facts) {
        WantedRelease::Carried | WantedRelease::Unverified => {
            "refresh the charm to another revision, or set bin-source and source-sum"
        }
        WantedRelease::Archive(archive) if archive.is_resource => {
            "attach another resource release and set its source-sum"
        }
        WantedRelease::Archive(_) | WantedRelease::Nothing(_) => {
            "set another bin-source and source-sum"
        }
    }
}

fn wanted(facts: &Facts) -> WantedRelease {
    match (&facts.source, &facts.resource) {
        (Err(line), _) => WantedRelease::Nothing(line.clone()),
        (Ok(Source::Url { address, sum }), _) => WantedRelease::Archive(Archive {
            location: address.clone(),
            sum: sum.clone(),
            key: format!("{address} {sum}"),
            is_resource: false,
        }),
        (Ok(Source::Carried { sum: Some(sum) }), Resource::File { path, stamp }) => {
            WantedRelease::Archive(Archive {
                location: path.display().to_string(),
                sum: sum.clone(),
                key: format!("resource {stamp} {sum}"),
                is_resource: true,
            })
        }
        (Ok(Source::Carried { sum: None }), Resource::File { .. } | Resource::Unknown(_)) => {
            WantedRelease::Unverified
        }
        (Ok(Source::Carried { sum: Some(_) }), Resource::Unknown(line)) => {
            WantedRelease::Nothing(format!("resource release: {line}"))
        }
        (Ok(Source::Carried { sum: Some(_) }), Resource::None) => WantedRelease::Nothing(
            "option source-sum is set without bin-source: set bin-source too, or reset source-sum"
                .to_owned(),
        ),
        (Ok(Source::Carried { sum: None }), Resource::None) => WantedRelease::Carried,
    }
}

/// A resource without a checksum is never started. A unit that already runs one, installed by an earlier charm, keeps
/// it until the operator acts, so nothing new is trusted and nothing restarts unexpectedly.
fn unverified(
    facts: &Facts,
    releases: &Releases,
    stored: &mut StoredState,
) -> Result<(String, Option<String>), Error> {
    let how = format!("juju config {} source-sum=\"$(sha256sum FILE)\"", facts.unit.app());
    let running = stored.running.as_ref().map(|running| running.release.clone());
    let taken = stored.fetched.as_ref().filter(|fetched| is_unverified(&fetched.source));
    if let Some(id) =
        taken.map(|fetched| fetched.id.clone()).filter(|id| running.as_ref() == Some(id))
        && releases.get(&ReleaseId::new(id.as_str())?)?.is_some()
    {
        let hint = format!("running the resource release without a checksum: {how}");
        return Ok((id, Some(hint)));
    }
    let is_there = matches!(facts.resource, Resource::File { .. });
    let hint = is_there.then(|| format!("the resource release needs its checksum: {how}"));
    Ok((carried::install(releases, &facts.paths, stored)?, hint))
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
        let hint = format!("rollback-release holds {id} back until another release is configured");
        return Ok((current.id.to_string(), Some(hint)));
    }
    stored.held_back = None;
    Ok((id, None))
}
