//! The loss of a quorum's disks or of all disks, and the operator's ways out of it.
//!
//! A disaster strikes after the cluster has healed from the schedule's faults and its history has been checked. So its
//! excuse covers none of those faults.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::seq::SliceRandom;

use super::{Ending, Simulation};
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::known_faults::KnownFault;
use crate::machine::clock::{self, seconds_between};
use crate::machine::image::Image;
use crate::operator::restore;
use crate::server::Server;
use crate::setup::{Platform, Setup, pick, quorum};
use crate::{health, trace};

/// The free space of a small disk: plenty for a run's writes, and less than a recovery demands.
pub const SMALL_DISK_FREE_BYTES: u64 = 48 << 20;
const SMALL_DISKS_PROBABILITY: f64 = 0.7;

/// How long a survivor may take to stop and to start as the only member.
const FORCING_MAX: Duration = Duration::from_secs(90);

/// How long restored members are watched, which is long enough for them to find each other.
const RESTORING_FOR: Duration = Duration::from_secs(20);

/// Responses of the former cluster may arrive for this long. No process restarts sooner.
const LAST_RESPONSES_FOR: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disaster {
    /// Just too many disks are lost, and the others may be too small for a recovery.
    QuorumLoss,
    /// Only the leader is left. It has every acknowledged write, so nothing is excused.
    ForceNewCluster,
    /// All disks are lost, and one member gets a snapshot at `--restore-file`.
    RestoreFileOnOne,
    RestoreFileOnAll,
    /// All disks are lost, and `snapshot restore` fills each.
    SnapshotRestore,
}

impl Disaster {
    /// The disasters that excuse lost writes are rare: all excuses together must stay below 5% of the runs.
    pub fn random(setup: &Setup) -> Option<Self> {
        let if_self_healing = |probability| if setup.is_self_healing { probability } else { 0.0 };
        let quorum_loss = if setup.recovers_automatically { 0.025 } else { 0.008 };
        let choices = [
            (Self::QuorumLoss, if_self_healing(quorum_loss)),
            (Self::RestoreFileOnOne, if_self_healing(0.007)),
            (Self::RestoreFileOnAll, if_self_healing(0.012)),
            (Self::SnapshotRestore, 0.005),
            (Self::ForceNewCluster, if_self_healing(0.04)),
        ];
        let mut drawn =
            choices.into_iter().filter(|(_, probability)| rand::random_bool(*probability));
        drawn.next().map(|(disaster, _)| disaster)
    }

    /// The cluster must be healthy. It must heal again once the faults that this leaves in effect have ended, unless this
    /// returns an ending.
    pub fn strike(self, simulation: &mut Simulation) -> Result<Option<Ending>, String> {
        trace::count(format!("disaster {self:?}"));
        trace::note(format!("disaster: {self:?}"));
        match self {
            Self::QuorumLoss => lose_quorum(simulation),
            Self::ForceNewCluster => force_new_cluster(simulation)?,
            Self::RestoreFileOnOne => return restore_file(simulation, 1),
            Self::RestoreFileOnAll => return restore_file(simulation, usize::MAX),
            Self::SnapshotRestore => restore_offline(simulation)?,
        }
        Ok(None)
    }
}

fn lose_quorum(simulation: &mut Simulation) {
    let mut lost = simulation.cluster.members();
    lost.shuffle(&mut rand::rng());
    let survivors = lost.split_off(lost.len() + 1 - quorum(lost.len()));
    if rand::random_bool(SMALL_DISKS_PROBABILITY) {
        trace::note("the survivors' disks are small");
        for server in survivors.iter().map(|id| &simulation.cluster.servers[*id]) {
            server.hardware.disk.shrink(&server.data_dir(), SMALL_DISK_FREE_BYTES);
        }
    }
    if !survivors.is_empty() {
        simulation.inject(Fault::WipeDisk(lost), Duration::MAX);
        simulation.run_for(seconds_between(0.0, 10.0));
    }
}

