//! What the judge returns.

use transport::shedding::Shedding;

use super::{Condition, LogSpeed};

/// A member's condition, and what the guard should do about it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) condition: Condition,
    pub(crate) log_speed: LogSpeed,
    /// So many voters have a stalled raft log that the rest are no quorum.
    pub(crate) do_stalled_logs_block_commits: bool,
    /// A write through this member has waited for longer than a commit may take.
    pub(crate) do_writes_wait: bool,
    pub(crate) shedding: Shedding,
    /// Commit and sync an empty entry, unless such a probe is running.
    pub(crate) wants_probe: bool,
    /// Exchange large messages with a quorum, unless such an exchange is running.
    pub(crate) wants_reach: bool,
    /// Transfer leadership now. Only one verdict has this order.
    pub(crate) handover: Option<Handover>,
    /// Start no election, so that another member wins although this one has the longest log.
    pub(crate) stands_aside: bool,
}

/// An order to transfer leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Handover {
    pub(crate) cause: HandoverCause,
    /// The voters that would lead no better.
    pub(crate) unfit: Vec<u64>,
    /// The size of the entries that wait for their commit. A successor must show that it can send as much.
    pub(crate) waiting_bytes: u64,
}

/// Why a leader hands over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HandoverCause {
    /// Its raft log completes no write.
    StalledLog,
    /// Its raft log has had a long run of slow fsyncs.
    SlowLog,
    /// Its entries or the followers' writes wait, although the followers report sound disks.
    BlockedCommits,
    /// A voter with a higher leader priority has been well for a while.
    Priority,
}
