//! A member is recovered behind a partition, and the two clusters meet. Every acknowledged write must then be served, be
//! held in place, or be covered by the operator's choice.

use std::time::Duration;

use api::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use raft::Advice;
use rand::seq::SliceRandom;

use super::recovery::recover;
use super::{Simulation, WRITE_MAX};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::clock::{self, seconds_between};
use crate::machine::network::MachineId;
use crate::server::Server;
use crate::{health, operator, trace};

/// How long the two clusters may take to find each other, and to become one again.
const MEETING_MAX: Duration = Duration::from_secs(90);
const REUNION_MAX: Duration = Duration::from_secs(300);

/// Longer than every timer after which a member acts by itself on a silent or superseding cluster.
const UNDECIDED_FOR: Duration = Duration::from_secs(45);

/// How long the clients take to finish their writes once they only read.
const LAST_WRITES_FOR: Duration = Duration::from_secs(8);

const RETRY_PAUSE: Duration = Duration::from_millis(500);
const CHOICE_PAUSE: Duration = Duration::from_secs(10);

/// How often a server is killed or loses power at each step, and for how many seconds at most.
const OUTAGE_PROBABILITY: f64 = 0.25;
const OUTAGE_S_MAX: f64 = 10.0;

const OLD_KEY: &str = "diverged/old";
const NEW_KEY: &str = "diverged/new";

/// What happens in one meeting.
#[derive(Clone, Copy, Debug)]
pub struct Meeting {
    /// A client writes to the two members that keep their quorum.
    is_old_written: bool,
    /// A client writes to the recovered member.
    is_new_written: bool,
    /// The operator's choice, if one is needed.
    keeps_old: bool,
}

impl Meeting {
    pub fn random() -> Self {
        Self {
            is_old_written: rand::random_bool(0.75),
            is_new_written: rand::random(),
            keeps_old: rand::random(),
        }
    }

    /// Needs a healthy cluster of three members, and leaves one.
    pub fn play(self, simulation: &mut Simulation) -> Result<(), String> {
        trace::note(format!("{self:?}"));
        simulation.check_record()?;
        if !self.is_old_written || !self.is_new_written {
            simulation.clients.set_read_only(true);
            simulation.run_for(LAST_WRITES_FOR);
        }
        let mut old = simulation.cluster.members();
        old.shuffle(&mut rand::rng());
        let new = old.pop().expect("there are three members");
        let choice = self.split(simulation, &old, new)?;
        simulation.end_faults();
        disturb(simulation);
        if self.is_old_written {
            await_conflict(simulation, &old, new)?;
            if self.keeps_old {
                simulation.damage.lose(new, LossKind::Removed);
            }
        }
        let has_chosen = reunite(simulation, choice)?;
        self.check_keys(simulation, has_chosen)?;
        simulation.clients.set_read_only(false);
        Ok(())
    }

    /// Recovers the member `new` while the members `old` keep their quorum.
    fn split(
        self,
        simulation: &mut Simulation,
        old: &[MachineId],
        new: MachineId,
    ) -> Result<Choice, String> {
        let old_id = cluster_id(&simulation.cluster.servers[new]).ok_or("a member does not run")?;
        simulation.inject(Fault::Partition(vec![new], old.to_vec()), Duration::MAX);
        simulation.run_for(seconds_between(1.0, 3.0));
        if self.is_old_written {
            write(simulation, old[0], OLD_KEY)?;
        }
        simulation.damage.leave_out(old);
        simulation.run_for(seconds_between(1.0, 2.0));
        simulation.cluster.servers[new].kill();
        recover(simulation, new)?;
        simulation.cluster.servers[new].skip_restart_pause();
        if !simulation.run_until(WRITE_MAX, |it| health::serves(&it.cluster.servers[new])) {
            return Err("the recovered member does not serve".to_owned());
        }
        if self.is_new_written {
            write(simulation, new, NEW_KEY)?;
        }
        let new_id = cluster_id(&simulation.cluster.servers[new])
            .ok_or("the recovered member has stopped")?;
        let keeps_old = self.keeps_old && self.is_old_written;
        Ok(Choice { new_id, kept_id: if keeps_old { old_id } else { new_id } })
    }

