//! Whether this member can serve its clients, and whether it should send them to the other members.
//!
//! [`monitor_service`] watches without writing anything. A disk that hangs shows only once something is written to
//! it, so a health check also calls the functions in [`checks`].

mod checks;
mod handover;
mod monitor;
mod peers;
mod shedding;
mod slow_writes;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use transport::shedding::Shedding;

use self::checks::Checks;
pub(crate) use self::checks::commit_when_asked;
use self::handover::Handover;
pub(crate) use self::monitor::monitor_service;
use self::peers::PeerReports;
pub(crate) use self::slow_writes::probe_while_shedding;
use crate::consensus::Shared;
use crate::model::condition::Condition;

/// A disk that completes no pending write for this long is stalled. Two election timeouts apply if they are longer.
const STALLED_AFTER_MIN: Duration = Duration::from_secs(3);

/// What a member knows of its own and its peers' ability to serve.
#[derive(Default)]
pub(crate) struct ServiceState {
    /// As the monitor last saw it.
    own: Mutex<Condition>,
    pub(super) peers: PeerReports,
    pub(crate) shedding: watch::Sender<Shedding>,
    /// Raised before `shedding` leaves [`Shedding::Off`].
    times_shed: AtomicU64,
    /// While the member sheds its clients: whether its latest probes have all passed.
    probes_pass: AtomicBool,
    handover: Handover,
    checks: Checks,
}

impl ServiceState {
    /// How often this member has begun to shed its clients.
    pub(crate) fn times_shed(&self) -> u64 {
        self.times_shed.load(Ordering::Acquire)
    }

    /// Returns once [`Self::times_shed`] is above `times_shed`.
    pub(super) async fn sheds_again(&self, times_shed: u64) {
        // The sender lives as long as this value.
        let _ = self.shedding.subscribe().wait_for(|_| self.times_shed() > times_shed).await;
    }
}

impl Shared {
    /// This member's condition. Never waits for a disk.
    pub(crate) fn condition(&self) -> Condition {
        let monitored = *self.service.own.lock();
        // The monitor of an idle single member sleeps, while another program may fill or free the disk.
        let is_disk_full = !self.has_disk_space();
        Condition { is_disk_full, serves: monitored.serves && !is_disk_full, ..monitored }
    }

    /// Whether the raft log and the database can grow.
    pub(crate) fn has_disk_space(&self) -> bool {
        self.log.has_room() && self.local.machine.backend.health() == storage::Health::Good
    }

    fn stalled_after(&self) -> Duration {
        STALLED_AFTER_MIN.max(2 * self.election_timeout)
    }
}
