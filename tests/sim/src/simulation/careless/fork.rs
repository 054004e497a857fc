//! An old disk elects a member that lacks acknowledged writes. No member can prevent that, so the last defences must hold.

use std::time::Duration;

use api::etcdserverpb::RangeRequest;
use raft::Action;

use super::{Simulation, await_write, leader_and_followers, require_refusal};
use crate::faults::Fault;
use crate::machine::clock::seconds_between;
use crate::server::Server;
use crate::trace;

/// How long the former leader may take to start, to meet the others and to open its client port.
const FENCING_MAX: Duration = Duration::from_secs(30);

/// Long enough for a member to sync every entry that it has applied.
const SYNCED_AFTER: Duration = Duration::from_millis(500);

/// The only member with the lost writes must keep them, serve no keys, and tell the operator. Needs three members.
pub fn fork_history(simulation: &mut Simulation) -> Result<(), String> {
    simulation.check_record()?;
    let (leader, followers) = leader_and_followers(simulation)?;
    let (lagging, rolled_back) = (followers[0], followers[1]);
    simulation.inject(Fault::PowerCut(vec![lagging]), Duration::MAX);
    simulation.inject(Fault::RollBackDisk(rolled_back), Duration::MAX);
    simulation.run_for(seconds_between(0.2, 2.0));
    if !await_write(simulation, leader) {
        return Err("two of three members accept no write".to_owned());
    }
    let revision = simulation.cluster.servers[leader].revision();
    simulation.run_for(SYNCED_AFTER);
    simulation.cluster.servers[leader].cut_power();
    simulation.end_faults();
    simulation.inject(Fault::PowerCut(vec![leader]), Duration::MAX);
    if !await_write(simulation, lagging) {
        trace::count("fork that the members have prevented");
        return Ok(());
    }
    simulation.end_faults();
    let is_reported = simulation.run_until(FENCING_MAX, |it| {
        let server = &it.cluster.servers[leader];
        let is_open = server.with_member(|it| it.node.may(Action::AcceptClients)) == Some(true);
        is_open && reports_fence(server) && server.revision() >= revision
    });
    if !is_reported {
        let server = &simulation.cluster.servers[leader];
        return Err(format!(
            "{} alone had the writes up to {revision:?}, and is not fenced with them: it has {:?} and advises {:?}",
            server.label,
            server.revision(),
            server.advice()
        ));
    }
    let read = RangeRequest { key: "any".into(), serializable: true, ..RangeRequest::default() };
    let outcome = simulation.complete(simulation.clients.call::<()>(leader, "KV/Range", read));
    require_refusal("a read on the fenced member", outcome)?;
    simulation.visit(Duration::ZERO)
}

fn reports_fence(server: &Server) -> bool {
    server.advice().iter().any(|(_, message)| message.contains("this member is fenced"))
}
