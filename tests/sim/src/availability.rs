//! Checks that writes succeed whenever a quorum runs and no fault gives an excuse.

use std::time::Duration;

use crate::cluster::Cluster;
use crate::faults::Fault;
use crate::machine::clock;
use crate::server::{Role, Server};
use crate::setup::quorum;
use crate::trace;

/// The name under which the summary counts the periods of `STALL_MAX` in which only a quorum had to accept writes.
pub const RULE: &str = "minority-down";

/// How long writes may fail without an excuse.
const STALL_MAX: Duration = Duration::from_secs(25);

#[derive(Default)]
pub struct Availability {
    /// Since the cluster was last healthy, it has met only harmless faults and outages, and kept its voters.
    is_intact: bool,
    /// When failing writes last had an excuse.
    excused_at: Duration,
    /// Since when a minority has been down without an excuse for failing writes.
    minority_down_since: Option<Duration>,
}

impl Availability {
    /// For a fault that begins or ends.
    pub fn note_change(&mut self, fault: &Fault) {
        self.is_intact &= fault.is_harmless() || fault.is_outage();
    }

    /// Writes need not succeed now.
    pub fn excuse(&mut self) {
        (self.excused_at, self.minority_down_since) = (clock::now(), None);
    }

    pub fn note_healthy(&mut self) {
        self.is_intact = true;
    }

    /// `faults` are those in effect.
    pub fn check<'a>(
        &mut self,
        cluster: &Cluster,
        faults: impl Iterator<Item = &'a Fault> + Clone,
        last_acknowledged_at: Duration,
    ) -> Result<(), String> {
        faults.clone().for_each(|fault| self.note_change(fault));
        // No state of a replica is an excuse.
        let counts = |server: &&Server| !matches!(server.role, Role::Retired | Role::Replica);
        let present = || cluster.servers.iter().filter(counts);
        let (wanted, running) = (present().count(), present().filter(|it| runs(it)).count());
        // The cluster removes a member that stays down, and the quorum changes with that.
        self.is_intact &= present().all(|server| {
            server.with_member(|it| it.node.voters() == wanted && it.node.operation().is_none())
                != Some(false)
        });
        let now = clock::now();
        if running == wanted && faults.clone().all(Fault::is_harmless) {
            self.minority_down_since = None;
        } else if !self.is_intact || running < quorum(wanted) {
            self.excuse();
        } else if now > *self.minority_down_since.get_or_insert(now) + STALL_MAX {
            self.minority_down_since = None;
            trace::count(format!("rule {RULE}"));
        }
        if now > self.excused_at.max(last_acknowledged_at) + STALL_MAX {
            Err(format!(
                "no write has succeeded for {STALL_MAX:?} although {running} of {wanted} members run"
            ))
        } else {
            Ok(())
        }
    }
}

fn runs(server: &Server) -> bool {
    server.role == Role::Member && server.is_up() && server.with_member(|_| ()).is_some()
}
