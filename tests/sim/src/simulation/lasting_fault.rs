//! The part of a run in which one partial fault lasts in a healthy cluster, and [`service`] judges the members.

use std::sync::Arc;
use std::time::Duration;

use agent::member::lifecycle::Lifecycle;
use futures::FutureExt;
use raft::{RemovalReason, RemoveError};
use tokio::task::JoinHandle;

use super::Simulation;
use crate::clients::Endpoint;
use crate::faults::Fault;
use crate::faults::lasting::LastingFault;
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::service::{self, DETECTION_MAX, Observation, Verdict};
use crate::trace;

/// How long the balancing client runs before the fault, so that it has a connection to every member.
const WARM_UP: Duration = Duration::from_secs(1);

/// How long no client writes behind a firewall: longer than the firewall remembers a connection.
const IDLE_FOR: Duration = Duration::from_secs(7);

/// A follower may acknowledge earlier entries for this long after its disk has begun to hang.
const LAST_ACKNOWLEDGMENTS_FOR: Duration = Duration::from_millis(100);

/// A removal that was accepted without a quorum commits within this time after the end of the fault.
const LATE_COMMIT_MAX: Duration = Duration::from_secs(2);

/// How long a leader may take to reject a removal. A new leader needs two election timeouts to find a voter silent.
const REJECTION_MAX: Duration = Duration::from_secs(5);

/// No round of probes begins later than this after the start of the fault.
const PROBING_UNTIL: Duration = Duration::from_secs(24);

/// The shortest time between the starts of two rounds, and how long a member may take to report its status.
const ROUND_MIN: Duration = Duration::from_secs(5);
const ROUND_MAX: Duration = Duration::from_secs(10);

impl Simulation {
    /// Runs [`Self::check_service`] with a fault that the seed chooses, and ends that fault.
    pub fn endure_random_fault(&mut self) -> Result<(), String> {
        self.plan.owes_lasting_fault = false;
        let lasting = &LastingFault::random(&self.cluster);
        trace::count(format!("lasting {}", lasting.fault.kind()));
        let outcome = self.check_service(lasting);
        self.clients.record().first_violation()?;
        let has_ended_early = self.has_ended_early(lasting);
        if has_ended_early {
            trace::count("lasting fault that a blocked task has ended");
        } else if let Err(violation) = outcome {
            return Err(format!(
                "at {:.2?}, during {:?}: {violation}",
                clock::now(),
                lasting.fault
            ));
        }
        self.end_faults();
        let members = self.cluster.members();
        if !has_ended_early && members.len() > 2 && lasting.forbids_any_removal(members.len()) {
            self.run_for(LATE_COMMIT_MAX);
            self.check_voters(&members)?;
        }
        Ok(())
    }

    /// Starts a fault in a healthy cluster, and checks the members' service for about half a minute.
    pub fn check_service(&mut self, lasting: &LastingFault) -> Result<(), String> {
        let members = self.cluster.members();
        let endpoints = self
            .complete(self.clients.endpoints(members.clone()))
            .map_err(|error| format!("a healthy member rejects a client: {error:#}"))?;
        let mut writes = self.clients.start_balanced_writes(endpoints.clone());
        self.run_for(WARM_UP);
        let (began_at, sheds_before) = (clock::now(), self.times_shed(&members)?);
        self.inject(lasting.fault.clone(), Duration::MAX);
        self.clients.write_and_read(&members);
        if matches!(lasting.fault, Fault::ForgetfulFirewall(_)) {
            drop(writes);
            self.run_without_writes(IDLE_FOR);
            writes = self.clients.start_balanced_writes(endpoints.clone());
        }
        // A leader that cannot commit may have stepped down by the time of the later request.
        let mut early_removal = None;
        if lasting.forbids_any_removal(members.len()) && members.len() > 2 {
            self.run_for(LAST_ACKNOWLEDGMENTS_FOR);
            early_removal = self.request_removal(lasting);
        }
        self.run_for(began_at + DETECTION_MAX - clock::now());
        early_removal.iter().for_each(JoinHandle::abort);
        self.check_prompt_rejection(lasting)?;
        let (has_quorum, term) = (lasting.spares_quorum(members.len()), self.leader_term());
        let removal = self.request_removal(lasting);
        while clock::now() < began_at + PROBING_UNTIL {
            service::check_round(lasting, &self.probe_all(&endpoints))?;
            // The command would keep trying, and rightly succeed when the fault ends.
            removal.iter().for_each(JoinHandle::abort);
        }
        if has_quorum {
            service::check_balanced_writes(lasting, members.len(), began_at, &writes.failures())?;
            service::check_leader_changes(lasting, term, self.leader_term())?;
        }
        self.check_voters(&members)?;
        if lasting.disables_all(members.len()) {
            self.check_none_sheds(&members)?;
        }
        let sheds = self.times_shed(&members)?;
        for (at, server) in members.into_iter().enumerate() {
            let times = sheds[at].checked_sub(sheds_before[at]).ok_or("a member has restarted")?;
            service::check_shedding(lasting, has_quorum, server, times)?;
        }
        Ok(())
    }

    /// Lets the connections that carry proposals become idle.
    fn run_without_writes(&mut self, duration: Duration) {
        let was_read_only = self.clients.is_read_only();
        self.clients.set_read_only(true);
        self.run_for(duration);
        self.clients.set_read_only(was_read_only);
    }

    /// A follower that `leader` must refuse to remove.
    fn unremovable_follower(&self, lasting: &LastingFault, leader: MachineId) -> Option<MachineId> {
        let members = self.cluster.members();
        if lasting.forbids_removal(members.len()) {
            return members.into_iter().find(|id| *id != leader && lasting.is_well(*id));
        }
        if lasting.is_well(leader) && lasting.forbids_any_removal(members.len()) {
            return lasting.sick.first().copied();
        }
        None
    }

