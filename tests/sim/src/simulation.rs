//! A cluster with its clients and the faults in effect, advanced tick by tick.

mod careless;
mod disaster;
mod filling;
mod full_disks;
mod full_quota;
mod healing;
mod lasting_fault;
mod plan;
mod recurring_fault;
mod restore_attempt;
mod splits;

use std::ops::Range;
use std::time::Duration;

use agent::member::Member;

pub use self::careless::{Beginning, Meeting, drill};
pub use self::disaster::{Disaster, RestoreMethod, SMALL_DISK_FREE_BYTES};
pub use self::healing::Ending;
use self::plan::Plan;
use crate::availability::Availability;
use crate::clients::{Clients, findings, held};
use crate::cluster::Cluster;
use crate::contents::Contents;
use crate::damage::{Conditions, Damage};
use crate::events::{self, Event};
use crate::excuse::Survival;
use crate::faults::{Fault, Repair};
use crate::intact_disks::{IntactDisks, follow_disks};
use crate::machine::clock::{self, TICK};
use crate::machine::network::MachineId;
use crate::operator::restore;
use crate::progress::Progress;
use crate::restrictions::{self, Restrictions};
use crate::rules::{Facts, Inheritance, Rules};
use crate::server::{Role, Server};
use crate::setup::{Platform, Setup};
use crate::state::StateChecker;
use crate::{health, operator, trace};

/// How often the members' status is read, and how often the operator acts.
const OBSERVE_EVERY_MS: u128 = 100;
const OPERATE_EVERY_MS: u128 = 2000;

/// The cluster counts as healthy once it has been so for this long.
const STEADY: Duration = Duration::from_secs(3);

/// The effects of a fault, such as a member that lags, last this long after its end.
const AFTERMATH: Duration = Duration::from_secs(10);

/// The shortest time between two backups.
const BACKUP_EVERY: Duration = Duration::from_secs(25);

pub struct Simulation {
    pub cluster: Cluster,
    pub clients: Clients,
    pub damage: Damage,
    plan: Plan,
    availability: Availability,
    /// `None` in a script, which may damage disks without a fault.
    intact_disks: Option<IntactDisks>,
    rules: Rules,
    inheritance: Inheritance,
    state: StateChecker,
    progress: Progress,
    restrictions: Restrictions,
    /// Since the start of the latest lasting fault.
    shedding_starts: health::SheddingStarts,
    active: Vec<ActiveFault>,
    /// When a fault other than a lying disk last began or ended.
    disturbed_at: Duration,
    /// When a fault other than the removal of a member was last in effect.
    faulty_at: Duration,
    healthy_since: Option<Duration>,
    next_backup_at: Duration,
}

