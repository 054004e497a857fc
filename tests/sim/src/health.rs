//! Judges the cluster from the members' own status.

use std::collections::BTreeMap;
use std::time::Duration;

use agent::member::lifecycle::State;
use raft::VotingStatus;
use store::MemberId;

use crate::cluster::Cluster;
use crate::machine::clock;
use crate::machine::network::MachineId;
use crate::server::{Role, Server};

/// How many committed entries a healthy member may not have applied yet.
const LAG_ENTRIES_MAX: u64 = 20;

/// Succeeds if exactly the wanted voters and replicas form one cluster, follow one leader and report nothing.
pub fn check(cluster: &Cluster) -> Result<(), String> {
    if let Some(other) =
        cluster.servers.iter().find(|it| matches!(it.role, Role::Leaving | Role::Copy))
    {
        return Err(format!("{} is still {:?}", other.label, other.role));
    }
    let leader = &cluster.servers[cluster.leader().ok_or("there is no leader")?];
    let view = leader.with_member(|it| {
        (it.node.cluster_id(), it.node.status(), it.node.members(), it.node.operation())
    });
    let (cluster_id, status, listed, operation) = view.ok_or("there is no leader")?;
    if let Some(operation) = operation {
        return Err(format!("a membership operation is open: {operation:?}"));
    }
    let mut votes = BTreeMap::new();
    for server in cluster.members_and_replicas().into_iter().map(|id| &cluster.servers[id]) {
        let label = &server.label;
        if !serves(server) {
            return Err(format!("{label} does not serve: {:?}", server.inspect(|it| it.stage())));
        }
        let own = server.with_member(|it| {
            (
                it.node.cluster_id(),
                it.node.status(),
                it.node.member_id(),
                it.is_corrupt() || it.applied.is_out_of_space(),
            )
        });
        let (own_cluster, own, id, has_alarm) = own.expect("it serves");
        if own_cluster != cluster_id || own.leader != status.leader {
            return Err(format!("{label} does not follow {}", leader.label));
        }
        if own.applied_index + LAG_ENTRIES_MAX < status.committed_index {
            return Err(format!(
                "{label} has applied {} of {} entries",
                own.applied_index, status.committed_index
            ));
        }
        if has_alarm {
            return Err(format!("{label} has an alarm"));
        }
        let is_voter = own.voting_status == VotingStatus::Voter;
        if is_voter && server.role == Role::Replica {
            return Err(format!("the replica {label} votes"));
        }
        votes.insert(id, is_voter);
    }
    let wanted = cluster.members().len().min(cluster.setup.sites.voters_max.unwrap_or(usize::MAX));
    let has_wanted_voters = votes.values().filter(|votes| **votes).count() == wanted;
    if !has_wanted_voters || !listed.iter().map(|it| (it.id, it.votes)).eq(votes.clone()) {
        return Err(format!(
            "the membership is {listed:?}, and of the running members {wanted} should vote: {votes:?}"
        ));
    }
    waits(cluster).into_iter().next().map_or(Ok(()), |(_, message)| Err(message))
}

/// Whether the server runs a voter or replica that has a leader and serves clients.
pub fn serves(server: &Server) -> bool {
    let serves = server.with_member(|it| it.has_leader() && it.voting_status().serves_all());
    server.pauses == 0 && server.state() == Some(State::Member) && serves == Some(true)
}

/// Whether the server runs a member that sends its clients to the others.
pub fn sheds(server: &Server) -> bool {
    server.with_member(|it| it.node.is_shedding()) == Some(true)
}

/// When the members have begun to shed their clients.
#[derive(Default)]
pub struct SheddingStarts {
    starts: BTreeMap<MachineId, SheddingStart>,
    /// For each server, the leader whose report of prompt commits it last had, and when.
    prompt_leaders: BTreeMap<MachineId, (MemberId, Duration)>,
}

/// A member acts on its last sample, so a leader's report may have changed since.
const SAMPLE_AGE_MAX: Duration = Duration::from_millis(500);

struct SheddingStart {
    at: Duration,
    /// The leader, if the member was lagging while that leader reported prompt commits.
    prompt_leader: Option<MachineId>,
}

