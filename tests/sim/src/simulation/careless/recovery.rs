//! Recoveries of a cluster that has not lost its quorum for good.

use std::collections::BTreeMap;
use std::time::Duration;

use agent::roles::member::settings;
use futures::FutureExt;
use raft::{Milestone, Observers, QuorumAssessment, RecoverError, RecoveryVerdict, Survivor};

use super::{
    REFUSAL_MAX, Simulation, any_member, ask, await_write, leader_and_followers,
    require_refused_start, start, stop,
};
use crate::damage::LossKind;
use crate::events::{self, Event};
use crate::faults::Fault;
use crate::machine::clock::seconds_between;
use crate::machine::network::MachineId;
use crate::machine::process::Process;
use crate::operator::recovery::recover_offline;
use crate::trace;

/// Long enough for a leader to write every entry that it has applied.
const LOG_WRITTEN_AFTER: Duration = Duration::from_secs(1);

pub fn recover_with_quorum(simulation: &mut Simulation) -> Result<(), String> {
    let id = any_member(simulation);
    let verdict = ask(simulation, id, async |it| it.node.recovery_plan().await.verdict())?;
    if verdict != RecoveryVerdict::QuorumAvailable {
        return Err(format!("the recovery plan of a healthy cluster says {verdict:?}"));
    }
    trace::note(format!("operator: admin recover is refused: {verdict:?}"));
    stop(simulation, id);
    simulation.run_for(seconds_between(0.0, 3.0));
    let assessment = assess_quorum(simulation, id)?;
    if !matches!(assessment, QuorumAssessment::HasQuorum { .. }) {
        return Err(format!("all other members run, and quorate recover finds {assessment:?}"));
    }
    trace::note(format!("operator: quorate recover is refused: {assessment:?}"));
    Ok(())
}

/// The query of the other members with which `quorate recover` begins, on a stopped server.
fn assess_quorum(simulation: &mut Simulation, id: MachineId) -> Result<QuorumAssessment, String> {
    let config = simulation.cluster.config(id);
    let mut process =
        Process::new(simulation.cluster.servers[id].hardware.clone(), BTreeMap::new());
    let task = process.spawn(async move {
        let config = settings::raft(&config, Vec::new(), None, Observers::default());
        let survivor = Survivor::open(&config)?;
        Ok::<_, RecoverError>(survivor.situation(&survivor.ask_others(&config).await))
    });
    simulation.run_until(REFUSAL_MAX, |_| {
        process.tick();
        task.is_finished()
    });
    let outcome = task.now_or_never().and_then(Result::ok);
    simulation.cluster.servers[id].end_command(process);
    let outcome = outcome.ok_or("quorate recover does not end")?;
    outcome.map_err(|error| format!("quorate recover fails: {error}"))
}

pub fn force_new_cluster(simulation: &mut Simulation) -> Result<(), String> {
    let id = any_member(simulation);
    stop(simulation, id);
    simulation.run_for(seconds_between(0.0, 3.0));
    simulation.cluster.servers[id].forces_new_cluster = true;
    require_refused_start(simulation, id)?;
    stop(simulation, id);
    simulation.cluster.servers[id].forces_new_cluster = false;
    start(simulation, id);
    Ok(())
}

/// The operator then cancels the recovery, by going back to the earlier data.
pub fn start_recovered_member(simulation: &mut Simulation) -> Result<(), String> {
    let id = any_member(simulation);
    stop(simulation, id);
    simulation.run_for(seconds_between(0.0, 3.0));
    let before = simulation.cluster.servers[id].image();
    recover(simulation, id)?;
    // The rules for a recovery concern the cluster that it begins, and this one must never run.
    let is_recovery = |it: &Event| matches!(it, Event::Milestone(_, Milestone::Recovered { .. }));
    events::take().into_iter().filter(|it| !is_recovery(it)).for_each(events::add);
    require_refused_start(simulation, id)?;
    stop(simulation, id);
    simulation.cluster.servers[id].replace_disk(&before);
    start(simulation, id);
    Ok(())
}

/// The leader has every write. The others return while the recovered cluster serves, and may be a quorum of the old one.
pub fn recover_too_soon(simulation: &mut Simulation) -> Result<(), String> {
    let (leader, followers) = leader_and_followers(simulation)?;
    let are_frozen = rand::random();
    for id in followers {
        let outage = if are_frozen { Fault::Pause(id) } else { Fault::PowerCut(vec![id]) };
        simulation.inject(outage, Duration::MAX);
        simulation.damage.lose(id, LossKind::Removed);
    }
    simulation.run_for(LOG_WRITTEN_AFTER);
    simulation.cluster.servers[leader].kill();
    recover(simulation, leader)?;
    simulation.cluster.servers[leader].skip_restart_pause();
    if !await_write(simulation, leader) {
        return Err("the recovered member accepts no write".to_owned());
    }
    Ok(())
}

pub fn recover(simulation: &Simulation, id: MachineId) -> Result<(), String> {
    trace::note(format!("operator: recovers {}", simulation.cluster.servers[id].label));
    let outcome = recover_offline(&simulation.cluster, id);
    outcome.map(drop).map_err(|error| format!("quorate recover fails: {error}"))
}
