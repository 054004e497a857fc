//! Which release the options and the resource ask for, and whether this unit may change to it. Pure.

use juju::UnitName;

use super::error::UnavailableRelease;
use super::refresh::{PauseVerdict, pause_verdict};
use crate::model::facts::Facts;
use crate::model::options::source::Source;
use crate::model::plan::Run;
use crate::model::status::{ReleaseRemedy, ReleaseText};
use crate::model::stored_state::{Resource, StoredState};
use crate::model::trial;

/// What the options and the resource ask for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WantedRelease {
    Carried,
    Archive(Archive),
    /// A resource is or may be attached, but no checksum is configured.
    Unverified,
    Nothing(UnavailableRelease),
}

pub(super) fn decide(facts: &Facts) -> WantedRelease {
    match (&facts.source, &facts.resource) {
        (Err(error), _) => WantedRelease::Nothing(UnavailableRelease::InvalidSource(error.clone())),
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
                key: resource_key(stamp, sum),
                is_resource: true,
            })
        }
        (Ok(Source::Carried { sum: None }), Resource::File { .. } | Resource::Unknown(_)) => {
            WantedRelease::Unverified
        }
        (Ok(Source::Carried { sum: Some(_) }), Resource::Unknown(line)) => {
            WantedRelease::Nothing(UnavailableRelease::UnreadableResource { reason: line.clone() })
        }
        (Ok(Source::Carried { sum: Some(_) }), Resource::None) => {
            WantedRelease::Nothing(UnavailableRelease::ChecksumWithoutArchive)
        }
        (Ok(Source::Carried { sum: None }), Resource::None) => WantedRelease::Carried,
    }
}

/// The [`Archive::key`] of the resource.
pub(super) fn resource_key(stamp: &str, sum: &str) -> String {
    format!("resource {stamp} {sum}")
}

/// What to do about a release that does not work here.
pub(super) fn remedy(facts: &Facts) -> &'static str {
    let remedy = match decide(facts) {
        WantedRelease::Carried | WantedRelease::Unverified => ReleaseRemedy::Charm,
        WantedRelease::Archive(archive) if archive.is_resource => ReleaseRemedy::Resource,
        WantedRelease::Archive(_) | WantedRelease::Nothing(_) => ReleaseRemedy::Url,
    };
    remedy.as_str()
}

/// The value for [`StoredState::rejected`], which outlasts the two records that a change of the options clears.
pub(super) fn rejected_release(stored: &StoredState) -> Option<String> {
    let failure = stored.refused.as_ref().filter(|one| !one.is_for_ports && !one.is_inconclusive);
    let failed = failure.map(|one| &one.generation.release);
    let running = stored.running.as_ref().map(|running| &running.release);
    let mut candidates = failed.into_iter().chain(&stored.held_back).chain(&stored.rejected);
    candidates.find(|id| Some(*id) != running).cloned()
}

/// A release archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Archive {
    /// URL or path.
    pub location: String,
    /// Expected checksum.
    pub sum: String,
    /// Identifies the archive in the stored state.
    pub key: String,
    /// True for the resource, false for `bin-source`.
    pub is_resource: bool,
}

/// Whether a unit that has not joined yet may start with a release.
pub(super) enum FirstStartVerdict {
    Proceed,
    /// Start with a working release instead, and show this message.
    FailedElsewhere(String),
}

/// Keeps a new unit from starting with a release that failed on another unit. The bundled release is always allowed.
pub(super) fn first_start_verdict(
    facts: &Facts,
    stored: &StoredState,
    run: &Run,
    release: &str,
) -> FirstStartVerdict {
    // A unit may start before Juju shows it the other units, so having run is not enough.
    let has_joined = stored.running.is_some() && run.claim.data.cluster_id.is_some();
    if has_joined {
        return FirstStartVerdict::Proceed;
    }
    let is_bundled = stored.carried.as_ref().is_some_and(|carried| carried.id == release);
    if is_bundled {
        return FirstStartVerdict::Proceed;
    }
    let Some(unit) = failed_at(facts, run, release) else { return FirstStartVerdict::Proceed };
    let text = ReleaseText::NotTriedHere { release, unit: &unit, remedy: remedy(facts) };
    FirstStartVerdict::FailedElsewhere(text.to_string())
}

/// Whether the change to `release` is paused. A release that failed on another unit is not paused, because resuming
/// would not help: the rollout refuses that release.
pub(super) fn pause(facts: &Facts, run: &Run, release: &str) -> PauseVerdict {
    if failed_at(facts, run, release).is_some() {
        return PauseVerdict::Proceed;
    }
    pause_verdict(facts, release)
}

fn failed_at(facts: &Facts, run: &Run, release: &str) -> Option<UnitName> {
    let change = trial::name(release, &run.settings.options);
    trial::failed_at(facts.peer.as_ref()?, &change, |unit| facts.is_replica(unit))
}
