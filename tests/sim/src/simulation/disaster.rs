//! The loss of a quorum's disks or of all disks, and the operator's ways out of it.
//!
//! A disaster strikes after the cluster has healed from the schedule's faults and its history has been checked. So its
//! excuse covers none of those faults.

use std::time::Duration;

use rand::seq::SliceRandom;

use super::Simulation;
use crate::damage::LossKind;
use crate::faults::Fault;
use crate::machine::clock::seconds_between;
use crate::machine::image::Image;
use crate::server::Server;
use crate::setup::{Setup, pick, quorum};
use crate::trace;

/// The free space of a small disk: plenty for a run's writes, and less than a recovery demands.
pub const SMALL_DISK_FREE_BYTES: u64 = 48 << 20;
const SMALL_DISKS_PROBABILITY: f64 = 0.7;

/// How long a survivor may take to stop and to start as the only member.
const FORCING_MAX: Duration = Duration::from_secs(90);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disaster {
    /// Just too many disks are lost, and the others may be too small for a recovery.
    QuorumLoss,
    /// Only the leader is left. It has every acknowledged write, so nothing is excused.
    ForceNewCluster,
}

impl Disaster {
    /// The disasters that excuse lost writes are rare: all excuses together must stay below 5% of the runs.
    pub fn random(setup: &Setup) -> Option<Self> {
        let if_self_healing = |probability| if setup.is_self_healing { probability } else { 0.0 };
        let quorum_loss = if setup.recovers_automatically { 0.025 } else { 0.008 };
        let choices = [
            (Self::QuorumLoss, if_self_healing(quorum_loss)),
            (Self::ForceNewCluster, if_self_healing(0.04)),
        ];
        let mut drawn =
            choices.into_iter().filter(|(_, probability)| rand::random_bool(*probability));
        drawn.next().map(|(disaster, _)| disaster)
    }

    /// The cluster must be healthy. It must heal again once the faults that this leaves in effect have ended.
    pub fn strike(self, simulation: &mut Simulation) -> Result<(), String> {
        trace::count(format!("disaster {self:?}"));
        trace::note(format!("disaster: {self:?}"));
        match self {
            Self::QuorumLoss => lose_quorum(simulation),
            Self::ForceNewCluster => force_new_cluster(simulation)?,
        }
        Ok(())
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
