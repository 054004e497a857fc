//! Which release the options and the resource ask for, and whether this unit may change to it. Pure.

use juju::UnitName;

use super::refresh::pause_message;
use crate::model::facts::Facts;
use crate::model::options::source::Source;
use crate::model::plan::Run;
use crate::model::stored_state::{Resource, StoredState};
use crate::model::trial;

/// What the options and the resource ask for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WantedRelease {
    Carried,
    Archive(Archive),
    /// A resource is or may be attached, but no checksum is configured.
    Unverified,
    Nothing(String),
}

pub(super) fn decide(facts: &Facts) -> WantedRelease {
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

/// What to do about a release that does not work here.
pub(super) fn remedy(facts: &Facts) -> &'static str {
    match decide(facts) {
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

/// The message for a release that failed on another unit before this unit has joined. This unit then starts with a working
/// release.
pub(super) fn failed_before_first_start(
    facts: &Facts,
    stored: &StoredState,
    run: &Run,
    release: &str,
) -> Option<String> {
    let is_carried = stored.carried.as_ref().is_some_and(|carried| carried.id == release);
    // A unit may start before Juju shows it the other units.
    let is_new = stored.running.is_none() || run.claim.data.cluster_id.is_none();
    let unit = failed_at(facts, run, release).filter(|_| is_new && !is_carried)?;
    Some(format!(
        "release {release} did not become ready on {unit} and is not tried here: {}",
        remedy(facts)
    ))
}

/// The release to keep and the status message, while the change to `release` is paused. A release that failed on another
/// unit is refused instead, because resuming would not help.
pub(super) fn pause(facts: &Facts, run: &Run, release: &str) -> Option<(String, String)> {
    let message =
        pause_message(facts, release).filter(|_| failed_at(facts, run, release).is_none())?;
    Some((facts.stored.running.as_ref()?.release.clone(), message))
}

fn failed_at(facts: &Facts, run: &Run, release: &str) -> Option<UnitName> {
    trial::failed_at(facts.peer.as_ref()?, &trial::name(release, &run.settings.options))
}