impl SheddingStarts {
    pub fn observe(&mut self, cluster: &Cluster) {
        for server in &cluster.servers {
            let (id, at) = (server.hardware.id, clock::now());
            self.prompt_leaders.extend(prompt_leader(server).map(|leader| (id, (leader, at))));
            if !sheds(server) || self.starts.contains_key(&id) {
                continue;
            }
            let is_lagging = server.with_member(|it| it.node.condition().is_lagging) == Some(true);
            let recent =
                self.prompt_leaders.get(&id).filter(|(_, seen)| at - *seen <= SAMPLE_AGE_MAX);
            let leader = recent.filter(|_| is_lagging).and_then(|(it, _)| server_of(cluster, *it));
            self.starts.insert(id, SheddingStart { at, prompt_leader: leader });
        }
    }

    /// When `server` was first seen to shed.
    pub fn first(&self, server: MachineId) -> Option<Duration> {
        self.starts.get(&server).map(|start| start.at)
    }

    /// Whether `server` first shed because it was lagging while `leader` reported prompt commits.
    pub fn lagged_behind(&self, server: MachineId, leader: MachineId) -> bool {
        self.starts.get(&server).is_some_and(|start| start.prompt_leader == Some(leader))
    }
}

fn prompt_leader(follower: &Server) -> Option<MemberId> {
    follower.with_member(|it| {
        let leader = it.node.leadership().borrow().leader?;
        it.node.peer_condition(leader)?.commits_promptly.then_some(leader)
    })?
}

fn server_of(cluster: &Cluster, member: MemberId) -> Option<MachineId> {
    let runs_it = |server: &&Server| server.with_member(|it| it.node.member_id()) == Some(member);
    cluster.servers.iter().find(runs_it).map(|server| server.hardware.id)
}

pub fn has_serving_leader(cluster: &Cluster) -> bool {
    serving_leader(cluster).is_some()
}

/// The leader in the highest term that serves clients, and that a quorum has just acknowledged.
pub fn serving_leader(cluster: &Cluster) -> Option<MachineId> {
    let term = |server: &Server| {
        let term =
            server.with_member(|it| it.node.leads_undisputed().then(|| it.node.status().term));
        Some((term.flatten().filter(|_| serves(server))?, server.hardware.id))
    };
    cluster.servers.iter().filter_map(term).max().map(|(_, id)| id)
}

/// The kinds and messages of the conditions for which members ask for an operator.
pub fn waits(cluster: &Cluster) -> Vec<(&'static str, String)> {
    let mut all = Vec::new();
    for server in cluster.servers.iter().filter(|server| server.role != Role::Retired) {
        let own = server.inspect(|lifecycle| lifecycle.waits().list()).unwrap_or_default();
        all.extend(
            own.into_iter().map(|wait| (wait.kind, format!("{}: {}", server.label, wait.message))),
        );
    }
    all
}

/// Succeeds if the members that serve under one cluster ID have the same data. The clients must be idle.
pub fn compare_data(cluster: &Cluster) -> Result<(), String> {
    let hash = |server: &Server| {
        let (cluster, hash) =
            server.with_member(|it| (it.node.cluster_id(), it.store.hash_kv(0)))?;
        Some((server.label.clone(), cluster, hash.map_err(|error| error.to_string())))
    };
    // If both sides of a fork have a quorum, neither is fenced, and they only report it.
    let is_fenced = |server: &Server| {
        server.with_member(|it| it.is_corrupt() || !it.node.forks().borrow().peers.is_empty())
            == Some(true)
    };
    let serving = cluster.servers.iter().filter(|server| serves(server) && !is_fenced(server));
    let hashes: Vec<_> = serving.filter_map(hash).collect();
    for (at, (one, one_cluster, one_hash)) in hashes.iter().enumerate() {
        one_hash
            .as_ref()
            .map_err(|error| format!("{one} serves data that it cannot hash: {error}"))?;
        let differs =
            |(_, cluster, hash): &&(_, u64, _)| cluster == one_cluster && hash != one_hash;
        if let Some((other, _, other_hash)) = hashes[..at].iter().find(differs) {
            return Err(format!(
                "{one} and {other} serve different data: {one_hash:?} and {other_hash:?}"
            ));
        }
    }
    Ok(())
}
