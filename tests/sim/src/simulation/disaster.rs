//! The loss of a quorum's disks or of all disks, data that outgrows a disk, and the operator's ways out of each.
//!
//! A disaster strikes after the cluster has healed from the schedule's faults and its history has been checked. It
//! strikes under load, and excuses exactly the writes that the surviving disks or the backup lack.

use std::ops::Range;
use std::time::Duration;

use rand::seq::SliceRandom;

use super::Simulation;
use super::restore_attempt::RestoreAttempt;
use crate::cluster::InitialData;
use crate::damage::LossKind;
use crate::faults::{Fault, HARMLESS_SYNC_MAX};
use crate::machine::clock::{self, seconds_between};
use crate::machine::disk::Disks;
use crate::machine::image::Image;
use crate::machine::network::MachineId;
use crate::operator::{recovery, restore};
use crate::server::Server;
use crate::setup::{Platform, Setup, pick, quorum};
use crate::trace;

/// The free space of a small disk: plenty for a run's writes, and less than a recovery demands.
pub const SMALL_DISK_FREE_BYTES: u64 = 48 << 20;
const SMALL_DISKS_PROBABILITY: f64 = 0.7;

/// How long a survivor may take to stop and to start as the only member.
const FORCING_MAX: Duration = Duration::from_secs(90);

/// How long a restore is left undisturbed at most, which is long enough for the members to find each other.
const RESTORING_FOR_S_MAX: f64 = 20.0;

/// Responses of the former cluster may arrive for this long. No process restarts sooner.
const LAST_RESPONSES_FOR: Duration = Duration::from_secs(1);

/// The share of the restores whose backup is older than the last write.
const OLD_BACKUP_PROBABILITY: f64 = 0.4;

/// The share of the restores in which the machines return one by one, and the time between two of them.
const ONE_BY_ONE_PROBABILITY: f64 = 0.75;
const RETURNS_APART: Duration = Duration::from_secs(5);

/// The share of the restores that are followed up to their first member. A power cut may interrupt the others earlier.
const FOLLOWED_PROBABILITY: f64 = 0.85;

/// How often all disks are lost again before the restored cluster has served, if the witness allows a second attempt.
const SECOND_LOSS_PROBABILITY: f64 = 0.7;

/// The share of the quorum losses in which the network fails before the disks.
const CUT_OFF_PROBABILITY: f64 = 0.9;

/// How often the leader's disk is lost for certain. A leader that survives knows of every commit.
const LEADER_LOST_PROBABILITY: f64 = 0.8;

/// How often a survivor's link fails at most before it stays down, and for how long each time.
const FLAPS_MAX: usize = 10;
const FLAP: Duration = Duration::from_millis(150);

/// How long a member is given to notice that its disk was rolled back.
const NOTICING_MAX: Duration = Duration::from_secs(15);

/// How long clients write back to back before a disaster, at most. They go on for a second afterwards.
const LOAD_FOR_S_MAX: f64 = 1.5;
const LOAD_AFTER: Duration = Duration::from_secs(1);