    /// Asks the leader for an unsafe removal, if there is one, as `etcdctl member remove` and `quorate admin remove` do.
    fn request_removal(&self, lasting: &LastingFault) -> Option<JoinHandle<()>> {
        let leader = self.cluster.leader()?;
        let follower = self.unremovable_follower(lasting, leader)?;
        let id = self.cluster.servers[follower].with_member(|it| it.node.member_id())?;
        trace::count(format!("rule {}", service::REMOVAL_RULE));
        trace::note(format!("operator: remove server {follower}"));
        // `check_voters` judges the outcome.
        self.cluster.servers[leader].query(move |lifecycle| async move {
            let Some(member) = lifecycle.member() else { return };
            let _ = member.node.member_remove(id).await;
            let _ = member.node.remove_member(id, RemovalReason::Operator).await;
        })
    }

    /// If the quorum would need a silent voter, `quorate admin remove` fails at once and does not keep trying.
    fn check_prompt_rejection(&mut self, lasting: &LastingFault) -> Result<(), String> {
        let Some(leader) = self.cluster.leader().filter(|id| lasting.hides_sick_from(*id)) else {
            return Ok(());
        };
        let Some(follower) = self.unremovable_follower(lasting, leader) else { return Ok(()) };
        let id = self.cluster.servers[follower].with_member(|it| it.node.member_id());
        let removal = self.cluster.servers[leader].query(move |lifecycle| async move {
            let member = lifecycle.member()?;
            Some(member.node.remove_member(id?, RemovalReason::Operator).await)
        });
        self.run_until(REJECTION_MAX, |_| removal.as_ref().is_none_or(JoinHandle::is_finished));
        match output(removal).flatten() {
            Some(Err(RemoveError::Unsafe(_))) => Ok(()),
            outcome => Err(format!(
                "the removal of server {follower} is not rejected as unsafe within {REJECTION_MAX:?}: {outcome:?}"
            )),
        }
    }

    fn probe_all(&mut self, endpoints: &[Endpoint]) -> Vec<Observation> {
        let start = |endpoint: &Endpoint| {
            let server = &self.cluster.servers[endpoint.server];
            let probing = self.clients.probe(endpoint.clone());
            (endpoint.server, probing, server.query(verdict), server.query(serves_metrics))
        };
        let probes: Vec<_> = endpoints.iter().map(start).collect();
        self.run_for(ROUND_MIN);
        self.run_until(ROUND_MAX - ROUND_MIN, |_| {
            probes.iter().all(|(_, probing, verdict, _)| {
                probing.is_finished() && verdict.as_ref().is_none_or(JoinHandle::is_finished)
            })
        });
        let observe = |(server, probing, verdict, metrics)| Observation {
            server,
            responses: output(Some(probing)).expect("every probe has a timeout"),
            verdict: output::<Option<Verdict>>(verdict).flatten(),
            serves_metrics: output(metrics) == Some(true),
        };
        probes.into_iter().map(observe).collect()
    }

    fn check_voters(&self, members: &[MachineId]) -> Result<(), String> {
        for server in members.iter().map(|id| &self.cluster.servers[*id]) {
            if server.with_member(|it| it.node.voters()) != Some(members.len()) {
                return Err(format!("{} no longer has {} voters", server.label, members.len()));
            }
        }
        Ok(())
    }

    fn check_none_sheds(&self, members: &[MachineId]) -> Result<(), String> {
        for server in members.iter().map(|id| &self.cluster.servers[*id]) {
            if server.with_member(|it| it.node.is_shedding()) == Some(true) {
                return Err(format!(
                    "{} sheds its clients, and no member can serve them",
                    server.label
                ));
            }
        }
        Ok(())
    }

    fn times_shed(&self, members: &[MachineId]) -> Result<Vec<u64>, String> {
        let count = |id: &MachineId| {
            let server = &self.cluster.servers[*id];
            server
                .with_member(|it| it.node.times_shed())
                .ok_or(format!("{} has exited", server.label))
        };
        members.iter().map(count).collect()
    }

    fn leader_term(&self) -> Option<u64> {
        self.cluster.servers[self.cluster.leader()?].with_member(|it| it.node.status().term)
    }

    /// The simulator cannot suspend a task that blocks on a disk, and repairs the disk instead.
    fn has_ended_early(&self, lasting: &LastingFault) -> bool {
        let (Fault::HungDisk(ids, _) | Fault::FullDisk(ids, _)) = &lasting.fault else {
            return false;
        };
        let is_repaired =
            |id: &MachineId| !self.cluster.servers[*id].hardware.disk.is_hung_or_full();
        !self.active.is_empty() && ids.iter().any(is_repaired)
    }
}

async fn verdict(lifecycle: Arc<Lifecycle>) -> Option<Verdict> {
    let status = serde_json::to_value(agent::admin::status(&lifecycle).await).expect("plain data");
    serde_json::from_value(status["health"].clone()).expect("a verdict or null")
}

/// Calls the handler directly: the page has figures of the real process, which would make the network's bytes differ
/// between two runs of a seed.
async fn serves_metrics(lifecycle: Arc<Lifecycle>) -> bool {
    let Some(member) = lifecycle.member() else { return false };
    let request = http::Request::get("/metrics").body(()).expect("a valid request");
    agent::routes::http::handle(&member, request).await.status().is_success()
}

/// `None` unless the task has returned.
fn output<T>(task: Option<JoinHandle<T>>) -> Option<T> {
    task?.now_or_never()?.ok()
}
