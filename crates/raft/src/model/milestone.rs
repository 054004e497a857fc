//! The steps that replace or give up a member's data, as typed events for the simulator's rules.

use std::sync::OnceLock;

/// Never set in a real member.
static OBSERVER: OnceLock<fn(Milestone)> = OnceLock::new();

/// A step of joining or of a recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Milestone {
    /// This member has become the only member of a new cluster.
    Recovered {
        /// The ID of the superseded cluster.
        parent: u64,
        /// The last revision of that cluster that was kept.
        last_revision: i64,
    },
    /// A recovery has built a new data directory from this member's data, and has archived the old directory.
    Replaced {
        /// The cluster ID of the archive.
        parent: u64,
        /// The cluster ID of the new directory.
        cluster: u64,
    },
    /// A leader has granted this member's join request.
    Admitted,
    /// The data of the directory's former member was archived.
    Archived,
    /// All disks seem lost, and this member recreates the cluster if that lasts.
    Recreating,
}

impl Milestone {
    /// Calls `observer` for every later milestone in this process. Only the first call has an effect.
    pub fn observe(observer: fn(Self)) {
        let _ = OBSERVER.set(observer);
    }

    pub(crate) fn announce(self) {
        if let Some(observer) = OBSERVER.get() {
            observer(self);
        }
    }
}
