//! A cluster with its clients and the faults in effect, advanced tick by tick.

mod disaster;
mod plan;

use std::time::Duration;

use anyhow::Context;
use futures::FutureExt;
use tokio::task::JoinHandle;

use self::disaster::SMALL_DISK_FREE_BYTES;
use self::plan::Plan;
use crate::availability::Availability;
use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::damage::{Conditions, Damage, EXCUSED_RUN};
use crate::events::{self, Event};
use crate::faults::{Fault, Repair};
use crate::known_faults::KnownFault;
use crate::machine::clock::{self, TICK};
use crate::machine::network::MachineId;
use crate::operator::restore;
use crate::progress::Progress;
use crate::rules::{Facts, Rules};
use crate::server::{Role, Server};
use crate::setup::{Platform, Setup};
use crate::{health, known_faults, operator, trace};

/// How often the members' status is read, and how often the operator acts.
const OBSERVE_EVERY_MS: u128 = 100;
const OPERATE_EVERY_MS: u128 = 2000;

/// The cluster counts as healthy once it has been so for this long.
const STEADY: Duration = Duration::from_secs(3);

/// The effects of a fault, such as a member that lags, last this long after its end.
const AFTERMATH: Duration = Duration::from_secs(10);

/// How long the cluster may take to heal once no fault is in effect.
const HEALING_MAX: Duration = Duration::from_secs(400);

/// Where an operator may be needed: how long the cluster is left alone first, and the pause between attempts.
const OPERATOR_DELAY: Duration = Duration::from_secs(60);
const OPERATOR_PAUSE: Duration = Duration::from_secs(20);

/// A restore is the operator's last resort, after several attempts to recover.
const RESTORE_DELAY: Duration = Duration::from_secs(120);

/// After this long, a cluster that asks for an operator is no longer expected to heal.
const WAITING_MAX: Duration = Duration::from_secs(160);

/// How long the last leases take to expire and the members to apply the last entries.
const SETTLING_MAX: Duration = Duration::from_secs(40);

pub struct Simulation {
    pub cluster: Cluster,
    pub clients: Clients,
    pub damage: Damage,
    plan: Plan,
    availability: Availability,
    rules: Rules,
    progress: Progress,
    active: Vec<ActiveFault>,
    /// When a fault other than a lying disk last began or ended.
    disturbed_at: Duration,
    /// When a fault other than the removal of a member was last in effect.
    faulty_at: Duration,
    healthy_since: Option<Duration>,
}

struct ActiveFault {
    fault: Fault,
    until: Duration,
    repair: Repair,
}

/// How a run ends without a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Healed,
    /// The faults exceeded what the cluster can repair, and it says so.
    WaitsForOperator,
    /// A known fault has left nothing to check.
    KnownFault,
}