/// By how many megabytes the data grows, and how many bytes are free on the smallest disk. A member reserves 4 MiB.
const GROWTH_MEGABYTES: Range<usize> = 6..10;
const TIGHT_DISK_FREE_BYTES: Range<u64> = 5 << 20..10 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disaster {
    /// Just too many disks are lost, and the others may be too small for a recovery.
    QuorumLoss,
    /// Only one member is left.
    ForceNewCluster,
    /// The data grows while a member with little disk space is down.
    Growth,
    /// A disk is rolled back, and its member is cut off before it can rejoin.
    InterruptedRejoin,
    /// All disks are lost.
    Restore(RestoreMethod),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreMethod {
    /// `--restore-file`.
    FileOnOne,
    FileOnAll,
    /// `snapshot restore` fills each disk.
    Offline,
    /// `ETCD_START_FROM_SNAPSHOT`, with a new witness.
    InitialSnapshot,
    /// `--initial-backup`, with a new witness.
    InitialBackup,
    /// `--restore-from` and `--quorum-loss-policy auto`.
    Automatic,
}

impl Disaster {
    pub fn random(setup: &Setup) -> Self {
        use RestoreMethod::*;
        let Setup { is_self_healing, has_witness, has_backup_store, .. } = *setup;
        let restores_itself = has_backup_store
            && setup.recovers_automatically
            && (has_witness || setup.platform == Platform::FixedSize);
        let weighted = [
            (Self::QuorumLoss, 7, is_self_healing),
            (Self::ForceNewCluster, 2, is_self_healing),
            (Self::Growth, 1, setup.size > 2),
            (Self::InterruptedRejoin, 2, is_self_healing && setup.size > 2),
            (Self::Restore(FileOnOne), 2, is_self_healing),
            (Self::Restore(FileOnAll), 2, is_self_healing),
            (Self::Restore(Offline), 1, true),
            (Self::Restore(InitialSnapshot), 2, has_witness && !has_backup_store),
            (Self::Restore(InitialBackup), 2, has_witness),
            (Self::Restore(Automatic), 36, restores_itself),
        ];
        let possible = weighted.into_iter().filter(|(.., is_possible)| *is_possible);
        pick(&possible.flat_map(|(disaster, weight, _)| vec![disaster; weight]).collect::<Vec<_>>())
    }

    /// The cluster must be healthy. It must heal again once the faults that this leaves in effect have ended.
    pub fn strike(self, simulation: &mut Simulation) -> Result<(), String> {
        trace::count(format!("disaster {self:?}"));
        trace::note(format!("disaster: {self:?}"));
        match self {
            Self::QuorumLoss => lose_quorum(simulation),
            Self::ForceNewCluster => force_new_cluster(simulation)?,
            Self::Growth => outgrow_a_disk(simulation),
            Self::InterruptedRejoin => interrupt_rejoin(simulation),
            Self::Restore(method) => {
                begin_restore(simulation, method)?;
                if rand::random_bool(FOLLOWED_PROBABILITY) {
                    follow_restore(simulation, method)?;
                }
                watch_restore(simulation);
            }
        }
        Ok(())
    }
}

fn lose_quorum(simulation: &mut Simulation) {
    let mut lost = simulation.cluster.members();
    lost.shuffle(&mut rand::rng());
    if rand::random_bool(LEADER_LOST_PROBABILITY) {
        lost.sort_by_key(|id| Some(*id) != simulation.cluster.leader());
    }
    let survivors = lost.split_off(lost.len() + 1 - quorum(lost.len()));
    if survivors.is_empty() {
        return;
    }
    let cluster_id = cluster_id(simulation);
    run_under_load(simulation);
    if rand::random_bool(CUT_OFF_PROBABILITY) {
        cut_off(simulation, &survivors, &lost);
    }
    if rand::random_bool(SMALL_DISKS_PROBABILITY) {
        trace::note("the survivors' disks are small");
        for server in survivors.iter().map(|id| &simulation.cluster.servers[*id]) {
            server.hardware.disk.shrink(&server.data_dir(), SMALL_DISK_FREE_BYTES);
        }
    }
    simulation.inject(Fault::WipeDisk(lost), Duration::MAX);
    let on_disk = |id: &MachineId| simulation.state.newest_on_disk(*id, cluster_id).revision;
    let kept_revision = survivors.iter().map(on_disk).max();
    survivors.iter().for_each(|id| simulation.damage.durable.set(*id, kept_revision));
    simulation.run_for(seconds_between(0.0, 10.0));
    if !simulation.cluster.setup.recovers_automatically && rand::random() {
        recovery::recover_stopped(&mut simulation.cluster);
    } else {
        recovery::show_plan(&simulation.cluster.servers[pick(&survivors)]);
    }
}

/// The survivors lose contact one by one. So their logs differ, and end with entries whose commit they never learn of.
fn cut_off(simulation: &mut Simulation, survivors: &[MachineId], lost: &[MachineId]) {
    for survivor in survivors {
        flap_until_commit_is_missed(simulation, *survivor, lost);
        simulation.inject(Fault::Partition(vec![*survivor], lost.to_vec()), Duration::MAX);
        simulation.run_for(seconds_between(0.05, 0.3));
    }
    simulation.inject(Fault::PowerCut(lost.to_vec()), Duration::MAX);
}

/// Interrupts the traffic from `lost` to `survivor`, until the survivor has synced a write and missed its commit.
fn flap_until_commit_is_missed(
    simulation: &mut Simulation,
    survivor: MachineId,
    lost: &[MachineId],
) {
    let cluster_id = cluster_id(simulation);
    for _ in 0..FLAPS_MAX {
        let Some(leader) = simulation.cluster.leader().filter(|id| lost.contains(id)) else {
            return;
        };
        simulation.clients.write_back_to_back(leader, 3 * FLAP);
        simulation.run_for(seconds_between(0.15, 0.3));
        simulation.inject(Fault::OneWayPartition(lost.to_vec(), vec![survivor]), FLAP);
        simulation.run_for(FLAP);
        let synced = simulation.state.newest_on_disk(survivor, cluster_id).revision;
        if simulation.cluster.servers[survivor].revision() < Some(synced) {
            return trace::count("survivor that has missed a commit");
        }
    }
}

fn interrupt_rejoin(simulation: &mut Simulation) {
    let mut others = simulation.cluster.members();
    if others.len() < 3 {
        return;
    }
    let id = others.swap_remove(rand::random_range(0..others.len()));
    let (starts, age) = (simulation.cluster.servers[id].starts, seconds_between(1.0, 4.0));
    simulation.inject(Fault::RollBackDisk(id), age);
    simulation.clients.write_back_to_back(pick(&others), age);
    // The member starts on the old disk, and restarts itself once it has noticed the rollback.
    if simulation.run_until(age + NOTICING_MAX, |it| it.cluster.servers[id].starts >= starts + 2) {
        simulation.inject(Fault::Partition(vec![id], others), Duration::MAX);
        simulation.run_for(seconds_between(4.0, 12.0));
    }
}

fn cluster_id(simulation: &Simulation) -> u64 {
    let mut members = simulation.cluster.members().into_iter();
    let id_on =
        |id: MachineId| simulation.cluster.servers[id].with_member(|it| it.node.cluster_id());
    members.find_map(id_on).expect("the cluster is healthy")
}

/// Returns while writes are in flight on all members. A slow disk often keeps one member behind the others.
fn run_under_load(simulation: &mut Simulation) {
    let members = simulation.cluster.members();
    if rand::random() {
        let slowness = seconds_between(0.02, HARMLESS_SYNC_MAX.as_secs_f64());
        simulation
            .inject(Fault::SlowDisk(vec![pick(&members)], Disks::Log, slowness), Duration::MAX);
    }
    let duration = seconds_between(0.2, LOAD_FOR_S_MAX);
    members
        .into_iter()
        .for_each(|id| simulation.clients.write_back_to_back(id, duration + LOAD_AFTER));
    simulation.run_for(duration);
}

fn outgrow_a_disk(simulation: &mut Simulation) {
    let mut followers = simulation.cluster.members();
    let Some(leader) = simulation.cluster.leader().filter(|_| followers.len() > 2) else { return };
    followers.retain(|id| *id != leader);
    let id = pick(&followers);
    simulation.cluster.network.lock().link_bytes_per_s = None;
    simulation.inject(Fault::Kill(vec![id]), Duration::MAX);
    let server = &simulation.cluster.servers[id];
    server.hardware.disk.shrink(&server.data_dir(), rand::random_range(TIGHT_DISK_FREE_BYTES));
    simulation.damage.allow_operator("a disk may be too small for the data");
    let writing = simulation.clients.write_megabytes(leader, rand::random_range(GROWTH_MEGABYTES));
    // A write that times out only makes the data smaller.
    let _ = simulation.complete(writing);
    simulation.run_for(seconds_between(5.0, 30.0));
}

fn force_new_cluster(simulation: &mut Simulation) -> Result<(), String> {
    let mut lost = simulation.cluster.members();
    if lost.len() == 1 {
        return Ok(());
    }
    let (survivor, cluster_id) = (pick(&lost), cluster_id(simulation));
    lost.retain(|id| *id != survivor);
    run_under_load(simulation);
    simulation.inject(Fault::PowerCut(lost.clone()), Duration::MAX);
    for id in lost {
        simulation.cluster.servers[id].replace_disk(&Image::default());
        simulation.damage.lose(id, LossKind::Removed);
    }
    simulation.run_for(seconds_between(0.2, 8.0));
    let on_disk = simulation.state.newest_on_disk(survivor, cluster_id);
    // Even with all writes, the jump of revisions begins another history.
    simulation.damage.force_without_all_writes(survivor, on_disk.revision);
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

/// Takes a backup, loses all disks, and lets the machines return one by one.
fn begin_restore(simulation: &mut Simulation, method: RestoreMethod) -> Result<(), String> {
    run_under_load(simulation);
    let members = simulation.cluster.members();
    let servers = members.iter().map(|id| &simulation.cluster.servers[*id]);
    let newest = servers.max_by_key(|it| it.with_member(|it| it.node.status().applied_index));
    restore::back_up(newest.expect("a cluster has members"))?;
    let mut loss = LossKind::Removed;
    if rand::random_bool(OLD_BACKUP_PROBABILITY) {
        loss = LossKind::Destroyed;
        simulation.run_for(seconds_between(0.0, 5.0));
        if rand::random() {
            simulation.inject(Fault::DamageBackup, Duration::ZERO);
        }
    }
    let is_one_by_one = rand::random_bool(ONE_BY_ONE_PROBABILITY);
    for (turn, id) in (0..).zip(members) {
        if is_one_by_one {
            simulation.inject(Fault::Kill(vec![id]), RETURNS_APART.saturating_mul(turn));
        } else {
            simulation.inject(Fault::PowerCut(vec![id]), seconds_between(0.0, pick(&[0.0, 12.0])));
        }
    }
    order_restore(simulation, method, loss)?;
    if simulation.cluster.initial_data.is_some() {
        simulation.inject(Fault::WitnessWiped, Duration::ZERO);
    }
    Ok(())
}

/// Empties all disks, and tells the members to restore the newest backup.
fn order_restore(
    simulation: &mut Simulation,
    method: RestoreMethod,
    loss: LossKind,
) -> Result<(), String> {
    let members = simulation.cluster.members();
    let cluster = &mut simulation.cluster;
    restore::discard_cluster(cluster, &mut simulation.damage, loss);
    cluster.list_initial_members();
    let place_file = |id: &MachineId| restore::place_restore_file(&cluster.servers[*id]);
    match method {
        RestoreMethod::FileOnOne => place_file(&members[0]),
        RestoreMethod::FileOnAll => members.iter().for_each(place_file),
        RestoreMethod::Offline => restore::restore_offline(cluster)?,
        RestoreMethod::InitialSnapshot => {
            cluster.initial_data = Some(InitialData::Snapshot(restore::newest().file))
        }
        RestoreMethod::InitialBackup => cluster.initial_data = Some(InitialData::Backup),
        RestoreMethod::Automatic => {}
    }
    Ok(())
}

fn follow_restore(simulation: &mut Simulation, method: RestoreMethod) -> Result<(), String> {
    use RestoreMethod::*;
    let has_begun = RestoreAttempt::new(&simulation.cluster, method).follow(simulation)?;
    let is_repeatable = simulation.cluster.setup.has_witness
        && simulation.cluster.members().len() > 1
        && matches!(method, FileOnOne | FileOnAll | InitialSnapshot);
    if has_begun && is_repeatable && rand::random_bool(SECOND_LOSS_PROBABILITY) {
        trace::note("all disks are lost again");
        order_restore(simulation, method, LossKind::Removed)?;
        RestoreAttempt::new(&simulation.cluster, method).follow(simulation)?;
    }
    Ok(())
}

/// Checks that no write is acknowledged too early, and then cuts the power of one machine.
fn watch_restore(simulation: &mut Simulation) {
    let (began, members) = (clock::now(), simulation.cluster.members());
    let (size, platform) = (members.len(), simulation.cluster.setup.platform);
    let writes_without_majority = |it: &Simulation| {
        let voters = |server: &Server| server.with_member(|member| member.node.voters());
        let voters_max = it.cluster.servers.iter().filter_map(voters).max();
        platform != Platform::Hosts
            && voters_max.is_some_and(|voters| voters < quorum(size))
            && it.clients.record().last_acknowledged_at > began + LAST_RESPONSES_FOR
    };
    if simulation.run_until(seconds_between(0.0, RESTORING_FOR_S_MAX), writes_without_majority) {
        let needed = quorum(size);
        simulation.require(Err(format!(
            "a write is acknowledged before {needed} of {size} members vote"
        )));
    }
    simulation.inject(Fault::PowerCut(vec![pick(&members)]), Duration::MAX);
    simulation.run_for(seconds_between(0.0, 5.0));
}
