//! A run in which the seed chooses the setup and all faults.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::faults::schedule::{Schedule, random_delays};
use crate::faults::{Fault, HARMLESS_SYNC_MAX};
use crate::machine::clock::{self, seconds_between};
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::machine::{limits, steps};
use crate::setup::{Setup, pick};
use crate::simulation::{Ending, Simulation};
use crate::{history_workload, log_workload, trace};

/// How long faults keep beginning. A run with a disaster spends the difference on that.
const FAULTS_FOR: Duration = Duration::from_secs(120);
const FAULTS_BEFORE_DISASTER_FOR: Duration = Duration::from_secs(60);

/// How long a cluster may take to form, or to recover from a lasting fault, when nothing disturbs it.
const UNDISTURBED_MAX: Duration = Duration::from_secs(60);

const UNDISTURBED_BOOTSTRAP_PROBABILITY: f64 = 0.8;

/// The most faults of a run that follow a member's decision at once.
const AIMED_FAULTS_MAX: usize = 6;

/// The most faults of a run that hit a step, and how long a fault that is due waits for its step.
const STEP_FAULTS_MAX: usize = 12;
const STEP_WAIT_MAX: Duration = Duration::from_secs(1);

/// Some clusters are built on slow disks, and have them from the start.
const SLOW_DISKS_PROBABILITY: f64 = 0.08;

/// The most writes with which clients make the members purge their logs during a partition.
const BURST_WRITES_MAX: u32 = 40;

const LATE_RETURN_MAX_S: f64 = 50.0;

/// The share of the limits that a run changes, and of the steps that it delays. One small limit can keep the members
/// from reaching another.
const VARIED_SHARES: [f64; 4] = [0.0, 0.2, 0.4, 0.7];

/// With `is_harsh`, the run admits every fault that needs an excuse, and ends with a disaster.
pub fn run(is_harsh: bool) -> Result<Ending, String> {
    let setup = Setup::random().with_random_timers();
    let setup = if is_harsh { setup } else { setup.with_random_sites() };
    let schedule = Schedule::random(&setup, is_harsh);
    limits::vary(pick(&VARIED_SHARES));
    log_workload::run()?;
    let simulation = Simulation::start_random(setup, is_harsh);
    trace::note(format!("faults: {schedule}"));
    steps::set_delays(random_delays(pick(&VARIED_SHARES)));
    let awaits_bootstrap = rand::random_bool(UNDISTURBED_BOOTSTRAP_PROBABILITY);
    if rand::random_bool(SLOW_DISKS_PROBABILITY) {
        let slowness = seconds_between(0.0, HARMLESS_SYNC_MAX.as_secs_f64());
        let fault = Fault::SlowDisk(simulation.cluster.members(), Disks::Both, slowness);
        simulation.inject(fault, Duration::MAX);
    } else if awaits_bootstrap && simulation.owes_lasting_fault() {
        // The other runs have their lasting fault at the end, where more clients make it cost more CPU time.
        await_health(simulation, "formed")?;
        simulation.endure_random_fault()?;
        await_health(simulation, "recovered from the lasting fault")?;
    }
    simulation.clients.add_random_clients();
    simulation.clients.start_optional(&simulation.cluster.setup);
    if awaits_bootstrap {
        await_health(simulation, "formed")?;
    }
    let is_shortened = simulation.plans_disaster() && !is_harsh;
    let faults_for = if is_shortened { FAULTS_BEFORE_DISASTER_FOR } else { FAULTS_FOR };
    let (end, mut aimed_left) = (clock::now() + faults_for, pick(&[0, AIMED_FAULTS_MAX]));
    let mut steps_left = STEP_FAULTS_MAX;
    while clock::now() < end {
        simulation.clients.record().first_violation()?;
        // Faults do the most harm between two steps, which a random moment rarely hits.
        let pause = schedule.pause().min(end - clock::now());
        let first = match schedule.aim().filter(|_| steps_left > 0 && rand::random_bool(0.7)) {
            Some(step) => await_step(simulation, step, pause).inspect(|_| steps_left -= 1),
            None => await_decision(simulation, pause, &mut aimed_left),
        };
        if let Some((fault, duration)) =
            schedule.next(&simulation.cluster, &simulation.damage, first)
            && simulation.admits(&fault)
        {
            let stopped = fault.stopped_machines();
            if schedule.tests_consensus {
                add_load(simulation, &fault);
            }
            simulation.inject(fault, duration);
            // Machines that fail together do not always return together.
            if stopped.len() > 1 && rand::random_bool(0.3) {
                let late = Fault::PowerCut(vec![pick(&stopped)]);
                simulation.inject(late, duration + seconds_between(0.0, LATE_RETURN_MAX_S));
            }
        }
    }
    steps::set_delays(BTreeMap::new());
    simulation.clients.stop_limit_clients();
    let ending = simulation.finish()?;
    history_workload::run()?;
    Ok(ending)
}

/// Sends requests that meet `fault`, which is about to begin.
fn add_load(simulation: &Simulation, fault: &Fault) {
    let Simulation { cluster, clients, .. } = simulation;
    clients.write_and_read(&cluster.members_and_replicas());
    // A member that can only send then learns the outcome of its own write from a snapshot.
    let purged_after = cluster.setup.snapshot_count + cluster.setup.snapshot_catchup_entries;
    if let Fault::OneWayPartition(unheard, _) = fault
        && purged_after <= BURST_WRITES_MAX
    {
        clients.write_burst(pick(unheard), purged_after);
    }
}

pub fn await_health(simulation: &mut Simulation, what: &str) -> Result<(), String> {
    if simulation.run_until(UNDISTURBED_MAX, Simulation::is_healthy) {
        return Ok(());
    }
    Err(format!("the cluster has not {what} within {UNDISTURBED_MAX:?}"))
}

/// Runs for about `pause`, until a member is at `step`. Returns that member or the leader; `None` if no member came.
fn await_step(
    simulation: &mut Simulation,
    step: &'static str,
    pause: Duration,
) -> Option<MachineId> {
    steps::aim(step, clock::now() + pause);
    simulation.run_until(pause + STEP_WAIT_MAX, |_| steps::hit().is_some());
    let machine = steps::end_aim()?;
    trace::count(format!("aimed at {step}"));
    trace::note(format!("{} is at the step: {step}", simulation.cluster.servers[machine].label));
    Some(simulation.cluster.leader().filter(|_| rand::random_bool(0.3)).unwrap_or(machine))
}

/// Runs for `pause`, or until shortly after a startup decision or membership step. Returns the member that took it.
fn await_decision(
    simulation: &mut Simulation,
    pause: Duration,
    aimed_left: &mut usize,
) -> Option<MachineId> {
    let mut actor = None;
    trace::take_last_actor();
    simulation.run_until(pause, |_| {
        actor = trace::take_last_actor().filter(|_| *aimed_left > 0 && rand::random_bool(0.3));
        actor.is_some()
    });
    let actor = actor?;
    *aimed_left -= 1;
    simulation.run_for(seconds_between(0.0, 0.1));
    simulation.cluster.servers.iter().position(|it| it.label == actor)
}
