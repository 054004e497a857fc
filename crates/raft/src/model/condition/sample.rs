//! What is measured for the judge: disks, commits, links and the peers' reports.

use std::time::Duration;

use health::VoterSet;
use tokio::time::Instant;

use super::{Condition, LogSpeed};
use crate::model::placement::BackoffLeft;

/// One member's counters and knowledge at one moment. Gathering it waits for no disk and no peer.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    pub(crate) own: u64,
    /// The leader, while its raft messages arrive; this member, while a quorum acknowledges it.
    pub(crate) leader: Option<u64>,
    /// This member leads, with or without a quorum.
    pub(crate) is_leader: bool,
    pub(crate) voters: VoterSet<u64>,
    /// This member is a voter or a replica, and its client ports are open.
    pub(crate) has_clients: bool,
    /// No restriction keeps this member from serving keys and proposing.
    pub(crate) may_write: bool,
    /// This member's leader priority.
    pub(crate) priority: u8,
    pub(crate) backoff: BackoffLeft,
    /// A membership operation is open.
    pub(crate) is_changing_members: bool,

    pub(crate) log: Disk,
    pub(crate) database: Disk,
    /// The longest fsync of the raft log that has ended since the previous sample.
    pub(crate) longest_sync: Option<Duration>,
    pub(crate) is_disk_full: bool,

    pub(crate) last_index: u64,
    pub(crate) committed: u64,
    pub(crate) applied: u64,
    /// The size of all entries that this process has appended.
    pub(crate) appended_bytes: u64,
    /// The number and size of the writes through this member that are in flight.
    pub(crate) writes: usize,
    pub(crate) write_bytes: usize,
    /// When the oldest of those writes began.
    pub(crate) oldest_write: Option<Instant>,
    /// Since when the proposals of any members have queued at this leader without a break.
    pub(crate) backlog_since: Option<Instant>,
    /// Whether the probe that has ended since the previous sample has passed.
    pub(crate) probe: Option<bool>,
    /// The same for this leader's exchange of large messages with a quorum.
    pub(crate) reach: Option<bool>,

    /// The other voters.
    pub(crate) peers: Vec<Peer>,
}

/// The writer of the raft log or of the database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Disk {
    /// Rises with every write, fsync or other step that completes.
    pub(crate) progress: u64,
    /// Writes are pending.
    pub(crate) is_busy: bool,
    /// The bytes that the current step may have to copy or free.
    pub(crate) step_bytes: u64,
}

/// What a member knows of another voter.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer {
    pub(crate) id: u64,
    pub(crate) state: PeerState,
    /// The latest echo response, however old.
    pub(crate) report: Option<Report>,
}

/// One echo response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Report {
    pub(crate) received: Instant,
    pub(crate) applied: u64,
    pub(crate) condition: Condition,
    pub(crate) log_speed: LogSpeed,
    pub(crate) priority: u8,
    pub(crate) do_writes_wait: bool,
}

/// Whether a peer's echo responses arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerState {
    Reports(Condition),
    /// The peer has no recent report, but has just accepted a connection or was only just added.
    Responds,
    /// The peer's host refuses connections, so the peer does not run.
    Down,
    /// Nothing comes back. The peer may be serving on the other side of a partition.
    Silent,
}

impl Sample {
    pub(super) fn peer(&self, id: u64) -> Option<&Peer> {
        self.peers.iter().find(|peer| peer.id == id)
    }

    /// The leader, if it is another voter.
    pub(super) fn leading_peer(&self) -> Option<&Peer> {
        self.peer(self.leader?)
    }

    /// The IDs of the peers for which `holds` is true.
    pub(super) fn peers_that(&self, holds: impl Fn(&Peer) -> bool) -> Vec<u64> {
        self.peers.iter().filter(|peer| holds(peer)).map(|peer| peer.id).collect()
    }

    /// Whether the peers for which `counts` holds are a quorum, together with this member if `own_counts`.
    pub(super) fn is_quorum(&self, own_counts: bool, counts: impl Fn(&Peer) -> bool) -> bool {
        self.voters.is_quorum(|id| {
            if *id == self.own { own_counts } else { self.peer(*id).is_some_and(&counts) }
        })
    }
}

impl Peer {
    pub(super) fn responds(&self) -> bool {
        matches!(self.state, PeerState::Reports(_) | PeerState::Responds)
    }

    /// Whether the peer has just reported a condition for which `holds` is true.
    pub(super) fn reports(&self, holds: impl Fn(Condition) -> bool) -> bool {
        matches!(self.state, PeerState::Reports(condition) if holds(condition))
    }

    /// Whether the peer can be expected to acknowledge new entries.
    pub(super) fn stores_entries(&self) -> bool {
        self.responds() && !self.reports(|condition| condition.is_log_stalled)
    }

    /// Whether the peer has a fast log and no impairment, and has applied the entries up to `due`.
    pub(super) fn keeps_up(&self, due: u64) -> bool {
        let has_caught_up = self.report.is_some_and(|report| report.applied >= due);
        has_caught_up
            && self.log_speed() == Some(LogSpeed::Fast)
            && self.reports(|condition| !condition.is_impaired())
    }

    pub(super) fn log_speed(&self) -> Option<LogSpeed> {
        Some(self.report?.log_speed)
    }
}
