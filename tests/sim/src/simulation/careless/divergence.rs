//! A recovered cluster and the one that it replaced both acknowledge writes. Neither may give them up by itself.

use std::time::Duration;

use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use raft::Advice;

use super::recovery::recover;
use super::{Simulation, WRITE_MAX, leader_and_followers};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::clock::{self, seconds_between};
use crate::machine::network::MachineId;
use crate::server::Server;

/// How long the two clusters may take to find each other.
const MEETING_MAX: Duration = Duration::from_secs(60);

/// Longer than every timer after which a member acts by itself on a silent or superseding cluster.
const UNDECIDED_FOR: Duration = Duration::from_secs(45);

const RETRY_PAUSE: Duration = Duration::from_millis(500);

const OLD_KEY: &str = "diverged/old";
const NEW_KEY: &str = "diverged/new";

/// The operator then keeps the recovered cluster. Needs three members.
pub fn recover_behind_partition(simulation: &mut Simulation) -> Result<(), String> {
    simulation.check_record()?;
    let (leader, followers) = leader_and_followers(simulation)?;
    let (cut_off, others) = (followers[0], [leader, followers[1]]);
    simulation.inject(Fault::Partition(vec![cut_off], others.to_vec()), Duration::MAX);
    simulation.run_for(seconds_between(1.0, 3.0));
    write(simulation, leader, OLD_KEY)?;
    for id in others {
        simulation.damage.lose(id, LossKind::Destroyed);
    }
    simulation.run_for(seconds_between(1.0, 2.0));
    simulation.cluster.servers[cut_off].kill();
    recover(simulation, cut_off)?;
    simulation.cluster.servers[cut_off].skip_restart_pause();
    write(simulation, cut_off, NEW_KEY)?;
    simulation.end_faults();

    let reports = |server: &Server| server.advises(Advice::ChooseCluster);
    let holds = |server: &Server| {
        reports(server)
            && server.revision().is_none()
            && server.data_dir().join("member/diverged").exists()
    };
    let is_undecided = |it: &Simulation| {
        reports(&it.cluster.servers[cut_off]) && holds(&it.cluster.servers[leader])
    };
    if !simulation.run_until(MEETING_MAX, is_undecided) {
        let advice = crate::health::waits(&simulation.cluster);
        return Err(format!("both clusters have writes, and the members report {advice:?}"));
    }
    simulation.run_for(UNDECIDED_FOR);
    if !is_undecided(simulation) || !has_key(simulation, cut_off, NEW_KEY) {
        return Err(
            "a side of the conflict has lost its writes without an operator's choice".to_owned()
        );
    }
    simulation.visit(Duration::ZERO)
}

/// Repeats the write until it is acknowledged.
fn write(simulation: &mut Simulation, server: MachineId, key: &'static str) -> Result<(), String> {
    let deadline = clock::now() + WRITE_MAX;
    loop {
        let put = PutRequest { key: key.into(), ..PutRequest::default() };
        match simulation.complete(simulation.clients.call::<()>(server, "KV/Put", put)) {
            Ok(()) => return Ok(()),
            Err(error) if clock::now() >= deadline => {
                return Err(format!("{key} cannot be written: {error:#}"));
            }
            Err(_) => simulation.run_for(RETRY_PAUSE),
        }
    }
}

fn has_key(simulation: &mut Simulation, server: MachineId, key: &'static str) -> bool {
    let read = RangeRequest { key: key.into(), serializable: true, ..RangeRequest::default() };
    let reading = simulation.clients.call::<RangeResponse>(server, "KV/Range", read);
    simulation.complete(reading).is_ok_and(|response| !response.kvs.is_empty())
}
