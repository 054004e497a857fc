//! The part of the handle that tells whether this member can serve its clients.

use std::sync::atomic::Ordering;
use std::time::Duration;

use api::Error;
use store::MemberId;
use tokio::sync::watch;
use transport::shedding::Shedding;

use super::Node;
use crate::model::condition::Condition;

impl Node {
    /// This member's condition as far as it is known without a write. Never waits for a disk.
    pub fn condition(&self) -> Condition {
        self.shared.condition()
    }

    /// The condition that another member has just reported; `None` if it is silent.
    pub fn peer_condition(&self, id: MemberId) -> Option<Condition> {
        self.shared.peer_condition(id.0)
    }

    /// Whether a peer has just reported that it leads. [`Self::call_leader`] then works although this member has no leader.
    pub fn hears_of_leader(&self) -> bool {
        self.shared.service.peers.reported_leader().is_some()
    }

    /// Whether the raft log and the database can grow.
    pub fn has_disk_space(&self) -> bool {
        self.shared.has_disk_space()
    }

    /// How long a request may wait for the cluster: as in etcd, 5 s and two election timeouts.
    pub fn request_timeout(&self) -> Duration {
        self.shared.request_timeout
    }

    /// Whether the disks of member `id`, which may be this member, can store the entries so far and `further_bytes` more,
    /// and keep their reserve. A cautious estimate, which the member's next report corrects. True before its first report.
    pub fn has_headroom(&self, id: MemberId, further_bytes: u64) -> bool {
        self.shared.has_headroom(id.0, further_bytes)
    }

    /// Commits an entry that changes nothing through this member, which makes every member write to its disks. A
    /// success stands for one second.
    ///
    /// # Errors
    /// Those of a proposal; [`Error::Timeout`] after five seconds, or at once if too many raft logs are stalled.
    pub async fn check_commit(&self) -> Result<(), Error> {
        self.shared.check_commit().await
    }

    /// Returns this member's condition once both disks have completed a pending write or count as stalled, which takes
    /// less than four seconds with the default election timeout. Call it after [`Self::check_commit`] on any member.
    pub async fn check_disks(&self) -> Condition {
        self.shared.check_disks().await
    }

    /// Follows whether this member sends its clients to the other members.
    pub fn shedding(&self) -> watch::Receiver<Shedding> {
        self.shared.service.shedding.subscribe()
    }

    /// Which calls this member sends to the other members now.
    pub fn shedding_now(&self) -> Shedding {
        *self.shared.service.shedding.borrow()
    }

    /// Whether this member sends its clients to the other members now.
    pub fn is_shedding(&self) -> bool {
        self.shedding_now() != Shedding::Off
    }

    /// Whether this member is a follower, and another voter serves. The follower then gets that voter's writes, whatever
    /// it does with its own.
    pub fn another_voter_serves(&self) -> bool {
        if self.leadership.borrow().is_self {
            return false;
        }
        let serves = |voter| self.shared.peer_condition(voter).is_some_and(|it| it.serves);
        self.shared.membership().voter_ids().any(serves)
    }

    /// How often this process has begun to send its clients to the other members.
    pub fn times_shed(&self) -> u64 {
        self.shared.service.times_shed.load(Ordering::Relaxed)
    }
}
