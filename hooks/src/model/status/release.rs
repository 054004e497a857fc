//! Status texts about the choice and installation of a release.

use std::fmt;

use juju::UnitName;

use super::foreign::cause_in;

/// Why the unit does not run the configured release, or advice about it. A `remedy` is a [`ReleaseRemedy`].
#[derive(Debug, Clone, Copy)]
pub(crate) enum ReleaseText<'a> {
    CannotInstall {
        reason: &'a str,
    },
    ResourceIsEtcd,
    NotTriedHere {
        release: &'a str,
        unit: &'a UnitName,
        remedy: &'a str,
    },
    /// `number` is that of the last unit that has changed its release.
    Paused {
        release: &'a str,
        app: &'a str,
        number: u32,
    },
    RunsUnverifiedResource {
        app: &'a str,
    },
    ResourceNeedsChecksum {
        app: &'a str,
    },
    OtherCharmRevision {
        unit: &'a UnitName,
    },
    HeldBack {
        release: &'a str,
    },
}

/// How to replace a release that does not work, by where it came from.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ReleaseRemedy {
    Charm,
    Resource,
    Url,
}

impl ReleaseRemedy {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Charm => "refresh again, or set bin-source",
            Self::Resource => "attach another resource release",
            Self::Url => "change bin-source and source-sum",
        }
    }
}

impl fmt::Display for ReleaseText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let set_checksum = |app| format!("juju config {app} source-sum=SHA256");
        match *self {
            Self::CannotInstall { reason } => write!(f, "cannot install release: {}; check the archive and source-sum", cause_in(reason)),
            Self::ResourceIsEtcd => f.write_str(
                "resource release is a release of etcd, but this charm runs Quorate: reset source-sum",
            ),
            Self::NotTriedHere { release, unit, remedy } => write!(
                f,
                "release {release} did not become ready on {unit}: {remedy}"
            ),
            Self::Paused { release, app, number } => write!(
                f,
                "refresh to release {release} is paused after {app}/{number}: check that unit, then run resume-refresh"
            ),
            Self::RunsUnverifiedResource { app } => {
                write!(f, "the running resource has no checksum: {}", set_checksum(app))
            }
            Self::ResourceNeedsChecksum { app } => {
                write!(f, "the resource release needs its checksum: {}", set_checksum(app))
            }
            Self::OtherCharmRevision { unit } => write!(
                f,
                "charm revision differs from {unit}: run juju refresh again when agents are idle"
            ),
            Self::HeldBack { release } => {
                write!(f, "rollback-release holds {release} back until another release is configured")
            }
        }
    }
}
