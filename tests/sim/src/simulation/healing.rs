//! The end of a run: all faults end, the cluster heals by itself or with the operator's help, and every promise is checked.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use futures::FutureExt;
use tokio::task::JoinHandle;

use super::careless::CarelessOperator;
use super::{OBSERVE_EVERY_MS, STEADY, Simulation, is_multiple};
use crate::damage::EXCUSED_RUN;
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::operator::advice::Visit;
use crate::server::{Role, Server};
use crate::{backup_store, health, trace};

/// How long the cluster may take to heal once no fault is in effect.
const HEALING_MAX: Duration = Duration::from_secs(400);

/// Where an operator may be needed: how long the cluster is left alone first, and the pause between attempts.
const OPERATOR_DELAY: Duration = Duration::from_secs(60);
const OPERATOR_PAUSE: Duration = Duration::from_secs(20);

/// After this long, a cluster that the operator has no means to heal is given up.
const WAITING_MAX: Duration = Duration::from_secs(160);

/// How long a member may shed its clients in a healed cluster. A slow fsync can long outlast its fault.
const SHEDDING_MAX: Duration = Duration::from_secs(70);

/// How long the last leases take to expire and the members to apply the last entries.
const SETTLING_MAX: Duration = Duration::from_secs(40);

/// How a run ends without a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Healed,
    /// Neither an intact copy nor a backup is left, and the cluster says so.
    WaitsForOperator,
}

impl Simulation {
    /// Ends all faults, lets the cluster heal, and checks every promise.
    pub fn finish(&mut self) -> Result<Ending, String> {
        let ending = self.heal_and_check();
        if self.damage.has_excused() || ending == Ok(Ending::WaitsForOperator) {
            trace::count(EXCUSED_RUN);
        }
        ending
    }

    fn heal_and_check(&mut self) -> Result<Ending, String> {
        let mut ending = self.heal();
        let careless = self.plan.has_careless_operator.then(|| CarelessOperator::new(self));
        if ending == Ok(Ending::Healed)
            && self.damage.is_sound()
            && let Some(disaster) = self.plan.disaster
        {
            self.check_record()?;
            disaster.strike(self)?;
            ending = self.heal();
        }
        if ending == Ok(Ending::Healed) {
            self.cluster.servers.iter().for_each(|server| _ = server.hardware.disk.enlarge());
            self.await_service()?;
            if self.plan.owes_lasting_fault && self.damage.is_sound() {
                self.endure_random_fault()?;
                ending = self.heal();
            }
        }
        if ending == Ok(Ending::Healed) {
            self.cluster.members_and_replicas().into_iter().try_for_each(|id| self.read_all(id))?;
            self.check_limits()?;
            careless.map_or(Ok(()), |operator| operator.work(self))?;
        }
        self.clients.set_read_only(true);
        self.run_for(STEADY);
        self.run_until(SETTLING_MAX, |it| {
            is_multiple(OBSERVE_EVERY_MS) && health::compare_data(&it.cluster).is_ok()
        });
        let data = health::compare_data(&self.cluster).and_then(|()| self.check_final_state());
        self.check_record().and(data).and(ending)
    }

    /// An open fork or undetected disk damage may leave the members with different limits.
    fn check_limits(&mut self) -> Result<(), String> {
        if !self.damage.is_sound() {
            return Ok(());
        }
        let Some(check) = self.clients.check_limits(self.cluster.members()) else { return Ok(()) };
        self.complete(check).map_err(|error| format!("in the final check of the limits: {error:#}"))
    }

    fn check_final_state(&mut self) -> Result<(), String> {
        let members =
            if self.is_healthy() { self.cluster.members_and_replicas() } else { Vec::new() };
        members.into_iter().try_for_each(|server| {
            self.complete(self.clients.check_final_state(server))
                .map_err(|error| format!("at the end, on server {server}: {error:#}"))
        })
    }

    pub(super) fn heal(&mut self) -> Result<Ending, String> {
        self.end_faults();
        let began = clock::now();
        let is_healed = |it: &Self| {
            it.is_healthy() && it.clients.record().last_acknowledged_at + STEADY > clock::now()
        };
        while !self.run_until(OPERATOR_PAUSE, is_healed) {
            self.clients.record().first_violation()?;
            let elapsed = clock::now() - began;
            if elapsed >= WAITING_MAX && self.is_beyond_repair() {
                let waits = health::waits(&self.cluster);
                waits.iter().for_each(|(kind, _)| trace::count(format!("wait {kind}")));
                return Ok(Ending::WaitsForOperator);
            }
            if elapsed >= HEALING_MAX {
                return Err(self.explain_failure());
            }
            if let Some(elapsed) = elapsed.checked_sub(OPERATOR_DELAY) {
                self.visit(elapsed)?;
            }
        }
        self.await_service()?;
        Ok(Ending::Healed)
    }

    /// Runs a healed cluster until no member sheds its clients, except one whose disk is too small.
    pub fn await_service(&mut self) -> Result<(), String> {
        let shedding = |simulation: &Self| {
            let mut servers = simulation.cluster.servers.iter();
            let sheds =
                |server: &&Server| health::sheds(server) && !server.hardware.disk.has_size();
            servers.find(sheds).map(|server| server.label.clone())
        };
        self.run_until(SHEDDING_MAX, |it| shedding(it).is_none());
        shedding(self).map_or(Ok(()), |label| {
            Err(format!(
                "{label} still sheds its clients {SHEDDING_MAX:?} after the cluster has healed"
            ))
        })
    }

    pub(super) fn visit(&mut self, elapsed: Duration) -> Result<(), String> {
        if !self.damage.may_need_operator {
            return Ok(());
        }
        let holders = self.holders();
        let (cluster, damage) = (&mut self.cluster, &mut self.damage);
        Visit { cluster, damage, holders, elapsed }.follow_advice()
    }

    /// Whether no data is left, and a member reports that.
    fn is_beyond_repair(&self) -> bool {
        let has_exited = |it: &Server| it.role == Role::Member && it.exit_error.is_some();
        let is_reported =
            self.cluster.servers.iter().any(has_exited) || !health::waits(&self.cluster).is_empty();
        let has_data = !self.holders().is_empty() || backup_store::newest_intact().is_some();
        self.damage.may_need_operator && is_reported && !has_data
    }

    fn explain_failure(&self) -> String {
        let cause = health::check(&self.cluster).err().unwrap_or("no write succeeds".to_owned());
        format!(
            "the cluster has not healed {HEALING_MAX:?} after the last fault: {cause}; intact copies on the \
             servers {:?}; waits: {:?}",
            self.holders().keys(),
            health::waits(&self.cluster)
        )
    }

    /// The servers with an intact copy, each with its revision.
    fn holders(&self) -> BTreeMap<MachineId, i64> {
        let members = self.rules.intact_members(&self.cluster, &self.damage);
        members.into_iter().map(|(id, _)| (id, self.rules.last_revision(id))).collect()
    }

    /// Reads every key from one server.
    pub fn read_all(&mut self, server: MachineId) -> Result<(), String> {
        self.complete(self.clients.read_all(server)).map_err(|error| {
            format!("the healed member on server {server} cannot be read: {error:#}")
        })
    }

    /// Runs the simulation until a task of the clients has ended, and returns its result.
    pub(super) fn complete<T>(&mut self, task: JoinHandle<anyhow::Result<T>>) -> anyhow::Result<T> {
        self.run_until(SETTLING_MAX, |_| task.is_finished());
        task.now_or_never().context("timed out")??
    }
}
