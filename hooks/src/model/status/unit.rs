//! Status texts about the state of the member and the health of its cluster.

use std::fmt;
use std::path::Path;

use health::Verdict;
use juju::{StorageId, UnitName};

use super::foreign::cause_in;

/// The state of the member. A `reason` explains the state, and is empty if the member gives none.
#[derive(Debug, Clone, Copy)]
pub(crate) enum UnitText<'a> {
    Healthy { voters: usize },
    Unhealthy { verdict: Verdict, voters: usize, reason: &'a str },
    Joining { reason: &'a str },
    Diverged { service: &'a str },
    CatchingUp,
    Replica,
    Starting { reason: &'a str },
    CannotStart { reason: &'a str, service: &'a str },
    Rejoining,
    NotResponding { service: &'a str },
    ServiceDown { service: &'a str },
    Removed,
    LeftWithStorage { unit: &'a UnitName },
    OtherCluster { own: &'a str, known: &'a str },
    ClusterReplaced { known: &'a str },
    ClusterLost { has_archive: bool },
    TlsFilesUnusable { reason: &'a str },
    GoalStateFails,
    OtherCannotLeave { unit: &'a UnitName },
    VotersWithoutUnit(&'a [String]),
    UnusedStorage { storage: &'a StorageId },
    ArchivedData { archive: &'a Path },
    OtherNotReady { unit: &'a UnitName },
    OtherBlocked { unit: &'a UnitName },
}

impl fmt::Display for UnitText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Healthy { voters } => write!(f, "Healthy with {}", known_peers(voters)),
            Self::Unhealthy { verdict, voters, reason } => {
                let word = if verdict == Verdict::Down { "Down" } else { "Degraded" };
                write!(f, "{word} with {}: {reason}", known_peers(voters))
            }
            Self::Replica => f.write_str("this unit is a read replica"),
            Self::Joining { reason: "" } => f.write_str("joining"),
            Self::Joining { reason } => {
                write!(
                    f,
                    "joining: {}; if this lasts, check the other units and the network",
                    cause_in(reason)
                )
            }
            Self::Diverged { service } => {
                write!(f, "histories have diverged, choose one: see journalctl -u {service}")
            }
            Self::CatchingUp => f.write_str("joining: catching up"),
            Self::Starting { reason: "" } => f.write_str("starting"),
            Self::Starting { reason } => write!(f, "starting: {}", cause_in(reason)),
            Self::CannotStart { reason, service } => {
                let cause = cause_in(reason.trim_start_matches("cannot start: "));
                write!(f, "cannot start: {cause}; see journalctl -u {service}")
            }
            Self::Rejoining => f.write_str("rejoining the cluster"),
            Self::NotResponding { service } => {
                write!(f, "the member does not respond: if this lasts, see journalctl -u {service}")
            }
            Self::ServiceDown { service } => {
                write!(f, "the service is down: see journalctl -u {service}")
            }
            Self::Removed => f.write_str("left the cluster; the unit is being removed"),
            Self::LeftWithStorage { unit } => write!(
                f,
                "left the cluster with its storage: juju attach-storage {unit} ID, or remove it"
            ),
            Self::OtherCluster { own, known } => {
                write!(
                    f,
                    "this unit's data belongs to cluster {own}, not {known}: remove this unit"
                )
            }
            Self::ClusterReplaced { known } => write!(
                f,
                "cluster {known} has replaced this unit's: check that its units are reachable"
            ),
            Self::ClusterLost { has_archive } => write!(
                f,
                "no unit has the data of this cluster{}: juju add-unit --attach-storage, or run restore",
                if has_archive { ", only an archive" } else { "" }
            ),
            Self::TlsFilesUnusable { reason } => write!(
                f,
                "the member cannot load its TLS files: {}; run action renew-certificates",
                cause_in(reason)
            ),
            Self::GoalStateFails => f.write_str(
                "goal-state fails, so removed units may be missed: see juju debug-log --replay",
            ),
            Self::OtherCannotLeave { unit } => {
                write!(f, "{unit} cannot leave: start or force-remove the units that are down")
            }
            Self::VotersWithoutUnit([name]) => {
                write!(f, "voter {name} has no unit: remove that member unless it is meant to stay")
            }
            Self::VotersWithoutUnit(names) => {
                write!(f, "{} voters have no unit: see action member-list", names.len())
            }
            Self::UnusedStorage { storage } => write!(
                f,
                "storage {storage} is unused: detach it, then juju add-unit --attach-storage {storage}"
            ),
            Self::OtherNotReady { unit } => write!(f, "waiting for {unit}"),
            Self::OtherBlocked { unit } => write!(f, "blocked by {unit}: see its status"),
            Self::ArchivedData { archive } => {
                write!(f, "archive {} may hold lost writes", archive.display())
            }
        }
    }
}

/// `1 known peer`, `3 known peers`; the member itself counts.
fn known_peers(count: usize) -> String {
    if count == 1 { "1 known peer".to_owned() } else { format!("{count} known peers") }
}