impl Simulation {
    /// The simulation lasts as long as its process: a simulated process cannot simply be dropped.
    pub fn start(setup: Setup) -> &'static mut Self {
        trace::note(setup.to_string());
        events::start();
        let cluster = Cluster::new(setup);
        let clients = Clients::start(&cluster);
        Box::leak(Box::new(Self {
            cluster,
            clients,
            damage: Damage::default(),
            plan: Plan::default(),
            availability: Availability::default(),
            rules: Rules::default(),
            progress: Progress::default(),
            active: Vec::new(),
            disturbed_at: Duration::ZERO,
            faulty_at: Duration::ZERO,
            healthy_since: None,
        }))
    }

    /// As [`Self::start`], with a random [`Plan`].
    pub fn start_random(setup: Setup) -> &'static mut Self {
        let plan = Plan::random(&setup);
        let simulation = Self::start(setup);
        trace::note(format!("{plan:?}"));
        simulation.plan = plan;
        simulation.cluster.has_log_disks = plan.has_log_disks;
        for server in simulation.cluster.servers.iter().filter(|_| plan.has_small_disks) {
            server.hardware.disk.shrink(&server.data_dir(), SMALL_DISK_FREE_BYTES);
        }
        simulation
    }

    /// Starts a fault that ends after `duration`, or with [`Self::end_faults`].
    pub fn inject(&mut self, fault: Fault, duration: Duration) {
        trace::count(format!("fault {}", fault.kind()));
        trace::note(format!("fault begins: {fault:?}"));
        if self.plan.may_excuse && changes_disks(&fault) {
            self.check_before_excuse();
        }
        let known = self.cluster.servers.len();
        let repair = fault.clone().inject(&mut self.cluster, &mut self.damage);
        let mut record = self.clients.record();
        match &fault {
            Fault::WipeDisk(ids) => ids.iter().for_each(|id| record.raise_floor(*id)),
            Fault::ScaleOut(_) => {
                (known..self.cluster.servers.len()).for_each(|id| record.raise_floor(id))
            }
            _ => {}
        }
        drop(record);
        self.note_change(&fault);
        self.active.push(ActiveFault {
            fault,
            until: clock::now().saturating_add(duration),
            repair,
        });
        self.clients.follow(&self.cluster);
    }

    /// Whether `fault` can begin now. A swap is undone by swapping again, so its disks must stay as they are.
    pub fn admits(&self, fault: &Fault) -> bool {
        if !self.plan.may_excuse && !self.needs_no_excuse(fault) {
            return false;
        }
        let conflict = |one: &Fault, other: &Fault| {
            matches!(one, Fault::SwapDisks(..)) && changes_disks(other)
        };
        !self.active.iter().any(|it| conflict(&it.fault, fault) || conflict(fault, &it.fault))
    }

    /// Whether every promise is expected to hold if `fault` begins now. [`Damage`] still judges what really happens.
    fn needs_no_excuse(&self, fault: &Fault) -> bool {
        let is_rolling_back =
            self.active.iter().any(|it| matches!(it.fault, Fault::RollBackDisk(_)));
        if is_rolling_back || self.damage.has_undetected_disk() {
            return false;
        }
        let (setup, conditions) = (&self.cluster.setup, self.conditions());
        let can_lose = |ids: &[MachineId]| {
            (self.damage.was_healthy || !setup.has_witness)
                && self.damage.can_spare_all(&self.cluster, ids)
        };
        match fault {
            Fault::RollBackDisk(id) | Fault::FlipBit(id) => {
                self.is_healthy() && conditions.is_calm && can_lose(&[*id])
            }
            Fault::CopyDisk(_) => {
                self.is_healthy()
                    && conditions.is_network_prompt
                    && self.cluster.members().len() > 1
            }
            Fault::WipeDisk(ids) => can_lose(ids),
            Fault::RemoveMember { whom, .. } => can_lose(&[*whom]),
            Fault::SwapDisks(one, other) => *one < setup.size && *other < setup.size,
            // A pod that cannot leave is deleted with its data.
            Fault::ScaleIn(ids) if setup.platform == Platform::Pods => {
                self.is_healthy() || can_lose(ids)
            }
            _ => true,
        }
    }

    /// A fault cannot affect the responses that clients have already had, so its excuse must not cover them.
    fn check_before_excuse(&self) {
        if self.damage.is_whole() && !self.damage.may_fork {
            let mut record = self.clients.record();
            let outcome = record.check(&self.damage);
            outcome.unwrap_or_else(|violation| record.violation(violation));
        }
    }

    pub fn end_faults(&mut self) {
        self.end_faults_due(Duration::MAX);
    }

    pub fn run_for(&mut self, duration: Duration) {
        self.run_until(duration, |_| false);
    }

    /// Returns whether `is_done` became true within `limit`.
    pub fn run_until(&mut self, limit: Duration, mut is_done: impl FnMut(&Self) -> bool) -> bool {
        let deadline = clock::now() + limit;
        while !is_done(self) {
            if clock::now() >= deadline {
                return false;
            }
            self.tick();
        }
        true
    }

    pub fn is_healthy(&self) -> bool {
        self.healthy_since.is_some_and(|since| clock::now() - since >= STEADY)
    }

    /// Ends all faults, lets the cluster heal, and checks every promise.
    pub fn finish(&mut self) -> Result<Ending, String> {
        let ending = self.heal_and_check();
        if self.damage.may_lose_writes || ending == Ok(Ending::WaitsForOperator) {
            trace::count(EXCUSED_RUN);
        }
        ending
    }

    fn heal_and_check(&mut self) -> Result<Ending, String> {
        self.end_faults();
        let mut ending = self.heal();
        if ending == Ok(Ending::Healed)
            && self.damage.is_sound()
            && let Some(disaster) = self.plan.disaster
        {
            self.clients.record().check(&self.damage)?;
            if let Some(ending) = disaster.strike(self)? {
                return Ok(ending);
            }
            self.end_faults();
            ending = self.heal();
        }
        if ending == Ok(Ending::Healed) {
            self.cluster.members().into_iter().try_for_each(|id| self.read_all(id))?;
        }
        self.clients.set_read_only(true);
        self.run_for(STEADY);
        self.run_until(SETTLING_MAX, |it| {
            is_multiple(OBSERVE_EVERY_MS) && health::compare_data(&it.cluster).is_ok()
        });
        self.clients.record().check(&self.damage)?;
        health::compare_data(&self.cluster)?;
        if self.is_healthy() && !self.damage.may_fork {
            self.check_final_state()?;
        }
        ending
    }

    fn check_final_state(&mut self) -> Result<(), String> {
        for server in self.cluster.members() {
            let checking = self.clients.check_final_state(server, self.damage.may_lose_writes);
            self.complete(checking)
                .map_err(|error| format!("at the end, on server {server}: {error:#}"))?;
        }
        self.clients.record().check(&self.damage)
    }

    fn heal(&mut self) -> Result<Ending, String> {
        let began = clock::now();
        let is_healed = |it: &Self| {
            it.is_healthy() && it.clients.record().last_acknowledged_at + STEADY > clock::now()
        };
        while !self.run_until(OPERATOR_PAUSE, is_healed) {
            let elapsed = clock::now() - began;
            if !self.damage.may_need_operator
                && elapsed >= OPERATOR_DELAY
                && let Some(wait) = known_faults::move_blocked_by_loss(&self.cluster, &self.damage)
            {
                KnownFault::MovedMemberAndLostDisk.record(&wait);
                self.damage.allow_operator("a known fault blocks a move");
            }
            let waits = health::waits(&self.cluster);
            let has_refusal = self
                .cluster
                .servers
                .iter()
                .any(|it| it.role == Role::Member && it.exit_error.is_some());
            // The alarm for a fork stays until an operator clears it.
            let has_alarm = self.damage.may_fork
                && self
                    .cluster
                    .servers
                    .iter()
                    .any(|it| it.with_member(|it| it.applied.is_corrupt()) == Some(true));
            if self.damage.may_need_operator
                && elapsed >= WAITING_MAX
                && !self.must_heal()
                && (has_refusal || has_alarm || !waits.is_empty())
            {
                waits.iter().for_each(|(kind, _)| trace::count(format!("wait {kind}")));
                return Ok(Ending::WaitsForOperator);
            }
            if elapsed >= HEALING_MAX {
                let cause =
                    health::check(&self.cluster).err().unwrap_or("no write succeeds".to_owned());
                return Err(format!(
                    "the cluster has not healed {HEALING_MAX:?} after the last fault: {cause}; intact copies on the \
                     servers {:?}; waits: {waits:?}",
                    self.holders()
                ));
            }
            if self.damage.may_need_operator && elapsed >= OPERATOR_DELAY {
                self.follow_advice(elapsed)?;
            }
        }
        Ok(Ending::Healed)
    }

    fn follow_advice(&mut self, elapsed: Duration) -> Result<(), String> {
        let holders = self.holders();
        operator::repair_disks(&mut self.cluster, &mut self.damage, &holders)?;
        if elapsed >= RESTORE_DELAY && self.may_restore() {
            operator::restore_if_advised(&mut self.cluster, &mut self.damage);
        }
        operator::follow_advice(&mut self.cluster, elapsed > OPERATOR_DELAY);
        Ok(())
    }

    /// Whether the operator has the means to heal the cluster: a running survivor, or a snapshot. `quorate recover` on a
    /// stopped member and the resolution of a fork are not simulated.
    fn must_heal(&self) -> bool {
        let runs = |id: MachineId| self.cluster.servers[id].with_member(|_| ()).is_some();
        let has_means =
            self.holders().into_iter().any(runs) || self.may_restore() || self.damage.is_restored;
        self.plan.demands_healing
            && has_means
            && !self.damage.may_fork
            && !self.damage.has_renamed_disk
    }

    /// The servers with an intact copy.
    fn holders(&self) -> Vec<MachineId> {
        self.rules
            .intact_members(&self.cluster, &self.damage)
            .into_iter()
            .map(|(id, _)| id)
            .collect()
    }

    /// Whether a snapshot is all that is left of the cluster.
    fn may_restore(&self) -> bool {
        self.damage.may_lose_writes
            && !self.damage.is_restored
            && self.holders().is_empty()
            && restore::has_snapshot()
    }

    /// In a run that may lose every copy, the operator saves one snapshot at the first quiet moment.
    fn back_up(&self) {
        let is_due = self.plan.may_excuse
            && self.cluster.setup.is_self_healing
            && self.active.is_empty()
            && self.is_healthy()
            && self.damage.is_sound()
            && !restore::has_snapshot();
        if is_due
            && let Some(leader) = self.cluster.leader()
            && let Err(error) = restore::save_snapshot(&self.cluster.servers[leader])
        {
            self.clients.record().violation(format!("cannot save a snapshot: {error:#}"));
        }
    }

    /// Reads every key from one server.
    pub fn read_all(&mut self, server: MachineId) -> Result<(), String> {
        self.complete(self.clients.read_all(server)).map_err(|error| {
            format!("the healed member on server {server} cannot be read: {error:#}")
        })
    }

    /// Runs the simulation until a task of the clients has ended, and returns its result.
    fn complete(&mut self, task: JoinHandle<anyhow::Result<()>>) -> anyhow::Result<()> {
        self.run_until(SETTLING_MAX, |_| task.is_finished());
        task.now_or_never().context("timed out")??
    }

    fn tick(&mut self) {
        self.clients.tick();
        self.cluster.tick();
        clock::advance();
        self.end_faults_due(clock::now());
        if is_multiple(OBSERVE_EVERY_MS) {
            self.observe();
        }
        if is_multiple(OPERATE_EVERY_MS) {
            operator::continue_scale_in(&mut self.cluster, &mut self.damage);
            self.clients.follow(&self.cluster);
        }
    }

    fn observe(&mut self) {
        known_faults::work_around_exits(&mut self.cluster);
        let is_healthy = health::check(&self.cluster).is_ok();
        self.healthy_since = is_healthy.then(|| self.healthy_since.unwrap_or(clock::now()));
        let (conditions, is_healthy) = (self.conditions(), self.is_healthy());
        self.damage.observe(&self.cluster, conditions, is_healthy);
        for fault in &self.active {
            if let Fault::SwapDisks(one, other) = fault.fault {
                self.damage.judge_swap(&self.cluster, [one, other]);
            }
        }
        self.back_up();
        self.check_availability();
        self.check_copies();
        self.check_rules();
        self.check_late_leases();
        self.check_progress();
    }

    fn conditions(&self) -> Conditions {
        let is_settled = clock::now() >= self.disturbed_at + AFTERMATH;
        let mut faults = self.active.iter().map(|it| &it.fault);
        Conditions {
            is_calm: is_settled && faults.clone().all(is_silent),
            is_network_prompt: !faults.any(|it| matches!(it, Fault::Delay(..) | Fault::DnsDown)),
        }
    }

    fn check_progress(&mut self) {
        // A rollback acts only when it ends, and a removal only when it begins.
        let is_idle = |it: &ActiveFault| {
            it.fault.is_harmless() && !matches!(it.fault, Fault::SlowDisk(..))
                || matches!(it.fault, Fault::RollBackDisk(_) | Fault::RemoveMember { .. })
        };
        if self.damage.may_need_operator || !self.active.iter().all(is_idle) {
            self.progress.interrupt();
        } else if let Err(violation) = self.progress.check(&self.cluster) {
            self.clients.record().violation(violation);
        }
    }

    fn check_late_leases(&self) {
        let mut record = self.clients.record();
        let is_slow = self.active.iter().any(|it| {
            matches!(it.fault, Fault::SlowDisk(..) | Fault::FullDisk(_) | Fault::Delay(..))
        });
        // This recovery keeps the cluster ID, by which the others are recognized.
        let is_forced = self.cluster.servers.iter().any(|it| it.forces_new_cluster);
        if is_slow || is_forced || self.damage.may_fork {
            record.late_leases.restart();
        } else if !health::has_serving_leader(&self.cluster) {
            record.late_leases.interrupt();
        } else {
            let period = Duration::from_millis(OBSERVE_EVERY_MS as u64);
            let outcome = record.late_leases.check(&self.cluster, period);
            outcome.unwrap_or_else(|violation| record.violation(violation));
        }
    }

    fn check_rules(&mut self) {
        if self.active.iter().any(|it| !matches!(it.fault, Fault::RemoveMember { .. })) {
            self.faulty_at = clock::now();
        }
        let mut record = self.clients.record();
        let facts = Facts {
            cluster: &self.cluster,
            damage: &self.damage,
            last_acknowledged_at: record.last_acknowledged_at,
            is_undisturbed: clock::now() >= self.faulty_at + AFTERMATH
                && !self.damage.may_need_operator
                && known_faults::move_blocked_by_loss(&self.cluster, &self.damage).is_none(),
        };
        self.rules.check(&facts).unwrap_or_else(|violation| record.violation(violation));
    }

    fn check_copies(&self) {
        let takes_part = |server: &&Server| {
            server.role == Role::Copy
                && server.with_member(|it| {
                    it.node.peer_stats().iter().any(|peer| peer.received_bytes > 0)
                }) == Some(true)
        };
        if let Some(copy) =
            self.cluster.servers.iter().find(takes_part).filter(|_| !self.damage.may_fork)
        {
            self.clients.record().violation(format!("the copy {} takes part in raft", copy.label));
        }
    }

    fn check_availability(&mut self) {
        if self.is_healthy() {
            self.availability.note_healthy();
        }
        if !self.damage.is_whole() || self.damage.may_need_operator || self.clients.is_read_only() {
            self.availability.excuse();
        }
        let (faults, mut record) = (self.active.iter().map(|it| &it.fault), self.clients.record());
        let outcome = self.availability.check(&self.cluster, faults, record.last_acknowledged_at);
        outcome.unwrap_or_else(|violation| record.violation(violation));
    }

    fn end_faults_due(&mut self, now: Duration) {
        while let Some(at) = self.active.iter().position(|fault| fault.until <= now) {
            let ActiveFault { fault, repair, .. } = self.active.remove(at);
            trace::note(format!("fault ends: {fault:?}"));
            repair(&mut self.cluster, &mut self.damage);
            if let Fault::RollBackDisk(id) = fault {
                self.clients.record().clear_floor(id);
            }
            self.note_change(&fault);
            self.clients.follow(&self.cluster);
        }
    }

    fn note_change(&mut self, fault: &Fault) {
        events::add(Event::FaultChanged);
        self.healthy_since = None;
        self.availability.note_change(fault);
        if !matches!(fault, Fault::RemoveMember { .. }) {
            self.faulty_at = clock::now();
        }
        if !is_silent(fault) {
            self.disturbed_at = clock::now();
        }
    }
}

fn changes_disks(fault: &Fault) -> bool {
    use Fault::*;
    is_silent(fault)
        || matches!(fault, WipeDisk(_) | SwapDisks(..) | RemoveMember { .. } | ScaleIn(_))
}

/// The faults that give a member a disk which looks valid and is not the current one.
fn is_silent(fault: &Fault) -> bool {
    matches!(fault, Fault::RollBackDisk(_) | Fault::FlipBit(_) | Fault::CopyDisk(_))
}

fn is_multiple(period_ms: u128) -> bool {
    const { assert!(OBSERVE_EVERY_MS.is_multiple_of(TICK.as_millis())) };
    clock::now().as_millis().is_multiple_of(period_ms)
}