fn force_new_cluster(simulation: &mut Simulation) -> Result<(), String> {
    let mut lost = simulation.cluster.members();
    let Some(survivor) = simulation.cluster.leader().filter(|_| lost.len() > 1) else {
        return Ok(());
    };
    lost.retain(|id| *id != survivor);
    simulation.inject(Fault::PowerCut(lost.clone()), Duration::MAX);
    for id in lost {
        simulation.cluster.servers[id].replace_disk(&Image::default());
        simulation.damage.lose(id, LossKind::Removed);
    }
    // A leader may commit an entry before its own fsync.
    simulation.run_for(seconds_between(2.0, 8.0));
    let stops: [fn(&mut Server); 3] = [Server::terminate, Server::kill, Server::cut_power];
    let server = &mut simulation.cluster.servers[survivor];
    server.forces_new_cluster = true;
    pick(&stops)(server);
    let is_alone = simulation.run_until(FORCING_MAX, |it| {
        it.cluster.servers[survivor].with_member(|member| member.node.voters()) == Some(1)
    });
    let server = &mut simulation.cluster.servers[survivor];
    server.forces_new_cluster = false;
    if !is_alone {
        return Err(format!(
            "{} is not the only member {FORCING_MAX:?} after --force-new-cluster",
            server.label
        ));
    }
    simulation.run_for(seconds_between(1.0, 5.0));
    Ok(())
}

/// The first `count` members get the snapshot. The others may return later.
fn restore_file(simulation: &mut Simulation, count: usize) -> Result<Option<Ending>, String> {
    save_and_lose_all(simulation)?;
    let members = simulation.cluster.members();
    let (restoring, joining) = members.split_at(count.min(members.len()));
    restoring.iter().for_each(|id| restore::place_restore_file(&simulation.cluster.servers[*id]));
    simulation.inject(Fault::PowerCut(joining.to_vec()), seconds_between(0.0, 15.0));
    let (began, size) = (clock::now(), members.len());
    let has_desired_size = simulation.cluster.setup.platform != Platform::Hosts;
    let writes_without_majority = |it: &Simulation| {
        let voters = |server: &Server| server.with_member(|member| member.node.voters());
        let voters_max = it.cluster.servers.iter().filter_map(voters).max();
        has_desired_size
            && voters_max.is_some_and(|voters| voters < quorum(size))
            && it.clients.record().last_acknowledged_at > began + LAST_RESPONSES_FOR
    };
    if simulation.run_until(RESTORING_FOR, writes_without_majority) {
        let evidence =
            format!("a write is acknowledged before {} of {size} members vote", quorum(size));
        KnownFault::RestoredMemberServesAlone.record(&evidence);
    }
    simulation.run_for((began + RESTORING_FOR).saturating_sub(clock::now()));
    let servers = restoring.iter().map(|id| &simulation.cluster.servers[*id]);
    let clusters: BTreeSet<u64> = servers
        .filter(|server| health::serves(server))
        .filter_map(|server| server.with_member(|member| member.node.cluster_id()))
        .collect();
    if clusters.len() < 2 {
        return Ok(None);
    }
    KnownFault::RestoreOnEveryMember.record(&format!("the clusters {clusters:x?} all serve"));
    Ok(Some(Ending::KnownFault))
}

fn restore_offline(simulation: &mut Simulation) -> Result<(), String> {
    save_and_lose_all(simulation)?;
    for id in simulation.cluster.members() {
        restore::restore_offline(&simulation.cluster, id)
            .map_err(|error| format!("snapshot restore fails on server {id}: {error:#}"))?;
        simulation.inject(Fault::PowerCut(vec![id]), seconds_between(0.0, 10.0));
    }
    simulation.run_for(Duration::from_secs(10));
    Ok(())
}

/// No process runs afterwards, until the simulation continues.
fn save_and_lose_all(simulation: &mut Simulation) -> Result<(), String> {
    let members = simulation.cluster.members();
    let server = &simulation.cluster.servers[pick(&members)];
    restore::save_snapshot(server)
        .map_err(|error| format!("cannot save a snapshot of {}: {error:#}", server.label))?;
    simulation.run_for(seconds_between(0.0, 5.0));
    simulation.inject(Fault::WipeDisk(members), Duration::ZERO);
    restore::discard_cluster(&mut simulation.cluster, &mut simulation.damage);
    Ok(())
}
