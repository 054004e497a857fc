//! Membership changes that would cost the quorum.

use agent::member::lifecycle::State;
use raft::RemovalReason;
use store::MemberId;

use super::{
    Simulation, any_member, ask, await_write, leader_and_followers, require_refusal, stop,
};
use crate::damage::LossKind;
use crate::machine::clock::seconds_between;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::setup::pick;
use crate::trace;

/// The peer URL of a learner that never starts. No simulated machine has this address.
const ABSENT_PEER_URL: &str = "http://10.2.0.1:2380";

#[derive(Clone, Copy)]
enum RemovalTool {
    /// `quorate admin remove`.
    Admin,
    /// `etcdctl member remove`.
    Etcdctl,
}

const REMOVAL_TOOLS: [RemovalTool; 2] = [RemovalTool::Admin, RemovalTool::Etcdctl];

pub fn promote_early(simulation: &mut Simulation) -> Result<(), String> {
    let learner = add_learner(simulation)?;
    simulation.run_for(seconds_between(0.0, 3.0));
    let at = any_member(simulation);
    let outcome = ask(simulation, at, async move |it| it.node.member_promote(learner).await)?;
    require_refusal("the promotion of a learner that has never run", outcome)?;
    remove_learner(simulation, learner)
}

pub fn add_learner(simulation: &mut Simulation) -> Result<MemberId, String> {
    let (at, urls) = (any_member(simulation), vec![ABSENT_PEER_URL.to_owned()]);
    let added = ask(simulation, at, async move |it| it.node.member_add(urls, true).await)?;
    added.map(|member| member.id).map_err(|error| format!("no learner can be added: {error}"))
}

pub fn remove_learner(simulation: &mut Simulation, learner: MemberId) -> Result<(), String> {
    let at = any_member(simulation);
    let outcome = remove(simulation, pick(&REMOVAL_TOOLS), at, learner)?;
    outcome.map_err(|error| format!("a learner cannot be removed: {error}"))
}

/// Stops as many followers as an odd number of voters can spare, and removes a voter that runs.
pub fn remove_needed_voter(simulation: &mut Simulation) -> Result<(), String> {
    let (leader, mut running) = leader_and_followers(simulation)?;
    for id in running.split_off(running.len() / 2) {
        stop(simulation, id);
    }
    running.push(leader);
    simulation.run_for(seconds_between(0.0, pick(&[0.2, 4.0])));
    let whom = member_id(simulation, pick(&running))?;
    for tool in REMOVAL_TOOLS {
        require_refusal(
            "the removal of a needed voter",
            remove(simulation, tool, pick(&running), whom)?,
        )?;
    }
    if !await_write(simulation, leader) {
        return Err("no write succeeds after the refused removal".to_owned());
    }
    Ok(())
}

/// Tells all members at once to leave, and removes the one that stays. The others return with empty disks.
pub fn remove_last_voter(simulation: &mut Simulation) -> Result<(), String> {
    let members = simulation.cluster.members();
    let leave = |id: &MachineId| {
        simulation.cluster.servers[*id].query(async |lifecycle| Ok(lifecycle.leave().await))
    };
    for request in members.iter().filter_map(leave).collect::<Vec<_>>() {
        let outcome = simulation.complete(request);
        if let Err(refusal) = outcome.map_err(|error| format!("a leave fails: {error:#}"))? {
            trace::note(format!("operator: leave is refused: {refusal}"));
        }
    }
    let has_left = |id: &MachineId| simulation.cluster.servers[*id].state() == Some(State::Left);
    let (left, staying): (Vec<_>, Vec<_>) = members.into_iter().partition(has_left);
    let [last] = staying[..] else {
        return Err(format!("all members were told to leave, and the servers {staying:?} stay"));
    };
    let whom = member_id(simulation, last)?;
    for tool in REMOVAL_TOOLS {
        require_refusal("the removal of the last voter", remove(simulation, tool, last, whom)?)?;
    }
    for id in left {
        simulation.damage.lose(id, LossKind::Removed);
        simulation.clients.record().raise_floor(id);
        let server = &mut simulation.cluster.servers[id];
        server.replace_disk(&Image::default());
        server.has_seeds = true;
    }
    Ok(())
}

/// The inner error is the member's refusal.
fn remove(
    simulation: &mut Simulation,
    tool: RemovalTool,
    at: MachineId,
    whom: MemberId,
) -> Result<Result<(), String>, String> {
    ask(simulation, at, async move |member| match tool {
        RemovalTool::Admin => {
            let outcome = member.node.remove_member(whom, RemovalReason::Operator).await;
            outcome.map_err(|error| error.to_string())
        }
        RemovalTool::Etcdctl => member.node.member_remove(whom).await.map_err(|it| it.to_string()),
    })
}

fn member_id(simulation: &Simulation, id: MachineId) -> Result<MemberId, String> {
    let server = &simulation.cluster.servers[id];
    server.with_member(|it| it.node.member_id()).ok_or(format!("{} runs no member", server.label))
}
