//! The faults of a member that runs and responds.

use serde::{Deserialize, Serialize};

use crate::FindingKind;

/// Why a running member cannot be relied on. Ordered worst first, so a cause precedes its effects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Impairment {
    /// Writes to the raft log's disk do not complete, so the member acknowledges no entries.
    LogStalled,
    /// Writes to the database's disk do not complete.
    DatabaseStalled,
    /// The member refuses writes, because its disk is full.
    DiskFull,
    /// The member has not applied what the others applied a while ago.
    Lagging,
    /// The member sends its clients to the other members.
    Shedding,
    /// Any impairment that only a newer release knows.
    #[serde(other)]
    Unknown,
}

impl Impairment {
    /// The kind of finding for a voter with this impairment.
    pub fn kind(self) -> FindingKind {
        match self {
            Self::LogStalled => FindingKind::LogStalled,
            Self::DatabaseStalled => FindingKind::DatabaseStalled,
            Self::DiskFull => FindingKind::DiskFull,
            Self::Lagging => FindingKind::Lagging,
            Self::Shedding => FindingKind::Shedding,
            Self::Unknown => FindingKind::UnknownImpairment,
        }
    }

    /// The inverse of [`Self::kind`].
    pub fn of(kind: FindingKind) -> Option<Self> {
        match kind {
            FindingKind::LogStalled => Some(Self::LogStalled),
            FindingKind::DatabaseStalled => Some(Self::DatabaseStalled),
            FindingKind::DiskFull => Some(Self::DiskFull),
            FindingKind::Lagging => Some(Self::Lagging),
            FindingKind::Shedding => Some(Self::Shedding),
            FindingKind::UnknownImpairment => Some(Self::Unknown),
            _ => None,
        }
    }

    /// The fact, to follow a member's name: "b lags behind the other members".
    pub fn predicate(self) -> &'static str {
        match self {
            Self::LogStalled => "has a stalled raft log (WAL) disk",
            Self::DatabaseStalled => "has a stalled database disk",
            Self::DiskFull => "cannot write, because its disk is full",
            Self::Lagging => "lags behind the other members",
            Self::Shedding => "sends its clients to the other members",
            Self::Unknown => "has a fault that this release does not know",
        }
    }

    /// What to do about the member. No remedy is a flag or a command, so all front ends share these texts.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::LogStalled | Self::DatabaseStalled => "repair the disk, or replace the member",
            Self::DiskFull => "free disk space or enlarge the disk",
            Self::Lagging => "check its disk and network",
            Self::Shedding => "it serves them again within seconds of its recovery",
            Self::Unknown => "see its log",
        }
    }
}
