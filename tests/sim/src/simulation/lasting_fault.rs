//! The part of a run in which one partial fault lasts in a healthy cluster, and [`service`] judges the members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use agent::member::lifecycle::Lifecycle;
use futures::FutureExt;
use raft::{RemovalReason, RemoveError};
use tokio::task::JoinHandle;

use super::Simulation;
use crate::clients::{Endpoint, GoClients};
use crate::faults::Fault;
use crate::faults::lasting::LastingFault;
use crate::faults::recurring::RecurringFault;
use crate::health::SheddingStarts;
use crate::machine::clock;
use crate::machine::network::{MachineId, SMALL_PACKET_BYTES_MAX};
use crate::service::{self, DETECTION_MAX, Observation, Verdict, single_endpoint};
use crate::trace;

const RECURRING_PROBABILITY: f64 = 0.2;

/// How long the Go clients run before the fault, so that they have a connection to every endpoint.
const WARM_UP: Duration = Duration::from_secs(1);

/// How long no client writes behind a firewall: longer than the firewall remembers a connection.
const IDLE_FOR: Duration = Duration::from_secs(7);

/// How long after an earlier fault the members may refuse to hand over because of their links.
const LINKS_BACKOFF: Duration = Duration::from_secs(30);

/// How long a leader behind an MTU black hole may keep leading. etcd has another leader after 3 to 7 s.
const BLACK_HOLE_LEADER_MAX: Duration = Duration::from_secs(7);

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

/// How often the member on each server has begun to shed its clients.
type ShedCounts = BTreeMap<MachineId, u64>;

impl Simulation {
    /// Runs [`Self::check_service`] or [`Self::check_recurring`] with a fault that the seed chooses, and ends that fault.
    pub fn endure_random_fault(&mut self) -> Result<(), String> {
        self.plan.owes_lasting_fault = false;
        if rand::random_bool(RECURRING_PROBABILITY) {
            let recurring = &RecurringFault::random(&self.cluster);
            trace::count(format!("recurring {}", recurring.fault.kind()));
            let outcome = self.check_recurring(recurring);
            return self.conclude(&recurring.fault, outcome);
        }
        let lasting = &LastingFault::random(&self.cluster);
        trace::count(format!("lasting {}", lasting.fault.kind()));
        if matches!(lasting.fault, Fault::MtuBlackHole(_)) {
            self.run_for((self.faulty_at + LINKS_BACKOFF).saturating_sub(clock::now()));
        }
        let outcome = self.check_service(lasting);
        let has_ended_early = self.has_ended_early(&lasting.fault);
        self.conclude(&lasting.fault, outcome)?;
        let members = self.cluster.members();
        if !has_ended_early && members.len() > 2 && lasting.forbids_any_removal(members.len()) {
            self.run_for(LATE_COMMIT_MAX);
            self.check_voters(&members)?;
        }
        Ok(())
    }

    /// Ends `fault`. The `outcome` of its checks is void if the fault has ended early.
    fn conclude(&mut self, fault: &Fault, outcome: Result<(), String>) -> Result<(), String> {
        self.clients.record().first_violation()?;
        if self.has_ended_early(fault) {
            trace::count("lasting fault that a blocked task has ended");
        } else if let Err(violation) = outcome {
            return Err(format!("at {:.2?}, during {fault:?}: {violation}", clock::now()));
        }
        self.end_faults();
        Ok(())
    }