    fn check_keys(self, simulation: &mut Simulation, has_chosen: bool) -> Result<(), String> {
        let is_old_kept = self.is_old_written && self.keeps_old;
        let expected = [is_old_kept, self.is_new_written && !is_old_kept];
        for id in simulation.cluster.members() {
            let found = [OLD_KEY, NEW_KEY].map(|key| has_key(simulation, id, key));
            if found != expected {
                return Err(format!(
                    "after {self:?}, server {id} has the old and the new key: {found:?}"
                ));
            }
        }
        trace::count(if has_chosen { "meeting with a choice" } else { "meeting without a choice" });
        Ok(())
    }
}

/// Which cluster the operator keeps when the recovered one asks.
#[derive(Clone, Copy)]
struct Choice {
    new_id: u64,
    kept_id: u64,
}

/// Kills some servers or cuts their power, each for its own time.
fn disturb(simulation: &mut Simulation) {
    for id in simulation.cluster.members() {
        if rand::random_bool(OUTAGE_PROBABILITY) {
            let outage =
                if rand::random() { Fault::Kill(vec![id]) } else { Fault::PowerCut(vec![id]) };
            simulation.inject(outage, seconds_between(0.0, OUTAGE_S_MAX));
        }
    }
}

/// Both sides must report the conflict and keep their data, also across restarts.
fn await_conflict(
    simulation: &mut Simulation,
    old: &[MachineId],
    new: MachineId,
) -> Result<(), String> {
    let reports = |server: &Server| server.advises(Advice::ChooseCluster);
    let holds = |server: &Server| {
        reports(server)
            && server.revision().is_none()
            && server.data_dir().join("member/diverged").exists()
    };
    let is_undecided = |it: &Simulation| {
        reports(&it.cluster.servers[new]) && old.iter().all(|id| holds(&it.cluster.servers[*id]))
    };
    let failure = |when: &str, it: &Simulation| {
        format!("{when}, the old cluster does not hold its write: {:?}", health::waits(&it.cluster))
    };
    if !simulation.run_until(MEETING_MAX, is_undecided) {
        return Err(failure("after the meeting", simulation));
    }
    disturb(simulation);
    simulation.run_for(UNDECIDED_FOR);
    if !simulation.run_until(MEETING_MAX, is_undecided) {
        return Err(failure("without a choice", simulation));
    }
    Ok(())
}

/// Answers every conflict until one cluster is healthy. Returns whether there was any.
fn reunite(simulation: &mut Simulation, choice: Choice) -> Result<bool, String> {
    let (deadline, mut has_chosen) = (clock::now() + REUNION_MAX, false);
    while !simulation.run_until(CHOICE_PAUSE, Simulation::is_healthy) {
        if clock::now() >= deadline {
            return Err(format!(
                "the two clusters do not become one: {:?}",
                health::waits(&simulation.cluster)
            ));
        }
        let asks = |server: &&Server| {
            server.advises(Advice::ChooseCluster)
                && server.with_member(|it| it.node.history().concession.is_none()) == Some(true)
        };
        let Some(server) = simulation.cluster.servers.iter().find(asks) else { continue };
        // Any other cluster that asks has come from the chosen side.
        let is_new = cluster_id(server) == Some(choice.new_id);
        operator::choose_cluster(server, is_new.then_some(choice.kept_id));
        if !std::mem::replace(&mut has_chosen, true) {
            simulation.run_for(seconds_between(0.0, 4.0));
            disturb(simulation);
        }
    }
    Ok(has_chosen)
}

fn cluster_id(server: &Server) -> Option<u64> {
    server.with_member(|member| member.node.cluster_id())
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
