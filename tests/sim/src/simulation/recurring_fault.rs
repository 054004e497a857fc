//! The part of a run in which one short fault recurs in a healthy cluster, and [`recurring`] judges the members.

use std::time::Duration;

use super::Simulation;
use crate::faults::recurring::RecurringFault;
use crate::machine::clock;
use crate::service::recurring::{self, Occurrence};

/// How often the fault occurs. A member that remembers earlier occurrences shows that by the third.
const OCCURRENCES: usize = 3;

impl Simulation {
    /// Lets a fault recur in a healthy cluster, and checks the members' service.
    pub fn check_recurring(&mut self, recurring: &RecurringFault) -> Result<(), String> {
        let (members, endpoints) = (self.cluster.members(), self.log_in_everywhere()?);
        let clients = self.start_go_clients(&endpoints, &recurring.fault)?;
        let (sheds_before, mut occurrences) = (self.times_shed(&members)?, Vec::new());
        for _ in 0..OCCURRENCES {
            occurrences.push(Occurrence { began_at: clock::now(), leader: self.cluster.leader() });
            self.inject(recurring.fault.clone(), Duration::MAX);
            self.run_for(recurring.lasts);
            if self.has_ended_early(&recurring.fault) {
                return Err("a blocked task has ended the fault".to_owned());
            }
            self.end_faults();
            self.run_for(recurring.calm);
        }
        recurring::check_clients(recurring, &occurrences, &clients)?;
        for (server, times) in self.times_shed_since(&sheds_before)? {
            recurring::check_shedding(recurring, &occurrences, server, times)?;
        }
        self.check_voters(&members)
    }
}