    /// Starts a fault in a healthy cluster, and checks the members' service for about half a minute.
    pub fn check_service(&mut self, lasting: &LastingFault) -> Result<(), String> {
        let (members, endpoints) = (self.cluster.members(), self.log_in_everywhere()?);
        let mut clients = self.start_go_clients(&endpoints, &lasting.fault)?;
        let (began_at, sheds_before) = (clock::now(), self.times_shed(&members)?);
        let first_leader = self.cluster.leader().ok_or("a healthy cluster has no leader")?;
        self.shedding_starts = SheddingStarts::default();
        self.inject(lasting.fault.clone(), Duration::MAX);
        self.clients.write_and_read(&members);
        if matches!(lasting.fault, Fault::ForgetfulFirewall(_)) {
            drop(clients);
            self.run_without_writes(IDLE_FOR);
            clients = self.start_go_clients(&endpoints, &lasting.fault)?;
        }
        if matches!(lasting.fault, Fault::MtuBlackHole(id) if id == first_leader) {
            self.check_leader_is_replaced(first_leader)?;
        }
        // A leader that cannot commit may have stepped down by the time of the later request.
        let mut early_removal = None;
        if lasting.forbids_any_removal(members.len()) && members.len() > 2 {
            self.run_for(LAST_ACKNOWLEDGMENTS_FOR);
            early_removal = self.request_removal(lasting);
        }
        self.run_for((began_at + DETECTION_MAX).saturating_sub(clock::now()));
        early_removal.iter().for_each(JoinHandle::abort);
        self.check_prompt_rejection(lasting)?;
        let (has_quorum, term) = (lasting.spares_quorum(members.len()), self.leader_term());
        let removal = self.request_removal(lasting);
        while clock::now() < began_at + PROBING_UNTIL {
            service::check_round(lasting, &self.probe_all(&endpoints))?;
            // The command would keep trying, and rightly succeed when the fault ends.
            removal.iter().for_each(JoinHandle::abort);
        }
        single_endpoint::check(lasting, began_at, first_leader, &clients.single)?;
        if has_quorum {
            let (failures, starts) = (clients.balanced.failed_writes(), &self.shedding_starts);
            service::check_balanced_writes(lasting, members.len(), began_at, &failures, starts)?;
            service::check_leader_changes(lasting, term, self.leader_term())?;
        }
        self.check_voters(&members)?;
        if lasting.disables_all(members.len()) {
            self.check_none_sheds(&members)?;
        }
        for (server, times) in self.times_shed_since(&sheds_before)? {
            service::check_shedding(lasting, has_quorum, server, times, &self.shedding_starts)?;
        }
        Ok(())
    }

    pub(super) fn log_in_everywhere(&mut self) -> Result<Vec<Endpoint>, String> {
        self.complete(self.clients.endpoints(self.cluster.members()))
            .map_err(|error| format!("a healthy member rejects a client: {error:#}"))
    }

    /// Returns when the clients are connected. They write large values if `fault` drops only those.
    pub(super) fn start_go_clients(
        &mut self,
        endpoints: &[Endpoint],
        fault: &Fault,
    ) -> Result<GoClients, String> {
        let filler_bytes =
            if matches!(fault, Fault::MtuBlackHole(_)) { SMALL_PACKET_BYTES_MAX } else { 0 };
        let clients = self
            .complete(self.clients.start_go_clients(endpoints.to_vec(), filler_bytes))
            .map_err(|error| format!("a healthy member grants no lease: {error:#}"))?;
        self.run_for(WARM_UP);
        Ok(clients)
    }

    fn check_leader_is_replaced(&mut self, leader: MachineId) -> Result<(), String> {
        trace::count(format!("rule {}", service::BLACK_HOLE_RULE));
        let is_replaced = |it: &Self| it.cluster.leader().is_some_and(|id| id != leader);
        if !self.run_until(BLACK_HOLE_LEADER_MAX, is_replaced) {
            return Err(format!("no other member leads after {BLACK_HOLE_LEADER_MAX:?}"));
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

    pub(super) fn check_voters(&self, members: &[MachineId]) -> Result<(), String> {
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

    pub(super) fn times_shed(&self, members: &[MachineId]) -> Result<ShedCounts, String> {
        let count = |id: &MachineId| {
            let server = &self.cluster.servers[*id];
            let times = server.with_member(|it| it.node.times_shed());
            Ok((*id, times.ok_or(format!("{} has exited", server.label))?))
        };
        members.iter().map(count).collect()
    }

    pub(super) fn times_shed_since(&self, before: &ShedCounts) -> Result<ShedCounts, String> {
        let mut counts = self.times_shed(&Vec::from_iter(before.keys().copied()))?;
        for (id, times) in &mut counts {
            *times = times.checked_sub(before[id]).ok_or("a member has restarted")?;
        }
        Ok(counts)
    }

    fn leader_term(&self) -> Option<u64> {
        self.cluster.servers[self.cluster.leader()?].with_member(|it| it.node.status().term)
    }

    /// The simulator cannot suspend a task that blocks on a disk, and repairs the disk instead.
    pub(super) fn has_ended_early(&self, fault: &Fault) -> bool {
        let (Fault::HungDisk(ids, _) | Fault::FullDisk(ids, _)) = fault else {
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