struct ActiveFault {
    fault: Fault,
    until: Duration,
    repair: Repair,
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
            intact_disks: None,
            rules: Rules::default(),
            inheritance: Inheritance::default(),
            state: StateChecker::default(),
            progress: Progress::default(),
            restrictions: Restrictions::default(),
            shedding_starts: health::SheddingStarts::default(),
            active: Vec::new(),
            disturbed_at: Duration::ZERO,
            faulty_at: Duration::ZERO,
            healthy_since: None,
            next_backup_at: Duration::ZERO,
        }))
    }

    /// As [`Self::start`], with a random [`Plan`].
    pub fn start_random(setup: Setup, is_harsh: bool) -> &'static mut Self {
        let plan = Plan::random(&setup, is_harsh);
        let simulation = Self::start(setup);
        trace::note(format!("{plan:?}"));
        simulation.plan = plan;
        simulation.intact_disks = Some(IntactDisks::default());
        simulation.cluster.has_log_disks = plan.has_log_disks;
        for server in simulation.cluster.servers.iter().filter(|_| plan.lacks_direct_io) {
            server.hardware.disk.refuse_direct_io();
        }
        for server in simulation.cluster.servers.iter().filter(|_| plan.has_small_disks) {
            server.hardware.disk.shrink(&server.data_dir(), SMALL_DISK_FREE_BYTES);
        }
        simulation
    }

    /// Starts a fault that ends after `duration`, or with [`Self::end_faults`].
    pub fn inject(&mut self, fault: Fault, duration: Duration) {
        trace::count(format!("fault {}", fault.kind()));
        trace::note(format!("fault begins: {fault:?}"));
        self.check_before_excuse(&fault);
        let known = self.cluster.servers.len();
        let repair = fault.clone().inject(&mut self.cluster, &mut self.damage);
        self.note_disk_damage(&fault, known..self.cluster.servers.len());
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

    /// `added` are the servers that the fault has created.
    fn note_disk_damage(&mut self, fault: &Fault, added: Range<MachineId>) {
        self.intact_disks.iter_mut().for_each(|it| it.note_fault(fault, added.clone()));
        if let Fault::FlipBit(id) = fault {
            self.state.flipped_disks.insert(*id);
        }
        follow_disks(&mut self.state.flipped_disks, fault, added);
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
    fn check_before_excuse(&self, fault: &Fault) {
        let is_trusted = self.damage.excuse.is_none() && !self.damage.has_undetected_disk();
        if self.plan.may_excuse && changes_disks(fault) && is_trusted {
            self.require(self.check_record());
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

    pub fn plans_disaster(&self) -> bool {
        self.plan.disaster.is_some()
    }

    pub fn owes_lasting_fault(&self) -> bool {
        self.plan.owes_lasting_fault
    }

    pub fn is_healthy(&self) -> bool {
        self.healthy_since.is_some_and(|since| clock::now() - since >= STEADY)
    }

    /// The operator backs up a healthy cluster, if the run may need that.
    fn back_up(&mut self) {
        let is_due = (self.plan.may_excuse || self.cluster.setup.has_backup_store)
            && clock::now() >= self.next_backup_at
            && self.active.iter().all(|it| it.fault.is_harmless() || is_silent(&it.fault))
            && self.is_healthy()
            && self.damage.is_sound();
        if is_due && let Some(leader) = self.cluster.leader() {
            self.next_backup_at = clock::now() + BACKUP_EVERY;
            self.require(restore::back_up(&self.cluster.servers[leader]));
        }
    }

    /// Checks the clients' record, without the responses that are excused.
    fn check_record(&self) -> Result<(), String> {
        let mut record = self.clients.record();
        if let Some(survival) = self.survival() {
            record.apply_excuse(&survival)?;
        }
        record.check()
    }

    /// `None` without an excuse.
    fn survival(&self) -> Option<Survival> {
        let excuse = self.damage.excuse?;
        Some(Survival {
            excuse,
            surviving: self.surviving(),
            forks: self.state.forks(),
            split: None,
        })
    }

    /// The ID and the state of the cluster, if it is healthy.
    fn surviving(&self) -> Option<(u64, Contents)> {
        let leader = self.cluster.leader().filter(|_| self.is_healthy())?;
        let read = |member: &Member| (member.node.cluster_id(), Contents::of(&member.store));
        self.cluster.servers[leader].with_member(read)
    }

    fn require(&self, outcome: Result<(), String>) {
        outcome.unwrap_or_else(|violation| self.clients.record().violation(violation));
    }

    fn tick(&mut self) {
        self.clients.tick();
        self.cluster.tick();
        self.state.check_tick(&self.cluster);
        let inherited =
            self.inheritance.check(&self.cluster, &self.state, self.damage.may_lose_writes());
        self.require(inherited);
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
        let is_healthy = health::check(&self.cluster).is_ok();
        self.healthy_since = is_healthy.then(|| self.healthy_since.unwrap_or(clock::now()));
        let (conditions, is_healthy) = (self.conditions(), self.is_healthy());
        self.damage.observe(&self.cluster, conditions, is_healthy);
        for fault in &self.active {
            if let Fault::SwapDisks(one, other) = fault.fault {
                self.damage.judge_swap(&self.cluster, [one, other]);
            }
        }
        let verdict = self.state.take_verdict(&self.cluster, self.damage.may_fork());
        self.require(verdict);
        self.shedding_starts.observe(&self.cluster);
        held::observe(&self.cluster);
        let finding = findings::take_outcome();
        if !self.damage.may_fork() && !self.damage.has_forked() {
            self.require(finding);
        }
        self.settle_excuse();
        self.back_up();
        self.check_availability();
        self.check_copies();
        if let Some(disks) = &mut self.intact_disks {
            let outcome = disks.check(&self.cluster, self.damage.may_fork());
            self.require(outcome);
        }
        let restricted = self.restrictions.check(&self.cluster);
        self.require(restricted);
        if !self.damage.may_fork() && !self.cluster.servers.iter().any(|it| it.forces_new_cluster) {
            self.require(restrictions::check_leader_leases(&self.cluster));
        }
        self.check_rules();
        self.check_late_leases();
        self.check_progress();
    }

    /// While the cluster is healthy, its writes become certain, and no new one is excused.
    fn settle_excuse(&mut self) {
        let Some(since) = self.healthy_since else { return self.damage.durable.interrupt() };
        if (clock::now() - since).as_millis().is_multiple_of(STEADY.as_millis()) {
            self.damage.durable.sample(&self.cluster);
        }
        let is_settled = self.is_healthy() && clock::now() >= self.state.contradicted_at + STEADY;
        if is_settled && let Some(survival) = self.survival() {
            self.require(self.check_record());
            self.damage.end_excuse(&survival);
            self.state.end_forks();
        }
    }

    fn conditions(&self) -> Conditions {
        let is_settled = clock::now() >= self.disturbed_at + AFTERMATH;
        let mut faults = self.active.iter().map(|it| &it.fault);
        Conditions {
            is_calm: is_settled && faults.clone().all(is_silent),
            is_network_prompt: !faults
                .any(|it| it.delays_responses() || matches!(it, Fault::DnsDown)),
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
            use Fault::*;
            matches!(it.fault, SlowDisk(..) | HungDisk(..) | FullDisk(..))
                || matches!(it.fault, Delay(..) | SlowLink(..) | LittleCpu(..))
                || matches!(it.fault, Distance(..) | BlackHoleBetween(..))
        });
        // This recovery keeps the cluster ID, by which the others are recognized.
        let is_forced = self.cluster.servers.iter().any(|it| it.forces_new_cluster);
        if is_slow || is_forced || self.damage.may_fork() {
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
            state: &self.state,
            last_acknowledged_at: record.last_acknowledged_at,
            is_undisturbed: clock::now() >= self.faulty_at + AFTERMATH
                && !self.damage.may_need_operator,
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
            self.cluster.servers.iter().find(takes_part).filter(|_| !self.damage.may_fork())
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
            self.check_before_excuse(&fault);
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
        self.damage.durable.interrupt();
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
